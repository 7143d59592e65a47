// The tags of members in the catalogue.

#include "cluster/metadata/zones.h"
#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

MemberDef tagged(std::uint64_t id, std::string name, decltype(MemberDef::tags) tags = {}) {
  MemberDef def{id, std::string(16, static_cast<char>('a' + id)), std::move(name)};
  def.tags = std::move(tags);
  return def;
}

TEST(NodeTags, TheZoneIsTheTagZoneOrElseAz) {
  EXPECT_EQ(zone_of(tagged(1, "n", {{"az", "b"}, {"zone", "a"}})), "a");
  EXPECT_EQ(zone_of(tagged(1, "n", {{"az", "b"}, {"rack", "r"}})), "b");
  EXPECT_EQ(zone_of(tagged(1, "n", {{"rack", "r"}})), "");
}

TEST(NodeTags, TagsAndTheRestOfAMemberChangeIndependently) {
  Node node;
  node.must(PutMember{tagged(1, "old")});
  node.must(PutMember{.def = tagged(1, "old", {{"zone", "a"}}), .tags_only = true});
  node.must(PutMember{tagged(1, "new")});
  EXPECT_EQ(*node.catalogue.find_member(1), tagged(1, "new", {{"zone", "a"}}));
  node.must(PutMember{.def = tagged(1, "old", {{"az", "b"}}), .tags_only = true});
  EXPECT_EQ(*node.catalogue.find_member(1), tagged(1, "new", {{"az", "b"}}));
}

TEST(NodeTags, TagsDoNotBringBackAMemberThatWasRemoved) {
  Node node;
  node.must(PutMember{tagged(1, "one")});
  EXPECT_EQ(node.fails(PutMember{.def = tagged(2, "two", {{"zone", "a"}}), .tags_only = true}),
            Errc::not_found);
}

}  // namespace
}  // namespace warren::metadata
