#include "cluster/placement/planner.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.h"

namespace warren::placement {
namespace {

constexpr std::uint64_t kGiB = 1 << 30;
using Numbers = std::vector<std::size_t>;

class PlannerTest : public ::testing::Test {
 protected:
  void add_nodes(int count, std::uint64_t gib = 1000) {
    for (int i = 0; i < count; ++i)
      survey.nodes.push_back({.id = survey.nodes.size() + 1, .disc = {gib * kGiB, gib * kGiB}});
  }
  NodeFacts& node(MemberId id) { return survey.nodes.at(id - 1); }

  /// The first replica leads.
  void add_queues(int count, const std::vector<MemberId>& replicas, std::uint64_t bytes = 0,
                  double load = 0) {
    for (int i = 0; i < count; ++i) {
      survey.queues.push_back({.uid = survey.queues.size() + 1,
                               .leader = replicas.front(),
                               .replicas = replicas,
                               .bytes = bytes,
                               .usual_bytes = bytes,
                               .load = load,
                               .wanted_copies = static_cast<std::uint32_t>(replicas.size()),
                               .has_fixed_leader = replicas.size() < 3});
      for (const MemberId id : replicas) node(id).disc.room -= bytes;
    }
  }

  void carry_out(const std::vector<Move>& moves) {
    for (const Move& move : moves) {
      QueueFacts& queue = survey.queues.at(move.uid - 1);
      ASSERT_EQ(move.sender, queue.leader);
      ASSERT_EQ(std::ranges::count(queue.replicas, move.to),
                move.kind == Move::Kind::leader ? 1 : 0);
      if (move.from == queue.leader) queue.leader = move.to;
      if (move.kind == Move::Kind::leader) continue;
      ASSERT_GT(node(move.to).disc.room, queue.bytes) << "the move raises an alarm";
      node(move.to).disc.room -= queue.bytes;
      queue.replicas.push_back(move.to);
      queue.awaits_plan = false;
      if (move.from == 0) continue;
      ASSERT_EQ(std::erase(queue.replicas, move.from), 1U);
      node(move.from).disc.room += queue.bytes;
    }
  }

  /// Plans and moves until nothing is left to do, and returns the number of moves.
  std::size_t settle() {
    std::size_t moves = 0;
    for (int round = 0; round < 10; ++round) {
      const Plan plan = make_plan(survey);
      if (plan.moves.empty()) return moves;
      moves += plan.moves.size();
      carry_out(plan.moves);
    }
    ADD_FAILURE() << "the moves do not end";
    return moves;
  }

  Numbers by_node(std::size_t NodeFigures::*figure) const {
    Numbers numbers;
    for (const NodeFigures& one : make_plan(survey).nodes) numbers.push_back(one.*figure);
    return numbers;
  }
  Numbers copies() const { return by_node(&NodeFigures::copies); }
  Numbers leaders() const { return by_node(&NodeFigures::leaders); }

  void lose(MemberId id) {
    node(id).is_away = node(id).is_lost = true;
    node(id).may_lead = false;
    for (QueueFacts& queue : survey.queues)
      queue.awaits_plan = std::ranges::count(queue.replicas, id) > 0;
  }

