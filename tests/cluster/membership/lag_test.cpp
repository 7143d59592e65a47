// Which copy a group waits for before a node may go.

#include "cluster/membership/lag.h"

#include <gtest/gtest.h>

#include <set>

namespace warren::membership {
namespace {

using Ids = std::set<std::uint64_t>;

std::vector<raft::NodeId> nodes(const Ids& ids) { return {ids.begin(), ids.end()}; }

struct Group {
  Ids voters{}, learners{}, behind{}, away{};
  Ids planned{};  ///< copies that the membership does not have yet

  /// 0 = none.
  std::uint64_t awaited(Need need, std::uint64_t node) const {
    Ids copies = voters;
    copies.insert(learners.begin(), learners.end());
    copies.insert(planned.begin(), planned.end());
    const Look look = [this](raft::NodeId id) {
      return Reachability{!away.contains(id.value),
                          !behind.contains(id.value) && !planned.contains(id.value)};
    };
    return awaited_copy(need, raft::NodeId(node), raft::make_config(nodes(voters), nodes(learners)),
                        nodes(copies), look)
        .value_or(raft::kNoNode)
        .value;
  }

  std::uint64_t rebuilding(const Ids& listed, std::size_t wanted, const Ids& resting = {}) const {
    const Look look = [&](raft::NodeId id) {
      const bool runs = !away.contains(id.value);
      return Reachability{runs, runs && !behind.contains(id.value), resting.contains(id.value)};
    };
    return awaited_rebuild(raft::make_config(nodes(voters), nodes(learners)), nodes(listed), wanted,
                           look)
        .value_or(raft::kNoNode)
        .value;
  }
};

TEST(Lag, a_missing_copy_is_awaited_until_it_is_complete_and_votes) {
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .behind = {3}}).rebuilding({1, 2, 3}, 3), 3U);
  EXPECT_EQ((Group{.voters = {1, 2}}).rebuilding({1, 2, 3}, 3), 3U);
  EXPECT_EQ((Group{.voters = {1, 2}, .learners = {3}}).rebuilding({1, 2, 3}, 3), 3U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}}).rebuilding({1, 2, 3}, 3), 3U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}}).rebuilding({1, 2, 3}, 3), 0U);
}

TEST(Lag, the_second_of_two_copies_is_rebuilt_without_a_vote) {
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .behind = {2}}).rebuilding({1, 2}, 3), 2U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}}).rebuilding({1, 2}, 3), 0U);
}

TEST(Lag, a_move_and_a_copy_on_an_absent_or_drained_node_are_no_rebuilds) {
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .learners = {4}, .behind = {4}}).rebuilding({1, 2, 4}, 3),
            0U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .away = {3}}).rebuilding({1, 2, 3}, 3), 0U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .learners = {4}}).rebuilding({1, 2, 3, 4}, 4, {4}), 0U);
}

TEST(Lag, a_voter_that_is_behind_does_not_count) {
  EXPECT_EQ((Group{.voters = {1, 2, 3}}).awaited(Need::majority, 2), 0U);
  const Group three{.voters = {1, 2, 3}, .behind = {3}};
  EXPECT_EQ(three.awaited(Need::majority, 1), 3U);
  EXPECT_EQ(three.awaited(Need::majority, 2), 3U);
  EXPECT_EQ((Group{.voters = {1, 2, 3, 4, 5}, .behind = {3}}).awaited(Need::majority, 2), 0U);
}

TEST(Lag, a_voter_that_its_leader_does_not_hear_does_not_count) {
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .away = {3}}).awaited(Need::majority, 2), 3U);
}

TEST(Lag, a_node_that_is_behind_may_go_but_makes_no_plus_one) {
  for (const Group& group : {Group{.voters = {1, 2, 3}, .behind = {3}},
                             Group{.voters = {1}, .learners = {3}, .behind = {3}}}) {
    EXPECT_EQ(group.awaited(Need::majority, 3), 0U);
    EXPECT_EQ(group.awaited(Need::plus_one, 3), 3U);
  }
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}}).awaited(Need::plus_one, 2), 3U);
}

TEST(Lag, the_only_voter_waits_for_a_copy_that_runs) {
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}}).awaited(Need::majority, 1), 0U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .behind = {2}}).awaited(Need::majority, 1), 2U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .away = {2}}).awaited(Need::majority, 1), 0U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .planned = {3}}).awaited(Need::majority, 1), 3U);
}

TEST(Lag, a_new_copy_makes_no_plus_one_before_its_vote_is_committed) {
  const auto awaits = [](const Ids& voters, const Ids& learners, bool changing, const Ids& plan) {
    return awaits_vote(raft::NodeId(4), raft::make_config(nodes(voters), nodes(learners)), changing,
                       nodes(plan));
  };
  EXPECT_TRUE(awaits({1, 2, 3}, {}, false, {1, 2, 4}));
  EXPECT_TRUE(awaits({1, 2}, {4}, false, {1, 2, 4}));
  EXPECT_TRUE(awaits({1, 2, 4}, {}, true, {1, 2, 4}));
  EXPECT_FALSE(awaits({1, 2, 4}, {}, false, {1, 2, 4}));
  EXPECT_FALSE(awaits({1}, {4}, false, {1, 4}));  // the second of two copies may never vote
  EXPECT_FALSE(awaits({1, 2}, {3}, true, {1, 2, 3}));
}

TEST(Lag, the_own_copy_is_judged_without_the_others) {
  const Group group{.voters = {1, 2, 3}, .behind = {3}};
  EXPECT_EQ(group.awaited(Need::own_copy, 2), 0U);
  EXPECT_EQ(group.awaited(Need::own_copy, 3), 3U);
}

TEST(Lag, a_group_without_the_node_does_not_need_it) {
  const Group group{.voters = {1, 2, 3}, .behind = {3, 4}};
  EXPECT_EQ(group.awaited(Need::majority, 4), 0U);
  EXPECT_EQ(group.awaited(Need::plus_one, 4), 0U);
}

TEST(Lag, a_copy_that_can_catch_up_is_named_before_one_that_is_away) {
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {2}, .away = {3}}).awaited(Need::other_copy, 1),
            2U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}, .away = {2}}).awaited(Need::other_copy, 1),
            3U);
}

TEST(Lag, one_other_copy_is_enough_and_it_needs_no_vote) {
  EXPECT_EQ((Group{.voters = {1}}).awaited(Need::other_copy, 1), 0U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}}).awaited(Need::other_copy, 1), 0U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}}).awaited(Need::other_copy, 1), 0U);
  EXPECT_EQ((Group{.voters = {1}, .learners = {2}, .behind = {2}}).awaited(Need::other_copy, 1),
            2U);
  EXPECT_EQ((Group{.voters = {1}, .planned = {2}}).awaited(Need::other_copy, 1), 2U);
}

TEST(Lag, all_copies_are_those_on_nodes_that_run) {
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}}).awaited(Need::all_copies, 1), 3U);
  EXPECT_EQ((Group{.voters = {1, 2, 3}, .behind = {3}, .away = {3}}).awaited(Need::all_copies, 1),
            0U);
  EXPECT_EQ((Group{.voters = {1}, .planned = {2}}).awaited(Need::all_copies, 1), 2U);
}

}  // namespace
}  // namespace warren::membership
