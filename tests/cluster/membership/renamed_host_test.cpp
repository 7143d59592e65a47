#include "cluster/membership/renamed_host.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

/// The directory of the first of these members.
NodeDirectory used_directory(const std::vector<std::string>& members, std::uint64_t last_run = 5) {
  NodeDirectory directory{members.front(), "/d/" + members.front()};
  directory.state.node_id = members.front();
  directory.state.cluster_id = "cluster";
  directory.state.incarnation = last_run;
  for (const std::string& name : members) directory.state.members.push_back({1, name, name, false});
  return directory;
}

struct RenamedHostTest : testing::Test {
  std::optional<FormerName> find() const { return find_former_name(own, "new", {other}); }

  NodeDirectory own{"r@new", "/d/r@new"};
  NodeDirectory other = used_directory({"r@old", "r@b"});
};

TEST_F(RenamedHostTest, TheDataOfAMemberRefusesTheStart) {
  const auto former = find_former_name(own, "new", {used_directory({"r@image"}, 9), other}).value();
  EXPECT_TRUE(former.refuses_start);
  EXPECT_NE(former.text.find("mv -T /d/r@old /d/r@new"), std::string::npos) << former.text;
  own.node_name = "r@new.example.org";
  EXPECT_TRUE(find());
}

TEST_F(RenamedHostTest, TheDataOfASingleNodeOnlyCausesAWarningAtTheFirstStart) {
  other = used_directory({"r@old"});
  EXPECT_FALSE(find().value().refuses_start);
  own = used_directory({"r@new"}, 1);
  EXPECT_FALSE(find());
}

TEST_F(RenamedHostTest, TheQueuesOfASingleNodeRefuseTheStartUnlessTheNamesShowAnotherUse) {
  const auto refuses = [](const std::string& former, const std::string& host) {
    const auto has_queues = [](const NodeDirectory&) { return true; };
    return find_former_name({"r@" + host, "/d/own"}, host, {used_directory({former})}, has_queues)
        .value()
        .refuses_start;
  };
  EXPECT_TRUE(refuses("r@old", "new"));
  EXPECT_FALSE(refuses("r@localhost", "new"));
  EXPECT_FALSE(refuses("r@0123456789ab", "ba9876543210"));
}

TEST_F(RenamedHostTest, AHostMayNotReturnToANameUnderWhichItRanAlone) {
  own = used_directory({"r@new"}, 4);
  EXPECT_TRUE(find().value().refuses_start);
  own = used_directory({"r@new"}, 6);
  EXPECT_FALSE(find());
  own = used_directory({"r@new", "r@c"}, 4);
  EXPECT_FALSE(find());
}

TEST_F(RenamedHostTest, OtherNodesOfTheHostAreIgnored) {
  EXPECT_FALSE(find_former_name({"r@alias", "/d/r@alias"}, "new", {other}));
  other.is_in_use = true;
  EXPECT_FALSE(find());
  other = used_directory({"hare@old", "r@b"});
  EXPECT_FALSE(find());
  other = used_directory({"r@old", "r@new"});
  EXPECT_FALSE(find());
}

TEST_F(RenamedHostTest, ADirectoryThatWasSetAsideIsIgnored) {
  other.node_name += ".saved";
  EXPECT_FALSE(find());
}

}  // namespace
}  // namespace warren::membership
