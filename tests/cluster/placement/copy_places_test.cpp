// Which node gets a copy of a queue next, and which one loses its own.
#include "cluster/placement/copy_places.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace warren::queue_logs {
namespace {

metadata::QueueDef queue_on(std::vector<std::uint64_t> replicas) {
  metadata::QueueDef def;
  def.replicas = std::move(replicas);
  return def;
}

TEST(CopyPlacesTest, ACopyThatIsMissingGoesToTheNodeWithTheFewest) {
  const CopyPlan plan{3, {{1, 5}, {2, 9}, {3, 7}, {4, 8}}};
  EXPECT_EQ(next_change(queue_on({1, 2}), plan, 1), CopyChange{.add = 3});
  CopyPlan away = plan;
  away.places[2].away = true;
  EXPECT_EQ(next_change(queue_on({1, 2}), away, 1), CopyChange{.add = 4});
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), std::nullopt);
  EXPECT_EQ(next_change(queue_on({1, 2}), {3, {{1}, {2}}}, 1), std::nullopt) << "no third node";
}

/// Of a queue that is declared on node 1 and wants three copies.
std::vector<std::uint64_t> founders(metadata::QueueType type, std::vector<CopyPlace> places,
                                    bool cluster_goes_on = true) {
  metadata::QueueDef def = queue_on({1});
  def.type = type;
  def.home = 1;
  def.copies = 3;
  return first_copies(def, {3, std::move(places)}, cluster_goes_on);
}

using Nodes = std::vector<std::uint64_t>;
constexpr auto kClassic = metadata::QueueType::classic, kQuorum = metadata::QueueType::quorum;

TEST(CopyPlacesTest, ANodeThatIsAwayFoundsAGroupWhileTheOthersAreAMajority) {
  for (const auto type : {kClassic, kQuorum}) {
    EXPECT_EQ(founders(type, {{1}, {2, 0, true}, {3}}), (Nodes{1, 3, 2}));
    EXPECT_EQ(founders(type, {{1}, {2, 0, true}, {3, 5}, {4, 4}}), (Nodes{1, 4, 3}));
  }
}

TEST(CopyPlacesTest, ANewQueueWaitsForNoNodeThatHasHandedItsVotesOver) {
  for (const auto type : {kClassic, kQuorum}) {
    EXPECT_EQ(founders(type, {{1}, {2, 0, true}, {3, 0, true}}), Nodes{1});
    EXPECT_EQ(founders(type, {{1}, {2, 0, true}}), Nodes{1});
  }
}

TEST(CopyPlacesTest, AQueueThatIsDeclaredWithoutAMajorityHasAllVotes) {
  for (const auto type : {kClassic, kQuorum})
    EXPECT_EQ(founders(type, {{1}, {2, 0, true}, {3, 0, true}}, false), (Nodes{1, 2, 3}));
}

TEST(CopyPlacesTest, OfTwoCopiesBothFoundOnlyAQuorumQueue) {
  EXPECT_EQ(founders(kClassic, {{1}, {2}}), Nodes{1});
  EXPECT_EQ(founders(kQuorum, {{1}, {2}}), (Nodes{1, 2}));
}

TEST(CopyPlacesTest, OneTooManyGoesButNeverTheLeaders) {
  CopyPlan plan{1, {{1, 9}, {2, 5}, {3, 7}}};
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.remove = 3});
  EXPECT_EQ(next_change(queue_on({1}), plan, 1), std::nullopt);
  plan.places[1].away = true;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.remove = 2})
      << "the others are needed";
}

TEST(CopyPlacesTest, ALostCopyIsReplacedWhenThereIsANodeForIt) {
  CopyPlan plan{3, {{1}, {2, 0, true, true}, {3}}};
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), std::nullopt);
  plan.places.push_back({4, 0, true});
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), std::nullopt) << "it does not answer";
  plan.places.back().away = false;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), (CopyChange{4, 2}));
}

TEST(CopyPlacesTest, ACopyThatIsAwayHoldsUpNoOtherThatIsMissing) {
  EXPECT_TRUE(cannot_wait(queue_on({1, 2}), {3, {{1}, {2, 0, true}, {3}}}));
  EXPECT_FALSE(cannot_wait(queue_on({1, 2}), {3, {{1}, {2}, {3}}})) << "one after the other";
  EXPECT_FALSE(cannot_wait(queue_on({1, 2}), {3, {{1}, {2, 0, true}, {3, 0, true}}}));
  EXPECT_FALSE(cannot_wait(queue_on({1, 2, 3}), {3, {{1}, {2, 0, true}, {3}, {4}}}));
  EXPECT_TRUE(cannot_wait(queue_on({1, 2, 3}), {3, {{1}, {2, 0, true, true}, {3}, {4}}}));
}