  Survey survey;
};

TEST_F(PlannerTest, AFewLargeStreamsSpreadOverNewNodes) {
  add_nodes(5);
  add_queues(4, {1, 2, 3}, 100 * kGiB);
  settle();
  const Numbers counts = copies();
  EXPECT_EQ(std::multiset(counts.begin(), counts.end()),
            (std::multiset<std::size_t>{2, 2, 2, 3, 3}));
}

TEST_F(PlannerTest, DiscsAreFilledInProportionToTheirSize) {
  add_nodes(3, 900);
  add_nodes(1, 300);
  add_queues(50, {1, 2, 3}, 10 * kGiB);
  settle();
  EXPECT_EQ(copies(), (Numbers{45, 45, 45, 15}));
}

TEST_F(PlannerTest, EmptyQueuesSpreadByNumberAndNoCopyMovesTwice) {
  add_nodes(4);
  add_queues(40, {1, 2, 3});
  const Plan plan = make_plan(survey);
  EXPECT_EQ(std::ranges::count(plan.moves, Move::Kind::copy, &Move::kind), 30);
  carry_out(plan.moves);
  EXPECT_EQ(copies(), Numbers(4, 30));
  EXPECT_EQ(leaders(), Numbers(4, 10));
}

TEST_F(PlannerTest, ASmallDifferenceMovesLeadersOnlyOnCommand) {
  add_nodes(3);
  add_queues(4, {1, 2, 3});
  add_queues(3, {2, 3, 1});
  add_queues(2, {3, 1, 2});
  EXPECT_EQ(settle(), 0U);
  EXPECT_EQ(plan_even_leaders(survey).size(), 1U);
  carry_out(plan_even_leaders(survey));
  EXPECT_EQ(leaders(), Numbers(3, 3));
}

TEST_F(PlannerTest, LeadersGoOnlyToNodesThatMayLeadThem) {
  add_nodes(3);
  add_queues(10, {1, 2, 3});
  node(3).may_lead = false;
  carry_out(plan_even_leaders(survey));
  EXPECT_EQ(leaders(), (Numbers{5, 5, 0}));
  for (QueueFacts& queue : survey.queues) queue.has_fixed_leader = true;
  node(3).may_lead = true;
  EXPECT_TRUE(plan_even_leaders(survey).empty());
}

TEST_F(PlannerTest, BusyLeadersSpreadAlthoughTheCountsAreEven) {
  add_nodes(6);
  add_queues(6, {1, 2, 3}, 0, 1000);
  add_queues(6, {2, 3, 1});
  add_queues(6, {3, 1, 2});
  for (const auto& replicas : {std::vector<MemberId>{4, 5, 6}, {5, 6, 4}, {6, 4, 5}})
    add_queues(6, replicas);
  EXPECT_TRUE(make_plan(survey).nodes.front().is_busy);
  settle();
  for (const NodeFigures& one : make_plan(survey).nodes) EXPECT_EQ(one.load, 1000) << one.id;
}

TEST_F(PlannerTest, RebuildsShareTheRoomWithEachOtherAndWithCopiesUnderWay) {
  add_nodes(3);
  add_nodes(1, 100);
  add_queues(10, {1, 2, 3}, 20 * kGiB);
  lose(3);
  EXPECT_EQ(make_plan(survey, {MoveReason::zones}).moves.size(), 4U);
  EXPECT_EQ(make_plan(survey).copies_without_room, 6U);
  survey.queues.push_back({.uid = 11,
                           .leader = 1,
                           .replicas = {1, 2, 4},
                           .filling = {{4, 50 * kGiB}},
                           .bytes = 50 * kGiB,
                           .is_settled = false});
  EXPECT_EQ(make_plan(survey, {MoveReason::zones}).moves.size(), 2U);
}

TEST_F(PlannerTest, ACompressedStreamIsRebuiltOnADiscLikeItsLeaders) {
  add_nodes(3, 100);
  add_nodes(1, 30);
  add_queues(2, {1, 2, 3}, 20 * kGiB);
  for (QueueFacts& queue : survey.queues) queue.bytes *= 10;
  lose(3);
  EXPECT_EQ(make_plan(survey).copies_without_room, 2U);
  add_nodes(1, 100);
  EXPECT_EQ(make_plan(survey).copies_without_room, 0U);
}

TEST_F(PlannerTest, ARebuildPrefersADiscWhoseRoomIsKnown) {
  add_nodes(5);
  node(4).disc = {};
  add_queues(1, {1, 2, 3}, kGiB);
  lose(3);
  EXPECT_EQ(make_plan(survey).moves.at(0).to, 5U);
}

TEST_F(PlannerTest, ReliefOverridesHoldsAndIsCompletedByTheNextPlan) {
  add_nodes(1, 100);
  add_nodes(3);
  add_queues(19, {2, 1, 3}, 5 * kGiB);
  for (QueueFacts& queue : survey.queues) queue.is_held = true;
  const Plan first = make_plan(survey);
  ASSERT_EQ(first.moves.size(), 3U);
  carry_out({first.moves[0], first.moves[1]});
  EXPECT_EQ(make_plan(survey, {.resumed = first.imbalances}).moves.size(), 1U);
}

TEST_F(PlannerTest, ARebuildLeavesItsZoneOnlyForLackOfRoom) {
  add_nodes(4);
  add_nodes(1, 30);
  for (NodeFacts& one : survey.nodes) one.zone = "-abcac"[one.id];
  add_queues(2, {1, 2, 3}, 20 * kGiB);
  lose(3);
  const auto moves = make_plan(survey, {MoveReason::zones}).moves;
  ASSERT_EQ(moves.size(), 2U);
  EXPECT_EQ(moves[0].to, 5U);
  EXPECT_EQ(moves[1].to, 4U);
}

TEST_F(PlannerTest, EveningKeepsTheZonesAndThePolicysNodes) {
  add_nodes(4);
  for (NodeFacts& one : survey.nodes) one.tags["rack"] = "-abcc"[one.id];
  add_queues(20, {1, 2, 3}, kGiB);
  for (QueueFacts& queue : survey.queues) {
    queue.placement_tag = "rack";
    if (queue.uid > 4) queue.named = {1, 2, 3};
  }
  settle();
  EXPECT_EQ(copies(), (Numbers{20, 20, 16, 4}));
}

TEST_F(PlannerTest, ADiscNearItsLimitGivesUpNoMoreThanItMust) {
  add_nodes(1, 100);
  add_nodes(2);
  for (const std::uint64_t gib : {60, 20, 10, 5}) add_queues(1, {2, 1, 3}, gib * kGiB);
  EXPECT_TRUE(make_plan(survey).nodes.front().stays_short);
  add_nodes(1);
  const Plan plan = make_plan(survey, {MoveReason::low_space});
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_EQ(plan.moves.front().bytes, 20 * kGiB);
  EXPECT_FALSE(plan.nodes.front().stays_short);
}

TEST_F(PlannerTest, HeldQueuesAndNodesAreLeftAlone) {
  add_nodes(4);
  add_queues(12, {1, 2, 3}, kGiB, 100);
  for (QueueFacts& queue : survey.queues) queue.is_held = true;
  EXPECT_EQ(settle(), 0U);
  for (QueueFacts& queue : survey.queues) queue.is_held = false;
  node(4).is_held = true;
  settle();
  EXPECT_EQ(leaders(), (Numbers{4, 4, 4, 0}));
  EXPECT_EQ(copies().back(), 0U);
}

TEST_F(PlannerTest, EmptyingMovesEveryCopyThatHasAnotherPlace) {
  add_nodes(3);
  add_queues(3, {1, 2, 3}, 10 * kGiB);
  add_queues(1, {1}, kGiB);
  node(1).is_being_emptied = true;
  EXPECT_EQ(make_plan(survey).nodes.front().remaining.without_node, 3U);
  add_nodes(1, 25);
  EXPECT_EQ(make_plan(survey).nodes.front().remaining.without_room, 1U);
  node(4).disc = node(3).disc;
  add_queues(1, {1, 2, 3, 4});
  settle();
  const NodeFigures emptied = make_plan(survey).nodes.front();
  EXPECT_EQ(emptied.copies, 1U);
  EXPECT_EQ(emptied.remaining.surplus, 1U);
  EXPECT_EQ(emptied.leaders, 0U);
}

TEST_F(PlannerTest, TheMovesEndInRandomClustersAndKeepTheZones) {
  for (std::uint64_t seed = 1; seed <= 1000 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Prng prng(seed);
    survey = {};
    const bool has_zones = prng.chance(1, 2);
    for (auto count = prng.between(4, 9); count > 0; --count) {
      add_nodes(1, static_cast<std::uint64_t>(prng.between(50, 500)));
      if (has_zones) survey.nodes.back().zone = std::to_string(survey.nodes.size() % 3);
    }
    const std::uint64_t largest = (40 * kGiB) >> prng.below(14);
    for (auto count = prng.between(1, 80); count > 0; --count) {
      const std::uint64_t drawn = prng.below(largest), bytes = drawn >> prng.below(12);
      const auto load = static_cast<double>(prng.chance(1, 3) ? 5000 >> prng.below(10) : 0);
      std::vector<MemberId> replicas{1, 2, 3};
      std::swap(replicas.front(), replicas[prng.below(3)]);
      if (prng.chance(1, 8)) replicas.resize(1);
      if (std::ranges::all_of(replicas, [&](MemberId id) { return node(id).disc.room > bytes; }))
        add_queues(1, replicas, bytes, load);
    }
    settle();
    for (const QueueFacts& queue : survey.queues) {
      std::set<MemberId> places;
      for (const MemberId id : queue.replicas) places.insert(has_zones ? id % 3 : id);
      EXPECT_EQ(places.size(), queue.wanted_copies);
    }
  }
}

}  // namespace
}  // namespace warren::placement
