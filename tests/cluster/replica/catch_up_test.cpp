// Members far behind or here for the second time, and what they are sent.
#include "bench_nodes.h"
#include "cluster/replica/records.h"

#include <set>

namespace warren::replica::testing {
namespace {

using raft::Slice;

class CatchUpTest : public ::testing::Test {
 protected:
  static void propose(Nodes& nodes, int count, std::size_t bytes) {
    for (int i = 0; i < count; ++i) {
      nodes.replica(1).propose(7, nodes.replica(1).core(7)->term(), {Slice::of(std::string(bytes, 'x'))},
                               [](Result<Index> done) { EXPECT_TRUE(done); });
      nodes.settle();
    }
  }

  static void set_members(Nodes& nodes, std::vector<NodeId> voters, std::vector<NodeId> learners) {
    auto target = raft::make_config(std::move(voters), std::move(learners));
    auto changed = nodes.replica(1).change_config(7, nodes.replica(1).core(7)->term(), target);
    ASSERT_TRUE(changed) << changed.error().text;
    nodes.run(500);
  }

  /// Calls `see` with every message of `Payload` that goes over the wire.
  template <class Payload, class See>
  static void watch(Nodes& nodes, See see) {
    nodes.lose = [see](const Nodes::InFlight& f) {
      auto frame = decode_frame(f.frame);
      EXPECT_TRUE(frame);
      for (auto& m : frame->messages)
        if (const auto* payload = std::get_if<Payload>(&m.message.payload)) see(*payload);
      return false;
    };
  }
};

/// The store drops the log of a removed group in its own time: until then it still lies there.
TEST_F(CatchUpTest, AGroupThatWasRemovedHereCanBeJoinedAgain) {
  ReplicaOptions options;
  options.owns_floors = false;  // nobody says that floors are loaded: nothing is dropped
  Nodes nodes(2, options);
  nodes.found(7, 2);
  nodes.run(3'000);
  if (nodes.leader(7) == 2) {
    ASSERT_TRUE(nodes.replica(2).transfer(7, NodeId(1)));
  }
  nodes.run(500);
  ASSERT_EQ(nodes.leader(7), 1);
  propose(nodes, 5, 4);
  set_members(nodes, {NodeId(1)}, {});
  nodes.replica(2).remove(7);
  nodes.settle();
  auto joined = nodes.replica(2).join(7, std::make_unique<ListMachine>());
  ASSERT_TRUE(joined) << joined.error().text;
  set_members(nodes, {NodeId(1)}, {NodeId(2)});
  propose(nodes, 5, 4);
  nodes.run(500);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 10u);
  auto again = nodes.start(2);
  ASSERT_TRUE(again) << again.error().text;
  nodes.run(500);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 10u);
}

TEST_F(CatchUpTest, AFollowerTakesNoEntriesWhileItsStalledCommitterIsNearlyFull) {
  Nodes nodes(2);
  nodes.found(7, 1);
  nodes.run(3'000);
  ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
  set_members(nodes, {NodeId(1)}, {NodeId(2)});
  const auto items_after_proposal = [&](bool nearly_full, Millis stalled) {
    nodes.at(2).committer->nearly_full = nearly_full;
    nodes.at(2).committer->stalled = stalled;
    propose(nodes, 1, 4);
    nodes.run(3'000);
    return nodes.machine(2, 7).items.size();
  };
  EXPECT_EQ(items_after_proposal(true, 0), 1u);
  EXPECT_EQ(items_after_proposal(false, 300), 2u);
  EXPECT_EQ(items_after_proposal(true, 300), 2u);
  EXPECT_EQ(items_after_proposal(false, 0), 4u);
}

/// A member's disc may still be at the first piece of a snapshot when its sender has restarted and sends another:
/// what is said of the one must not count for the other.
TEST_F(CatchUpTest, SnapshotsOfTwoLivesHaveDifferentNumbers) {
  ReplicaOptions options;
  options.group.checkpoint_entries = 8;
  options.group.trailing_entries = 0;
  Nodes nodes(2, options);
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 20, 4);
  std::set<std::uint64_t> transfers;
  std::size_t first_pieces = 0;
  watch<raft::SnapshotChunk>(nodes, [&](const raft::SnapshotChunk& chunk) {
    if (chunk.number == 0 && transfers.insert(chunk.transfer).second) ++first_pieces;
  });
  for (std::size_t life = 1; life <= 3; ++life) {
    ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
    set_members(nodes, {NodeId(1)}, {NodeId(2)});
    ASSERT_EQ(nodes.machine(2, 7).items.size(), 20u);
    EXPECT_EQ(transfers.size(), life);
    set_members(nodes, {NodeId(1)}, {});
    nodes.replica(2).remove(7);
    ASSERT_TRUE(nodes.start(1));
    nodes.run(3'000);
  }
}

/// Node 2 listens, and gets a snapshot whose pieces are lost until the test lets them through.
class SlowSnapshotTest : public CatchUpTest {
 protected:
  static ReplicaOptions options() {
    ReplicaOptions options;
    options.group.checkpoint_entries = 8;
    options.group.trailing_entries = 0;
    options.group.laggard_entries = 10;
    options.group.chunk_bytes = 40;
    options.group.pinned_bytes = 10'000;
    options.raft.max_append_bytes = 1;  // an entry at a time
    options.raft.inflight.count = 1;
    return options;
  }
  explicit SlowSnapshotTest(int items = 20) {
    nodes.found(7, 1);
    nodes.run(3'000);
    propose(nodes, items, 4);
    nodes.lose = [this](const Nodes::InFlight& f) {
      const auto frame = decode_frame(f.frame);
      for (const auto& m : frame->messages) {
        const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload);
        if (chunk == nullptr) continue;
        transfers.insert(chunk->transfer);
        if (lost && chunk->number > 0) return true;
      }
      return false;
    };
    EXPECT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
    set_members(nodes, {NodeId(1)}, {NodeId(2)});
    EXPECT_EQ(transfers.size(), 1u);
  }
  Index checkpoint() {
    auto row = nodes.at(1).store->get(storage::Keyspace::hard_state, group_key(7));
    return decode_record(**row)->base.index;
  }

  Nodes nodes{2, options()};
  std::set<std::uint64_t> transfers;
  bool lost{true};
};

/// Else whoever sends a large queue to a slow disc reads all of its log again after a crash.
TEST_F(SlowSnapshotTest, CheckpointsGoOnMeanwhile) {
  const Index before = checkpoint();
  propose(nodes, 40, 4);
  EXPECT_GE(checkpoint(), before + 30);
  lost = false;
  nodes.run(1'000);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 60u) << "the snapshot is of one moment, and the log goes on there";
  EXPECT_EQ(transfers.size(), 1u);
  propose(nodes, 10, 4);
  EXPECT_GE(nodes.replica(1).core(7)->log().base_index(), before + 40) << "nobody needs the entries any more";
}

/// A queue with much traffic: what came meanwhile is more than others are waited for.
TEST_F(SlowSnapshotTest, ItIsNotFollowedByAnother) {
  propose(nodes, 40, 4);
  lost = false;
  for (int i = 0; i < 60; ++i) {
    propose(nodes, 1, 4);
    nodes.run(20);
  }
  nodes.run(500);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 120u);
  EXPECT_EQ(transfers.size(), 1u);
}

class LargeSlowSnapshotTest : public SlowSnapshotTest {
 protected:
  LargeSlowSnapshotTest() : SlowSnapshotTest(120) {}
};

TEST_F(LargeSlowSnapshotTest, CheckpointsWaitWhenTheRowsDoNotFitIntoMemory) {
  const Index before = checkpoint();
  propose(nodes, 400, 4);
  EXPECT_EQ(checkpoint(), before);
  lost = false;
  nodes.run(1'000);
  propose(nodes, 10, 4);
  nodes.run(200);
  EXPECT_GE(checkpoint(), before + 400);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 530u);
}

/// Also when the entries are no longer in memory, one append holds what it may hold.
TEST_F(CatchUpTest, AppendsToALaggardAreBoundedInBytes) {
  ReplicaOptions options;
  options.group.cache_bytes = 1;
  options.raft.max_append_bytes = 100'000;
  Nodes nodes(2, options);
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 40, 30'000);
  std::size_t largest = 0;
  watch<raft::Append>(nodes, [&](const raft::Append& append) {
    std::size_t bytes = 0;
    for (const raft::Entry& entry : append.entries) bytes += entry.bytes();
    largest = std::max(largest, bytes);
  });
  ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
  set_members(nodes, {NodeId(1)}, {NodeId(2)});
  nodes.run(500);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 40u);
  EXPECT_GT(largest, 60'000u);
  EXPECT_LE(largest, 100'000u);
}

}  // namespace
}  // namespace warren::replica::testing
