// Whether a group's remaining members can still form a majority.
#include "cluster/membership/majority.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

using raft::Config;
using raft::make_config;
using raft::NodeId;

std::vector<NodeId> ids(std::initializer_list<std::uint64_t> numbers) {
  std::vector<NodeId> out;
  for (const auto number : numbers) out.emplace_back(number);
  return out;
}

std::function<bool(NodeId)> any_of(std::vector<NodeId> those) {
  return [those = std::move(those)](NodeId node) { return Config::contains(those, node); };
}

TEST(MajorityTest, IsLostWhenMostVotersHaveLeft) {
  const Config three = make_config(ids({1, 2, 3}), ids({4}));
  EXPECT_FALSE(rest_of_group(three, any_of(ids({1, 2}))).lost);
  const auto rest = rest_of_group(three, any_of(ids({1, 4})));
  EXPECT_TRUE(rest.lost) << "a learner is no vote";
  EXPECT_EQ(rest.here, ids({1, 4}));
  EXPECT_EQ(rest.gone, ids({2, 3}));
  EXPECT_EQ(rest.voters, 3u);
}

TEST(MajorityTest, AMemberThatWasNeverSentAnythingKnowsOfNoLoss) {
  EXPECT_FALSE(rest_of_group({}, any_of({})).lost);
}

TEST(MajorityTest, AMemberIsOutvotedOnlyWhereTheOthersCouldGoOn) {
  const Config three = make_config(ids({1, 2, 3}), ids({4}));
  EXPECT_TRUE(is_outvoted(three, any_of(ids({1}))));
  EXPECT_TRUE(is_outvoted(three, any_of(ids({1, 4})))) << "a learner is no vote";
  EXPECT_FALSE(is_outvoted(three, any_of(ids({1, 2}))));
  EXPECT_FALSE(is_outvoted(make_config(ids({1, 2})), any_of(ids({1}))));
  EXPECT_FALSE(is_outvoted(make_config(ids({1, 2, 3, 4})), any_of(ids({1, 2}))));
  EXPECT_FALSE(is_outvoted({}, any_of({})));
}

TEST(MajorityTest, BothHalvesOfAChangeNeedTheirs) {
  Config joint = make_config(ids({1, 2}));
  joint.outgoing = ids({3, 4, 5});
  EXPECT_TRUE(rest_of_group(joint, any_of(ids({1, 2, 3}))).lost);
  EXPECT_FALSE(rest_of_group(joint, any_of(ids({1, 2, 3, 4}))).lost);
}

}  // namespace
}  // namespace warren::membership
