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
  EXPECT_EQ(evening_change(queue_on({1, 2, 3}), plan, 1), std::nullopt) << "they keep them";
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

TEST(CopyPlacesTest, MovesAtTheSameTimeDoNotTurnTheDifferenceRound) {
  for (std::size_t queues = 5; queues <= 80; ++queues) {
    CopyPlan plan{3, {{1, queues}, {2, queues}, {3, queues}, {4, 0}}};
    std::vector<metadata::QueueDef> all(queues, queue_on({1, 2, 3}));
    std::size_t bursts = 0;
    for (bool moved = true; std::exchange(moved, false); ++bursts) {
      ASSERT_LE(bursts, 200U) << queues;
      const CopyPlan seen = plan;  // one node leads them all, and hears of nothing in between
      std::size_t left = moves_at_once(seen.places);
      for (auto& queue : all) {
        const auto change = left == 0 ? std::nullopt : evening_change(queue, seen, 1);
        if (!change) continue;
        std::erase(queue.replicas, change->remove);
        queue.replicas.push_back(change->add);
        --plan.places[change->remove - 1].copies;
        ++plan.places[change->add - 1].copies;
        --left;
        moved = true;
      }
    }
  }
}

TEST(CopyPlacesTest, ANodeThatIsBackGetsItsShareAndNothingGoesToAndFro) {
  constexpr std::size_t kNodes = 4, kQueues = 40;
  CopyPlan plan{3, {{1}, {2}, {3}, {4}}};
  std::vector<metadata::QueueDef> queues(kQueues, queue_on({1, 2, 3}));
  const auto count = [&] {
    for (CopyPlace& place : plan.places)
      place.copies = static_cast<std::size_t>(std::ranges::count_if(
          queues, [&](const auto& queue) { return queue.has_copy(place.node); }));
  };
  std::size_t moves = 0;
  for (bool moved = true; std::exchange(moved, false);) {
    count();
    // The leaders on three nodes know of each other's moves only when all have moved one.
    for (std::uint64_t leader = 1; leader <= 3; ++leader)
      for (std::size_t i = leader - 1; i < kQueues; i += 3) {
        const auto change = evening_change(queues[i], plan, leader);
        if (!change) continue;
        EXPECT_NE(change->remove, leader);
        std::erase(queues[i].replicas, change->remove);
        queues[i].replicas.push_back(change->add);
        ++moves, moved = true;
        break;
      }
    ASSERT_LE(moves, kQueues);
  }
  EXPECT_FALSE(is_uneven(plan.places));
  EXPECT_GE(plan.places[kNodes - 1].copies, 24U) << "of 30";
  EXPECT_EQ(moves, plan.places[kNodes - 1].copies) << "no copy moved twice";
}

}  // namespace
}  // namespace warren::queue_logs
