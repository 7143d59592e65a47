// The entries that all groups of a node keep for absent members share one budget in bytes.
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/cluster/replica/bench_nodes.h"

namespace warren::replica::testing {
namespace {

/// A message stays until the command "-" consumes all messages.
class BacklogMachine final : public StateMachine {
 public:
  void apply(const Command& command) override {
    if (command.body.bytes == "-")
      messages_.clear();
    else
      messages_.push_back(command.index);
  }
  void checkpoint(RowSink& rows) override {
    std::string row;
    for (const Index index : messages_) ByteWriter(row).u64(index);
    rows.put("messages", row);
  }
  std::vector<Index> live() const override { return messages_; }
  Result<void> restore(const RowSource& rows, Index /*index*/) override {
    messages_.clear();
    return rows.each([this](std::string_view, std::string_view row) -> Result<void> {
      for (ByteReader in(row); !in.at_end();) messages_.push_back(in.u64());
      return {};
    });
  }

 private:
  std::vector<Index> messages_;
};

/// Node 1 leads all groups, and node 3 is cut off.
class KeptLogTest : public ::testing::Test {
 protected:
  static constexpr storage::GroupUid kGroups = 10;
  static constexpr std::uint64_t kMessageBytes = 10'000, kBudget = 32 * kMessageBytes;

  static ReplicaOptions options() {
    ReplicaOptions options;
    options.group.kept_bytes = kBudget;
    options.group.chunk_bytes = kMessageBytes;
    return options;
  }
  KeptLogTest() {
    const raft::Config all = raft::make_config({NodeId(1), NodeId(2), NodeId(3)});
    for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) {
      for (int n = 1; n <= 3; ++n)
        EXPECT_TRUE(nodes.replica(n).found(uid, all, std::make_unique<BacklogMachine>()));
      nodes.replica(1).nominate(uid);
    }
    nodes.run(1'000);
    nodes.lose = [this](const Nodes::InFlight& flight) {
      if (absent && (flight.to == NodeId(3) || flight.from == NodeId(3))) return true;
      const auto frame = decode_frame(flight.frame);
      bool lost = false;
      for (const GroupMessage& m : frame->messages) {
        const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload);
        if (chunk == nullptr) continue;
        snapshots.insert(m.group);
        transfers.insert(chunk->transfer);
        lost |= chunk->number >= pieces_let_through;
      }
      return lost;
    };
    nodes.run(1'000);
  }

