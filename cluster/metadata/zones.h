#pragma once
// The zones of the cluster's members, as their tags give them. Pure.

#include <string>
#include <string_view>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// The value of a member's tag, or "" if it has none. The result points into `member`.
inline std::string_view tag_of(const MemberDef& member, std::string_view tag) {
  const auto found = member.tags.find(tag);
  return found == member.tags.end() ? std::string_view() : std::string_view(found->second);
}

/// The tag `zone`, or else `az`. A member whose zone is "" shares its zone with no other member.
inline std::string_view zone_of(const MemberDef& member) {
  const std::string_view zone = tag_of(member, "zone");
  return zone.empty() ? tag_of(member, "az") : zone;
}

}  // namespace warren::metadata