TEST(CopyPlacesTest, TheNodesThatThePolicyNamesGetTheCopies) {
  CopyPlan plan{3, {{1, 9}, {2, 9}, {3, 9}, {4, 1}, {5, 1}}};
  for (const std::size_t named : {1, 2}) plan.places[named].named = true;
  EXPECT_EQ(next_change(queue_on({1}), plan, 1), CopyChange{.add = 2});
  EXPECT_EQ(next_change(queue_on({1, 2}), plan, 1), CopyChange{.add = 3});
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), std::nullopt);
  EXPECT_EQ(next_change(queue_on({1, 2, 4}), plan, 1), (CopyChange{3, 4}));
  plan.places[3].named = true;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.lead = 2})
      << "the leader's copy is in the way";
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 3), (CopyChange{4, 1}));
  plan.places[3].away = true;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 3), std::nullopt) << "until it is back";
}

TEST(CopyPlacesTest, AnOnlyCopyMovesToTheNodeThatThePolicyNames) {
  CopyPlan plan{1, {{1}, {2}, {3, 0, false, false, true}}};
  EXPECT_EQ(next_change(queue_on({1}), plan, 1), CopyChange{.add = 3});
  EXPECT_EQ(next_change(queue_on({1, 3}), plan, 1), CopyChange{.remove = 1});
  EXPECT_EQ(next_change(queue_on({3}), plan, 1), std::nullopt) << "node 1 still leads";
  EXPECT_EQ(next_change(queue_on({3}), plan, 3), std::nullopt);
  plan.places[2].away = true;
  EXPECT_EQ(next_change(queue_on({1}), plan, 1), std::nullopt) << "until it is back";
}

TEST(CopyPlacesTest, ALeaderWhoseCopyIsToGoHandsOverFirst) {
  CopyPlan plan{1, {{1}, {2}, {3, 0, false, false, true}}};
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.lead = 3});
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 3), CopyChange{.remove = 2});
  plan.places[2].away = true;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.remove = 3}) << "it cannot lead";
  plan.copies = 2;
  plan.places[2].away = false;
  EXPECT_EQ(next_change(queue_on({1, 2, 3}), plan, 1), CopyChange{.remove = 2})
      << "the leader's may stay";
}

TEST(CopyPlacesTest, ANewQueueAvoidsDiscsThatAreShortOrBeingEmptied) {
  CopyPlan plan{3, {{1}, {2}, {3}, {4, 90}, {5, 90}}};
  plan.places[1].is_short = true;
  plan.places[2].is_being_emptied = true;
  metadata::QueueDef def = queue_on({1});
  def.home = 1;
  def.copies = 3;
  EXPECT_EQ(first_copies(def, plan, true), (std::vector<std::uint64_t>{1, 4, 5}));
  def.copies = 5;
  EXPECT_EQ(first_copies(def, plan, true), (std::vector<std::uint64_t>{1, 4, 5, 2, 3}));
}

/// Node 1 is down for good, node 2 stops, and nodes 3 to 5 stay.
CopyPlan plan_with_a_stop() {
  return {3,
          {{.node = 1, .away = true, .may_stay_away = true},
           {.node = 2, .away = true, .stops = true, .may_stay_away = true},
           {3},
           {4},
           {5}}};
}

TEST(CopyPlacesTest, AStopReplacesAnAbsentCopyOnlyIfTheStoppingOneDecides) {
  CopyPlan plan = plan_with_a_stop();
  EXPECT_EQ(change_before_stop(queue_on({1, 2, 3}), plan, 3, 0), (CopyChange{4, 1}));
  EXPECT_EQ(change_before_stop(queue_on({2, 3, 4}), plan, 3, 0), std::nullopt);
  EXPECT_EQ(change_before_stop(queue_on({1, 3, 4}), plan, 3, 0), std::nullopt);
  plan.places[0].may_stay_away = false;
  EXPECT_EQ(change_before_stop(queue_on({1, 2, 3}), plan, 3, 0), std::nullopt);
}

TEST(CopyPlacesTest, AStopMovesAnOnlyCopyButNotOneOfTwo) {
  CopyPlan plan = plan_with_a_stop();
  plan.copies = 2;
  EXPECT_EQ(change_before_stop(queue_on({2, 3}), plan, 3, 0), std::nullopt);
  plan.copies = 1;
  EXPECT_EQ(change_before_stop(queue_on({2}), plan, 2, 0), (CopyChange{3, 2}));
  plan.places[1].may_stay_away = false;
  EXPECT_EQ(change_before_stop(queue_on({2}), plan, 2, 0), std::nullopt);
}

TEST(CopyPlacesTest, AStopFillsANodeWithRoomAndPrefersTheZoneThatLacksACopy) {
  CopyPlan plan = plan_with_a_stop();
  plan.places[0].zone = plan.places[4].zone = "a";
  plan.places[2].zone = plan.places[3].zone = "b";
  EXPECT_EQ(change_before_stop(queue_on({1, 2, 3}), plan, 3, 100), (CopyChange{5, 1}));
  plan.places[4].room = 150;
  EXPECT_EQ(change_before_stop(queue_on({1, 2, 3}), plan, 3, 100), (CopyChange{4, 1}));
  plan.places[3].is_short = true;
  EXPECT_EQ(change_before_stop(queue_on({1, 2, 3}), plan, 3, 100), std::nullopt);
}

}  // namespace
}  // namespace warren::queue_logs
