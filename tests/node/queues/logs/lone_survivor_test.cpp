// Which copies the remaining one of two nodes may lead alone.
#include "node/queues/logs/lone_survivor.h"

#include <gtest/gtest.h>

#include "cluster/lifecycle/rested_copies.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::queue_logs {
namespace {

/// The leader of a quorum queue has taken the vote of a node that stopped, and has confirmed a
/// message alone. The other copy has heard nothing of that.
class RestedCopyTest : public ::testing::Test {
 protected:
  static constexpr metadata::QueueUid kUid = 7;

  void SetUp() override {
    def.type = metadata::QueueType::quorum;
    def.replicas = {1, 2};
    nodes.found(kUid, 2);
    nodes.replica(1).nominate(kUid);
    nodes.run(300);
    ASSERT_EQ(nodes.leader(kUid), 1);
    nodes.lose = [](const auto&) { return true; };
    const raft::Term term = nodes.replica(1).core(kUid)->term();
    ASSERT_TRUE(nodes.replica(1).change_config(
        kUid, term, raft::make_config({raft::NodeId(1)}, {raft::NodeId(2)})));
    nodes.replica(1).propose(kUid, term, {raft::Slice::of("confirmed")}, [](const auto&) {});
    nodes.run(100);
    ASSERT_EQ(nodes.machine(1, kUid).items.size(), 1U);
    ASSERT_TRUE(nodes.start(2));
  }
  const raft::Core& copy() { return *nodes.replica(2).core(kUid); }
  void run(lifecycle::RestedCopies& rested, Millis ms) {
    for (; ms > 0; ms -= 100) {
      rested.tick(nodes.replica(2));
      nodes.run(100);
    }
  }

  metadata::QueueDef def;
  replica::testing::Nodes nodes{2};
};

TEST_F(RestedCopyTest, ACopyThatHasNotHeardItsLeaderDoesNotGoOnAlone) {
  lifecycle::RestedCopies rested(nodes.replica(2));
  run(rested, 10'000);
  EXPECT_TRUE(may_have_lost_its_vote(def, copy(), rested.contains(kUid)));

  // No other check would prevent the loss.
  EXPECT_FALSE(may_have_lost_its_vote(def, copy()));
  ASSERT_TRUE(nodes.replica(2).go_on_alone(kUid));
  nodes.run(100);
  EXPECT_TRUE(copy().effective());
  EXPECT_TRUE(nodes.machine(2, kUid).items.empty());
}

TEST_F(RestedCopyTest, ACopyThatHasCaughtUpMayGoOnAloneAgain) {
  lifecycle::RestedCopies rested(nodes.replica(2));
  nodes.lose = nullptr;
  nodes.run(500);
  ASSERT_TRUE(nodes.replica(1).change_config(
      kUid, copy().term(), raft::make_config({raft::NodeId(1), raft::NodeId(2)})));
  nodes.run(500);
  run(rested, 500);
  EXPECT_TRUE(rested.empty());
  EXPECT_EQ(nodes.machine(2, kUid).items.size(), 1U);
}

}  // namespace
}  // namespace warren::queue_logs
