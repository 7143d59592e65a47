// Replicas are spread over the zones, and the cluster knows which zones it can lose.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "cluster/placement/copy_places.h"
#include "cluster/placement/zone_losses.h"
#include "cluster/raft/quorum.h"

namespace warren::queue_logs {
namespace {

/// Node n is in the zone that letter n names; '-' is a node without a zone.
CopyPlan plan_in(std::string_view zones, std::uint32_t copies = 3) {
  CopyPlan plan{copies, {}};
  for (const char zone : zones)
    plan.places.push_back(
        {.node = plan.places.size() + 1, .zone = zone == '-' ? "" : std::string(1, zone)});
  return plan;
}

metadata::QueueDef quorum_queue_on(std::vector<std::uint64_t> replicas, std::uint32_t copies = 3) {
  metadata::QueueDef def;
  def.type = metadata::QueueType::quorum;
  def.home = replicas.front();
  def.replicas = std::move(replicas);
  def.copies = copies;
  return def;
}

std::string zones_of(const std::vector<std::uint64_t>& replicas, const CopyPlan& plan) {
  std::string out;
  for (const std::uint64_t node : replicas) out += plan.places[node - 1].zone;
  std::ranges::sort(out);
  return out;
}

void carry_out(const CopyChange& change, metadata::QueueDef& def, CopyPlan& plan) {
  std::erase(def.replicas, change.remove);
  def.replicas.push_back(change.add);
  ++plan.places[change.add - 1].copies;
}

TEST(Zones, ANewQueueIsSpreadOverTheZones) {
  for (const auto& [zones, copies, wanted] : {std::tuple("aabbcc", 3U, "abc"),
                                              {"aaaabbc", 3U, "abc"},
                                              {"aaabbcc", 5U, "aabbc"},
                                              {"aabb", 2U, "ab"},
                                              {"aaab", 3U, "aab"}}) {
    const CopyPlan plan = plan_in(zones, copies);
    EXPECT_EQ(zones_of(first_copies(quorum_queue_on({1}, copies), plan, true), plan), wanted);
  }
}

TEST(Zones, TheZoneCountsMoreThanTheLoad) {
  CopyPlan plan = plan_in("aabbc");
  plan.places[4].copies = 1000;
  EXPECT_EQ(zones_of(first_copies(quorum_queue_on({1}), plan, true), plan), "abc");
}

TEST(Zones, EveryPlacementBecomesEvenAndThenStays) {
  for (unsigned set = 0; set < 1U << 7; ++set) {
    std::vector<std::uint64_t> replicas;
    for (unsigned node = 0; node < 7; ++node)
      if ((set >> node & 1U) != 0) replicas.push_back(node + 1);
    if (replicas.size() != 3) continue;
    for (const std::uint64_t leader : replicas) {
      CopyPlan plan = plan_in("aaabbcc");
      metadata::QueueDef def = quorum_queue_on(replicas);
      int moves = 0;
      while (const auto change = zone_change(def, plan, leader)) {
        ASSERT_NE(change->remove, leader);
        ASSERT_LE(++moves, 2);
        carry_out(*change, def, plan);
      }
      EXPECT_EQ(zones_of(def.replicas, plan), "abc");
    }
  }
}

TEST(Zones, NothingMovesWithoutABetterPlace) {
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan_in("------"), 1), std::nullopt);
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan_in("aabb"), 1), std::nullopt);
  CopyPlan plan = plan_in("aabc");
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan, 1), (CopyChange{4, 2}));
  for (const std::size_t absent : {2U, 3U}) {
    CopyPlan now = plan;
    now.places[absent].away = true;
    EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), now, 1), std::nullopt) << absent;
  }
  for (std::size_t i = 0; i < 3; ++i) plan.places[i].named = true;
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan, 1), std::nullopt) << "ha-mode nodes";
}

TEST(Zones, ALostReplicaIsRebuiltInItsZone) {
  CopyPlan plan = plan_in("aabbcc");
  plan.places[4].away = plan.places[4].lost = true;
  plan.places[5].copies = 1000;
  EXPECT_EQ(next_change(quorum_queue_on({1, 3, 5}), plan, 1), (CopyChange{6, 5}));
}

TEST(Zones, TheReplicasOfALostZoneAreSharedByTheOthers) {
  CopyPlan plan = plan_in("aabbcc");
  for (const std::size_t i : {4U, 5U}) plan.places[i].away = plan.places[i].lost = true;
  std::multiset<std::string> results;
  for (int queue = 0; queue < 10; ++queue) {
    metadata::QueueDef def = quorum_queue_on({1, 3, 5});
    carry_out(next_change(def, plan, 1).value(), def, plan);
    results.insert(zones_of(def.replicas, plan));
  }
  EXPECT_EQ(results.count("aab"), 5U);
  EXPECT_EQ(results.count("abb"), 5U);
}

TEST(Zones, ASurplusReplicaLeavesTheFullestZone) {
  CopyPlan plan = plan_in("aabc");
  plan.places[3].copies = 1000;
  EXPECT_EQ(next_change(quorum_queue_on({1, 2, 3, 4}), plan, 1), CopyChange{.remove = 2});
}

TEST(Zones, NoReplicaReturnsToANodeThatIsBeingEmptied) {
  CopyPlan plan = plan_in("aabc");
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan, 1), (CopyChange{4, 2}));
  plan.places[3].is_being_emptied = true;
  EXPECT_EQ(zone_change(quorum_queue_on({1, 2, 3}), plan, 1), std::nullopt);
}

TEST(Zones, TheSummaryNamesTheLossesThatStopSomething) {
  using raft::NodeId;
  const placement::Zones zones{
      {"a", {NodeId(1), NodeId(2)}}, {"b", {NodeId(3), NodeId(4)}}, {"c", {NodeId(5)}}};
  const raft::Config voters =
      raft::make_config({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)}, {});
  const auto summary = [&](std::uint64_t down, const placement::QueuesByZone& going_on) {
    const auto survives = [&](const std::vector<NodeId>& zone) {
      return raft::has_quorum(voters, [&](NodeId node) {
        return node.value != down && std::ranges::count(zone, node) == 0;
      });
    };
    return placement::zone_summary(placement::zone_losses(zones, survives, going_on, 4), "");
  };
  EXPECT_EQ(summary(0, {{"a", 4}, {"b", 4}, {"c", 4}}),
            "the cluster survives the loss of any one zone");
  EXPECT_EQ(summary(1, {{"a", 3}, {"b", 4}, {"c", 4}}),
            "the loss of zone a stops 1 queue; the loss of zone b stops the cluster; zone c can be "
            "lost");
}

}  // namespace
}  // namespace warren::queue_logs
