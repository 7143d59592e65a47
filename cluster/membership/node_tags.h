#pragma once
// A member's tags are settings of that node. The node copies them into the catalogue, so that all
// members know its zone even while it is down. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/metadata/catalogue.h"

namespace warren::membership {

/// The command that records this node's tags. Returns nothing when the catalogue has them already,
/// does not list the node.
std::optional<metadata::PutMember> tag_announcement(std::uint64_t self,
                                                    const std::map<std::string, std::string>& tags,
                                                    const metadata::Catalogue& catalogue);

/// Whether any member has this tag.
bool is_tag_in_use(const metadata::Catalogue& catalogue, std::string_view tag);

/// The warning for a `member-placement-tag` that no member has.
std::string unknown_tag_warning(std::string_view tag);

}  // namespace warren::membership
