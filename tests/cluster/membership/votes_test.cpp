// Handing over votes in a clean shutdown. The remaining voters must always form a majority.

#include "cluster/membership/votes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/prng.h"
#include "cluster/membership/reconcile.h"

namespace warren::membership {
namespace {

raft::NodeId node(int n) { return raft::NodeId(static_cast<std::uint64_t>(n)); }

std::vector<raft::NodeId> nodes(std::initializer_list<int> numbers) {
  std::vector<raft::NodeId> out;
  for (const int n : numbers) out.push_back(node(n));
  return out;
}

/// A view in which all nodes are present except the listed ones.
struct Seen {
  std::set<int> away{}, resting{};
  Look look() const {
    return [this](raft::NodeId id) {
      const int n = static_cast<int>(id.value);
      return Reachability{!away.contains(n), !away.contains(n), resting.contains(n)};
    };
  }
};

/// Carries the steps out as a group would: each must have a connected majority of the voters that
/// it leaves.
raft::Config settled(raft::Config config, const Seen& seen) {
  for (int steps = 0; steps < 20; ++steps) {
    const auto leader = std::find_if(
        config.voters.begin(), config.voters.end(),
        [&](raft::NodeId voter) { return !seen.away.contains(static_cast<int>(voter.value)); });
    if (leader == config.voters.end()) return config;
    const auto next = hand_over_step(config, *leader, seen.look());
    if (!next) return config;
    std::size_t there = 0;
    for (const auto voter : next->voters)
      there += seen.away.contains(static_cast<int>(voter.value)) ? 0 : 1;
    EXPECT_GT(2 * there, next->voters.size()) << "a step that nobody can commit";
    EXPECT_LT(next->voters.size(), config.voters.size());
    EXPECT_EQ(next->members(), config.members()) << "who gives its vote up listens on";
    config = *next;
  }
  ADD_FAILURE() << "does not end";
  return config;
}

TEST(VotesTest, OfTwoTheOneThatStaysGoesOn) {
  const raft::Config both = raft::make_config(nodes({1, 2}));
  EXPECT_EQ(settled(both, {{}, {2}}), raft::make_config(nodes({1}), nodes({2})));
  EXPECT_EQ(settled(both, {{}, {1}}),
            raft::make_config(nodes({2}), nodes({1})));  // the leader goes, too
  EXPECT_EQ(settled(both, {}), both);
  EXPECT_EQ(settled(both, {{2}, {}}), both) << "a crash takes nobody's vote";
  EXPECT_EQ(settled(both, {{}, {1, 2}}), both) << "both stop: nobody is left to have the votes";
  EXPECT_EQ(settled(both, {{2}, {1}}), both);
}

TEST(VotesTest, AnOddNumberIsKeptWhileTheOthersAreTheMajority) {
  const raft::Config three = raft::make_config(nodes({1, 2, 3}));
  EXPECT_EQ(settled(three, {{}, {3}}), three);
  EXPECT_EQ(settled(raft::make_config(nodes({1, 2, 3, 4})), {{}, {3}}),
            raft::make_config(nodes({1, 2, 4}), nodes({3})));
}

TEST(VotesTest, NoGroupGoesOnWithoutItsOnlyVoter) {
  const auto without_1 = [](const raft::Config& config, const Seen& seen) {
    return goes_on_without(config, node(1), seen.look());
  };
  EXPECT_FALSE(without_1(raft::make_config(nodes({1}), nodes({2, 3})), {}));
  EXPECT_TRUE(without_1(raft::make_config(nodes({2}), nodes({1})), {{2}}));
  EXPECT_TRUE(without_1(raft::make_config(nodes({1, 2, 3})), {}));
  EXPECT_FALSE(without_1(raft::make_config(nodes({1, 2, 3})), {{3}}));
  EXPECT_FALSE(without_1({nodes({2}), nodes({1, 2, 3}), {}}, {})) << "the change is not through";
}

TEST(VotesTest, TheLastOfThreeGoesOn) {
  const raft::Config three = raft::make_config(nodes({1, 2, 3}));
  EXPECT_EQ(settled(three, {{3}, {2}}).voters, nodes({1}));
  EXPECT_EQ(settled(three, {{}, {2, 3}}).voters, nodes({1}));
}

/// Node 2 may have decided, before node 3 died, that its vote is not needed, and may stop at any
/// moment.
TEST(VotesTest, NoStepLeavesAMajorityToANodeThatStops) {
  const raft::Config three = raft::make_config(nodes({1, 2, 3}));
  EXPECT_EQ(hand_over_step(three, node(1), Seen{{3}, {2}}.look()),
            raft::make_config(nodes({1}), nodes({2, 3})));
  const raft::Config five = raft::make_config(nodes({1, 2, 3, 4, 5}));
  EXPECT_EQ(hand_over_step(five, node(1), Seen{{4, 5}, {3}}.look()),
            raft::make_config(nodes({1, 2, 3}), nodes({4, 5})));
}

TEST(VotesTest, AStoppingNodeHandsOverUntilTheChangeIsCommitted) {
  const Seen seen{{}, {2}};
  EXPECT_TRUE(has_to_give(raft::make_config(nodes({1, 2})), false, node(2), seen.look()));
  EXPECT_TRUE(has_to_give(raft::make_config(nodes({1}), nodes({2})), true, node(2), seen.look()));
  EXPECT_FALSE(has_to_give(raft::make_config(nodes({1}), nodes({2})), false, node(2), seen.look()));
  EXPECT_FALSE(has_to_give(raft::make_config(nodes({1, 2, 3})), false, node(2), seen.look()));
  const raft::Config back = raft::make_config(nodes({2}), nodes({1}));
  EXPECT_TRUE(has_to_give(back, false, node(2), seen.look())) << "1 is back and has no vote yet";
  EXPECT_FALSE(has_to_give(back, false, node(2), Seen{{}, {1, 2}}.look()));
  const Seen alone{{1}, {2}};
  EXPECT_FALSE(has_to_give(back, false, node(2), alone.look()));
  EXPECT_FALSE(has_to_give(raft::make_config(nodes({1, 2})), false, node(2), alone.look()))
      << "a stop must not wait";
  EXPECT_FALSE(has_to_give(raft::make_config(nodes({1}), nodes({2})), true, node(2), alone.look()));
}

TEST(VotesTest, AfterAnySeriesOfStopsTheRemainingNodesAreTheMajority) {
  const std::uint64_t seed = 20261220;
  SCOPED_TRACE(seed);
  Prng prng(seed);
  for (int round = 0; round < 3000; ++round) {
    const int count = 1 + static_cast<int>(prng.below(7));
    std::vector<raft::NodeId> voters;
    Seen seen;
    std::size_t staying = 0;
    for (int n = 1; n <= count; ++n) {
      voters.push_back(node(n));
      const auto kind = prng.below(4);
      if (kind == 0) seen.away.insert(n);
      if (kind == 1) seen.resting.insert(n);
      staying += kind > 1 ? 1 : 0;
    }
    const raft::Config before = raft::make_config(voters);
    const bool majority = 2 * (voters.size() - seen.away.size()) > voters.size();
    if (!majority || seen.resting.empty() || staying == 0) continue;  // no leader, or nothing to do
    const raft::Config after = settled(before, seen);
    std::size_t there = 0;
    for (const auto voter : after.voters) {
      const int n = static_cast<int>(voter.value);
      there += seen.away.contains(n) || seen.resting.contains(n) ? 0 : 1;
    }
    EXPECT_GT(2 * there, after.voters.size()) << "round " << round;
  }
}

TEST(VotesTest, NoNodeLeavesTheOthersWithoutAMajority) {
  const Seen one_away{{2}, {}};
  const auto three = nodes({1, 2, 3});
  EXPECT_TRUE(would_stop(three, node(3), node(1), one_away.look()));
  EXPECT_TRUE(would_stop(three, node(1), node(1), one_away.look()));
  EXPECT_FALSE(would_stop(three, node(2), node(1), one_away.look())) << "who is away is not missed";
  EXPECT_FALSE(would_stop(three, node(3), node(1), Seen{}.look()));
  EXPECT_FALSE(would_stop(nodes({1, 2}), node(2), node(1), Seen{}.look()));
  EXPECT_FALSE(would_stop(three, node(9), node(1), one_away.look())) << "it has no vote";
  EXPECT_FALSE(would_stop(three, node(3), node(1), Seen{{2, 3}, {}}.look()))
      << "there is no majority to lose";
}

TEST(VotesTest, TheListWaitsForAMajorityOfTheRemainingNodes) {
  std::map<std::uint64_t, metadata::MemberDef> members;
  for (const int n : {1, 2})
    members[static_cast<std::uint64_t>(n)].id = static_cast<std::uint64_t>(n);
  const raft::Config three = raft::make_config(nodes({1, 2, 3}));  // 3 has left the list
  EXPECT_FALSE(next_step(members, three, node(1), Seen{{2}, {}}.look()));
  EXPECT_EQ(next_step(members, three, node(1), Seen{}.look()), raft::make_config(nodes({1, 2})));
}

/// Otherwise the remaining node would wait for the stopping one.
TEST(VotesTest, StoppingNodeHandsOverBeforeRemovedMemberIsDropped) {
  std::map<std::uint64_t, metadata::MemberDef> members;
  for (const int n : {1, 2})
    members[static_cast<std::uint64_t>(n)].id = static_cast<std::uint64_t>(n);
  const raft::Config three = raft::make_config(nodes({1, 2, 3}));  // 3 has left the list
  const Seen stops{{}, {1}};
  for (const int leader : {2, 3}) {
    const auto first = next_step(members, three, node(leader), stops.look());
    EXPECT_EQ(first, raft::make_config(nodes({2, 3}), nodes({1}))) << leader;
    const auto second = next_step(members, *first, node(leader), stops.look());
    EXPECT_EQ(second, raft::make_config(nodes({2}), nodes({1}))) << leader;
  }
  EXPECT_EQ(next_step(members, three, node(1), Seen{{}, {1, 2}}.look()),
            raft::make_config(nodes({1, 2})))
      << "nobody stays";
}

TEST(VotesTest, AStoppingNodeGetsNoVoteBack) {
  std::map<std::uint64_t, metadata::MemberDef> members;
  for (const int n : {1, 2})
    members[static_cast<std::uint64_t>(n)].id = static_cast<std::uint64_t>(n);
  const raft::Config alone = raft::make_config(nodes({1}), nodes({2}));
  EXPECT_FALSE(next_step(members, alone, node(1), Seen{{}, {2}}.look()));
  EXPECT_EQ(next_step(members, alone, node(1), Seen{}.look()), raft::make_config(nodes({1, 2})));
}

}  // namespace
}  // namespace warren::membership
