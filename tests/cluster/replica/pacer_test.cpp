// The timers of many groups that campaign at once.
#include "cluster/replica/pacer.h"

#include "bench_nodes.h"

namespace warren::replica::testing {
namespace {

/// Founds groups with one voter, and takes the turn in which their campaigns begin.
void found_lone_groups(Nodes& nodes, storage::GroupUid first, storage::GroupUid end) {
  ReplicaNode& node = nodes.replica(1);
  for (storage::GroupUid uid = first; uid < end; ++uid) {
    auto machine = std::make_unique<ListMachine>();
    machine->waits = false;
    ASSERT_TRUE(node.found(uid, raft::make_config({NodeId(1)}), std::move(machine)));
    node.nominate(uid);
  }
  node.turn();
}

TEST(PacerTest, LoneLeadersThatWaitForTheDiscAreNotRetriedAtEveryTick) {
  Nodes nodes(1);
  found_lone_groups(nodes, 100, 200);
  nodes.clock.advance(100);  // Slow campaigns lengthen the timers of later ones.
  nodes.run(1'000);

  nodes.at(1).committer->holds = true;
  found_lone_groups(nodes, 200, 300);
  ASSERT_GT(nodes.replica(1).pacer().queueing_ms(), 0);
  int turns = 0;
  for (int tick = 0; tick < 100; ++tick) {
    nodes.settle();
    nodes.clock.advance(20);
    nodes.replica(1).tick();
    turns += nodes.at(1).due ? 1 : 0;
  }
  EXPECT_LT(turns, 10);
}

}  // namespace
}  // namespace warren::replica::testing