  void propose(storage::GroupUid uid, const std::string& command) {
    nodes.replica(1).propose(uid, nodes.replica(1).core(uid)->term(), {raft::Slice::of(command)},
                             [](const Result<Index>& done) { EXPECT_TRUE(done); });
    nodes.settle();
  }
  void checkpoint() {
    nodes.replica(1).write_checkpoints([] {});
    nodes.run(200);
  }
  void publish(storage::GroupUid uid, int messages) {
    for (int i = 0; i < messages; ++i) propose(uid, std::string(kMessageBytes, 'm'));
    checkpoint();
  }
  void consume(storage::GroupUid uid) {
    propose(uid, "-");
    checkpoint();
  }
  void pass_through(storage::GroupUid uid, int messages) {
    publish(uid, messages);
    consume(uid);
  }
  /// On the leader's disc.
  std::uint64_t stored_messages() {
    std::uint64_t bytes = 0;
    const auto rows = nodes.at(1).store->scan(storage::Keyspace::log, "", "");
    for (; (*rows)->valid(); (*rows)->next()) bytes += (*rows)->value().size();
    return bytes / kMessageBytes;
  }
  void let_node_return() {
    absent = false;
    nodes.run(2'000);
  }
  void expect_caught_up() {
    for (storage::GroupUid uid = 1; uid <= kGroups; ++uid)
      EXPECT_EQ(nodes.replica(3).core(uid)->applied_index(),
                nodes.replica(1).core(uid)->applied_index());
  }
  LogBudget& budget() { return LogBudget::of(nodes.replica(1)); }

  Nodes nodes{3, options()};
  bool absent{true};
  std::uint64_t pieces_let_through{UINT64_MAX};
  std::set<storage::GroupUid> snapshots;
  std::set<std::uint64_t> transfers;
};

TEST_F(KeptLogTest, TheGroupsThatKeepMostGiveUpFirstAlsoWhenTheyAreIdle) {
  pass_through(1, 20);
  EXPECT_EQ(stored_messages(), 20U);
  for (storage::GroupUid uid = 2; uid <= kGroups; ++uid) {
    pass_through(uid, 3);
    EXPECT_LE(stored_messages(), kBudget / kMessageBytes);
  }
  EXPECT_EQ(stored_messages(), 27U);
  EXPECT_EQ(budget().overflows(), 1U);
  pass_through(1, 2);
  EXPECT_EQ(stored_messages(), 27U) << "nothing is kept for a member that needs a snapshot anyway";
  let_node_return();
  expect_caught_up();
  EXPECT_EQ(snapshots, std::set<storage::GroupUid>{1});
}

TEST_F(KeptLogTest, IdleGroupsDropTheirEntriesWhenTheMemberHasThem) {
  pass_through(1, 20);
  let_node_return();
  expect_caught_up();
  EXPECT_TRUE(snapshots.empty());
  EXPECT_EQ(stored_messages(), 0U);
  EXPECT_EQ(budget().bytes(), 0U);
}

TEST_F(KeptLogTest, MessagesThatStillWaitCostNothing) {
  publish(1, 100);
  let_node_return();
  expect_caught_up();
  EXPECT_TRUE(snapshots.empty());
}

TEST_F(KeptLogTest, MessagesThatTheAbsentMemberHasGoWhenTheyAreConsumed) {
  let_node_return();
  publish(1, 100);
  publish(1, 1);
  absent = true;
  publish(1, 1);
  consume(1);
  EXPECT_LE(stored_messages(), 2U);
}

TEST_F(KeptLogTest, AShortDiscTakesTheBudgetAway) {
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) pass_through(uid, 3);
  budget().set_room(32 * kMessageBytes);
  budget().enforce();
  EXPECT_EQ(stored_messages(), 15U);
  budget().set_room(0);
  budget().enforce();
  EXPECT_EQ(stored_messages(), 0U);
  let_node_return();
  expect_caught_up();
}

TEST_F(KeptLogTest, ARemovedGroupLeavesTheBudget) {
  pass_through(1, 20);
  nodes.replica(1).remove(1);
  nodes.run(200);
  EXPECT_EQ(budget().bytes(), 0U);
}

TEST_F(KeptLogTest, ASnapshotMayKeepAMultipleOfWhatItHasDeliveredAndNoMore) {
  pass_through(1, 40);
  publish(1, 100);
  pieces_let_through = 5;
  let_node_return();
  ASSERT_EQ(transfers.size(), 2U) << "the offer that the member declines, and the snapshot";
  consume(1);
  pass_through(1, 50);
  EXPECT_EQ(transfers.size(), 2U);
  EXPECT_EQ(stored_messages(), 150U);
  pass_through(1, 100);
  EXPECT_EQ(stored_messages(), 0U);
  nodes.run(1'000);
  expect_caught_up();
}

TEST_F(KeptLogTest, AShortDiscEndsASnapshotOfConsumedMessages) {
  pass_through(1, 40);
  publish(1, 100);
  pieces_let_through = 5;
  let_node_return();
  consume(1);
  EXPECT_EQ(stored_messages(), 100U);
  budget().set_room(0);
  nodes.run(1'000);
  EXPECT_EQ(stored_messages(), 0U);
  expect_caught_up();
}

TEST(LogBudgetTest, OneCallReleasesABoundedNumberOfGroups) {
  constexpr storage::GroupUid kGroups = 400;
  ReplicaOptions options;
  options.group.kept_bytes = 1'000 * kGroups;
  Nodes nodes(1, options);
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) nodes.found(uid, 1);
  nodes.run(2'000);
  ReplicaNode& node = nodes.replica(1);
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid)
    node.propose(uid, node.core(uid)->term(), {raft::Slice::of(std::string(500, 'm'))},
                 [](const Result<Index>&) {});
  nodes.settle();
  node.write_checkpoints([] {});
  nodes.settle();
  LogBudget& budget = LogBudget::of(node);
  const std::uint64_t all = budget.bytes();
  ASSERT_GT(all, 500 * kGroups);
  budget.set_room(0);
  budget.enforce();
  EXPECT_LT(budget.bytes(), all);
  EXPECT_GT(budget.bytes(), all / 2);
  EXPECT_EQ(budget.overflows(), 0U) << "no member needed these entries";
  for (int turn = 0; turn < 10; ++turn) budget.enforce();
  EXPECT_LE(budget.bytes(), options.group.kept_bytes / 16);
}

}  // namespace
}  // namespace warren::replica::testing
