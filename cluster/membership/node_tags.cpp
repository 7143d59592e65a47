#include "cluster/membership/node_tags.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/metadata/zones.h"

namespace warren::membership {

std::optional<metadata::PutMember> tag_announcement(std::uint64_t self,
                                                    const std::map<std::string, std::string>& tags,
                                                    const metadata::Catalogue& catalogue) {
  const metadata::MemberDef* member = catalogue.find_member(self);
  if (member == nullptr || std::ranges::equal(member->tags, tags)) return std::nullopt;
  metadata::PutMember put{.def = *member, .tags_only = true};
  put.def.tags = {tags.begin(), tags.end()};
  return put;
}

bool is_tag_in_use(const metadata::Catalogue& catalogue, std::string_view tag) {
  return std::ranges::any_of(catalogue.members(), [&](const auto& member) {
    return !metadata::tag_of(member.second, tag).empty();
  });
}

std::string unknown_tag_warning(std::string_view tag) {
  return fmt::format(
      "member-placement-tag '{0}' has no effect, because no node has this tag. Set node_tags.{0} "
      "in each node's rabbitmq.conf and restart the nodes one by one",
      tag);
}

}  // namespace warren::membership
