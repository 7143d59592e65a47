// The faults that cost a node its leaderships, and the situations that must not.
#include <gtest/gtest.h>

#include <algorithm>
#include <ostream>

#include "base/defaults/replication.h"
#include "cluster/replica/health/link_stalls.h"
#include "tests/simulation/limping/limping_cluster.h"

namespace warren::simulation {
namespace {

using replica::Symptom;
using Slots = std::vector<int>;
constexpr auto kQueue = LimpingCluster::kQueue;

struct Sickness {
  const char* name;
  Symptom symptom;
  void (*inflict)(LimpingCluster&, int slot);
};
void PrintTo(const Sickness& sickness, std::ostream* out) { *out << sickness.name; }

class SickHostTest : public ::testing::TestWithParam<Sickness> {};

INSTANTIATE_TEST_SUITE_P(
    Faults, SickHostTest,
    ::testing::Values(
        Sickness{"SlowSyncs", Symptom::syncs, [](auto& c, int n) { c.faults(n).sync_ms = 330; }},
        Sickness{"SlowReads", Symptom::reads, [](auto& c, int n) { c.faults(n).read_ms = 100; }},
        Sickness{"Throttled", Symptom::processor,
                 [](auto& c, int n) { c.faults(n).stopped_ms = 80; }},
        Sickness{"Starved", Symptom::network, [](auto& c, int n) { c.limps().starve(n, 125'000); }},
        Sickness{"Lossy", Symptom::network, [](auto& c, int n) { c.limps().lose(n, 200); }}),
    ::testing::PrintToStringParamName());

TEST_P(SickHostTest, TheOthersLeadAtFullSpeedAndNameTheCause) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    LimpingCluster cluster(seed % 2 == 0 ? 3 : 5, seed);
    ASSERT_EQ(cluster.leader(), 0);
    GetParam().inflict(cluster, 0);
    cluster.run(7'000);
    EXPECT_GE(cluster.count_quick_commits(), 18);
    EXPECT_GT(cluster.leader(), 0);
    EXPECT_GT(cluster.leader(replica::kMetadataGroup), 0);
    EXPECT_EQ(cluster.demoted(), Slots{0});
    const auto findings = cluster.node(1).health().findings();
    ASSERT_EQ(findings.size(), 1U);
    EXPECT_EQ(findings[0].node, cluster.id(0));
    EXPECT_EQ(findings[0].symptom, GetParam().symptom);
  }
}

TEST_P(SickHostTest, AClusterThatIsSlowEverywhereHasNoRepeatedDemotions) {
  LimpingCluster cluster(3);
  for (const int slot : {0, 1, 2}) GetParam().inflict(cluster, slot);
  int demotions = 0;
  Slots before;
  for (int second = 0; second < 150; ++second) {
    cluster.run(1'000);
    const Slots now = cluster.demoted();
    if (!now.empty() && now != before) ++demotions;
    before = now;
  }
  EXPECT_LE(demotions, 1);
}

TEST(DemotionTest, AHungDiscIsFoundOnAnIdleFollower) {
  LimpingCluster cluster(3);
  cluster.body_bytes = 0;
  cluster.run(60'000);
  cluster.faults(2).sync_ms = 1'000'000;
  cluster.run(4'000);
  for (const int slot : {0, 1, 2}) {
    const auto findings = cluster.node(slot).health().findings();
    ASSERT_EQ(findings.size(), 1U);
    EXPECT_TRUE(findings[0].is_hung && findings[0].node == cluster.id(2));
  }
  cluster.heal();
  cluster.run(1'000);
  for (const auto& finding : cluster.node(0).health().findings()) EXPECT_FALSE(finding.is_hung);
}

TEST(DemotionTest, LeadersLeaveBothEndsOfALinkThatDropsLargePackets) {
  LimpingCluster cluster(3);
  cluster.limps().drop_large(0, 1, 1'500);
  cluster.run(5'000);
  EXPECT_EQ(cluster.leader(), 2);
  EXPECT_EQ(cluster.leader(replica::kMetadataGroup), 2);
  const auto findings = cluster.node(2).health().findings();
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_EQ(findings[0].symptom, Symptom::link);
}

TEST(DemotionTest, AFaultOfAnIdleLinkIsReportedUntilItIsRepaired) {
  for (const bool is_starved : {false, true}) {
    SCOPED_TRACE(is_starved);
    LimpingCluster cluster(3);
    if (is_starved) {
      cluster.limps().starve(0, 125'000);
      cluster.run(7'000);
    } else {
      cluster.limps().drop_large(0, 1, 1'500);
    }
    cluster.body_bytes = 0;
    cluster.run(25'000);
    for (int step = 0; step < 20; ++step) {
      cluster.run(4'000);
      const auto findings = cluster.node(2).health().findings();
      ASSERT_EQ(findings.size(), 1U);
      EXPECT_EQ(findings[0].quiet_ms, 0);
    }
    cluster.heal();
    cluster.run(2 * defaults::kDemotionPeriodMs + 15'000);
    EXPECT_TRUE(cluster.node(2).health().findings().empty());
  }
}

TEST(DemotionTest, AStallingNetworkIsFoundWhileAnotherNodeStillLooksSlow) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    LimpingCluster cluster(3, seed);
    cluster.limps().lose(2, 200);
    cluster.run(15'000);
    cluster.heal();
    cluster.limps().lose(0, 200);
    cluster.run(8'000);
    EXPECT_TRUE(std::ranges::any_of(cluster.node(1).health().findings(), [&](const auto& found) {
      return (found.node == cluster.id(0) || found.peer == cluster.id(0)) && found.quiet_ms == 0 &&
             found.measured_ms >= replica::LinkStalls::kStallMs;
    }));
  }
}

TEST(DemotionTest, ATransferWaitsForTheLeadersDiscIfACutMakesItNecessary) {
  LimpingCluster cluster(3);
  cluster.cut(0, 1);
  cluster.faults(0).sync_ms = 1'200;
  cluster.run(6'000);
  EXPECT_EQ(cluster.leader(), 2);
}

TEST(DemotionTest, TheQuietPeriodDoublesWithEachRelapse) {
  LimpingCluster cluster(3);
  cluster.body_bytes = 0;
  for (const int factor : {1, 2, 4}) {
    cluster.faults(0).read_ms = 100;
    cluster.run(5'000);
    EXPECT_GT(cluster.leader(), 0);
    cluster.heal();
    cluster.run(factor * defaults::kDemotionPeriodMs);
    EXPECT_EQ(cluster.demoted(), Slots{0});
    cluster.run(4'000);
    ASSERT_TRUE(cluster.node(cluster.leader()).transfer(kQueue, cluster.id(0)));
    cluster.run(5'000);
    EXPECT_EQ(cluster.leader(), 0);
  }
}

TEST(DemotionTest, OnlyAMinorityIsDemotedAndAPresentSymptomGoesFirst) {
  LimpingCluster cluster(3);
  cluster.faults(0).read_ms = 100;
  cluster.run(5'000);
  cluster.faults(1).stopped_ms = 80;
  cluster.run(10'000);
  EXPECT_EQ(cluster.node(2).health().findings().size(), 2U);
  EXPECT_EQ(cluster.demoted(), Slots{0});
  cluster.faults(0) = {};
  cluster.run(5'000);
  EXPECT_EQ(cluster.demoted(), Slots{1});
}

TEST(DemotionTest, ASymptomThatFollowsTheLeaderMovesItOnceUnlessItGrows) {
  LimpingCluster cluster(3);
  cluster.body_bytes = 0;
  const raft::Term term = cluster.node(0).core(kQueue)->term();
  for (int step = 0; step < 6'000; ++step) {
    for (const int slot : {0, 1, 2})
      cluster.faults(slot).read_ms = slot == cluster.leader() ? 100 : 0;
    cluster.run(100);
  }
  EXPECT_EQ(cluster.node(0).core(kQueue)->term(), term + 1);
  const int sick = cluster.leader();
  cluster.faults(sick).read_ms = 1'000;
  cluster.run(5'000);
  EXPECT_EQ(cluster.demoted(), Slots{sick});
}

TEST(DemotionTest, ABusyNodeADistantNodeAndOneOutageAreNoFindings) {
  const std::vector<std::function<void(LimpingCluster&)>> situations{
      [](auto& c) { c.faults(0) = {.stopped_ms = 95, .is_busy = true}; },
      [](auto& c) { c.limps().move_away(0, 120'000); }, [](auto& c) { c.isolate(0, 8'000); }};
  for (std::size_t n = 0; n < situations.size(); ++n) {
    LimpingCluster cluster(3);
    situations[n](cluster);
    for (int second = 0; second < 60; ++second) {
      cluster.run(1'000);
      for (const int slot : {0, 1, 2})
        ASSERT_TRUE(cluster.node(slot).health().findings().empty()) << "situation " << n;
    }
  }
}

TEST(DemotionTest, LeadersGoOnlyToANodeThatWouldKeepThem) {
  LimpingCluster cluster(3);
  for (const int slot : {1, 2}) cluster.node(slot).health().set_available(false);
  cluster.faults(0).read_ms = 100;
  cluster.run(10'000);
  EXPECT_EQ(cluster.leader(), 0);
  cluster.node(2).health().set_available(true);
  cluster.run(1'000);
  EXPECT_EQ(cluster.leader(), 2);
}

TEST(DemotionTest, AnInsistentDrainMovesALeaderWhoseTransfersTimeOut) {
  LimpingCluster cluster(3, 1, 0);
  cluster.limps().move_away(0, 300'000);
  cluster.faults(0).read_ms = 100;
  cluster.run(10'000);
  ASSERT_EQ(cluster.leader(), 0);
  EXPECT_EQ(cluster.node(1).health().findings().size(), 1U);
  for (const bool insists : {false, true}) {
    ASSERT_TRUE(cluster.node(0).drain_leaderships({}, insists));
    cluster.run(3'000);
    EXPECT_EQ(cluster.leader() > 0, insists);
  }
}

}  // namespace
}  // namespace warren::simulation
