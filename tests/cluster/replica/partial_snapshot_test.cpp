// A copy that is behind the leader's log keeps the entries that it has, and is sent the others.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/replica/log_survey.h"
#include "cluster/replica/snapshots/snapshot_offer.h"
#include "cluster/replica/takeover.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::replica::testing {
namespace {

/// A queue with one row for each message. The command "-" consumes the oldest message.
class FifoMachine final : public StateMachine {
 public:
  bool followers_wait() const override { return false; }
  void apply(const Command& command) override {
    if (command.body.bytes != "-") {
      messages[command.index] = command.body.bytes.front();
      return;
    }
    consumed_.push_back(messages.begin()->first);
    messages.erase(messages.begin());
  }
  void checkpoint(RowSink& rows) override {
    for (const Index index : std::exchange(consumed_, {})) rows.erase(std::to_string(index));
    for (const Index index : live()) rows.put(std::to_string(index), "");
  }
  std::vector<Index> live() const override {
    std::vector<Index> indexes;
    indexes.reserve(messages.size());
    for (const auto& [index, letter] : messages) indexes.push_back(index);
    return indexes;
  }
  Result<void> restore(const RowSource& rows, Index /*index*/) override {
    messages.clear();
    consumed_.clear();
    return rows.each([&](std::string_view key, std::string_view) -> Result<void> {
      const Index index = std::stoull(std::string(key));
      const auto body = rows.entry(index);
      if (!body) return body.error();
      messages[index] = body->bytes.front();
      return {};
    });
  }

  std::map<Index, char> messages;

 private:
  std::vector<Index> consumed_;
};

/// All three copies begin with 100 messages, and node 3 is the leader.
class PartialSnapshotTest : public ::testing::Test {
 protected:
  static constexpr storage::GroupUid kQueue = 7;
  static constexpr std::uint64_t kMessageBytes = 10'000;

  static ReplicaOptions options() {
    ReplicaOptions options;
    options.group.chunk_bytes = kMessageBytes;
    return options;
  }
  PartialSnapshotTest() : nodes(3, options()) {
    nodes.make_machine = [](storage::GroupUid) { return std::make_unique<FifoMachine>(); };
    const raft::Config all = raft::make_config({NodeId(1), NodeId(2), NodeId(3)});
    for (int n = 1; n <= 3; ++n)
      EXPECT_TRUE(nodes.replica(n).found(kQueue, all, nodes.make_machine(kQueue)));
    nodes.replica(3).nominate(kQueue);
    nodes.run(1'000);
    publish(3, 100, 'a');
    checkpoint();
    nodes.lose = [this](const Nodes::InFlight& flight) { return is_lost(flight); };
  }

  bool is_lost(const Nodes::InFlight& flight) {
    if (is_cut_off) return flight.to == NodeId(3) || flight.from == NodeId(3);
    const auto frame = decode_frame(flight.frame);
    if (!frame || flight.to != NodeId(3)) return false;
    std::uint64_t bytes = 0;
    for (const GroupMessage& m : frame->messages) {
      const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload);
      if (chunk == nullptr) continue;
      if (chunk->number >= pieces_let_through) return true;
      bytes += chunk->body.size();
    }
    snapshot_bytes += bytes;
    return false;
  }
  void propose(int n, int count, const std::string& command) {
    for (int i = 0; i < count; ++i)
      nodes.replica(n).propose(kQueue, nodes.replica(n).core(kQueue)->term(),
                               {raft::Slice::of(command)}, [](const Result<Index>&) {});
    nodes.settle();
  }
  void publish(int n, int count, char letter) {
    propose(n, count, std::string(kMessageBytes, letter));
  }
  void checkpoint() {
    nodes.run(400);
    for (int n = 1; n <= 3; ++n) nodes.replica(n).write_checkpoints([] {});
    nodes.run(200);
  }
  void restart_all() {
    for (int n = 1; n <= 3; ++n) ASSERT_TRUE(nodes.start(n));
  }
  /// The other nodes get 20 messages, and then forget their logs in a restart.
  void go_on_without_node_3(int consumed = 0) {
    is_cut_off = true;
    nodes.run(4'000);
    publish(nodes.leader(kQueue), 20, 'b');
    propose(nodes.leader(kQueue), consumed, "-");
    checkpoint();
    restart_all();
  }
  void reconnect() {
    is_cut_off = false;
    nodes.run(4'000);
  }
  void interrupt_snapshot() {
    go_on_without_node_3();
    pieces_let_through = 12;
    reconnect();
    pieces_let_through = UINT64_MAX;
    ASSERT_NE(record().detached_to, 0U);
  }
  GroupRecord record() {
    const auto row = nodes.at(3).store->get(storage::Keyspace::hard_state, group_key(kQueue));
    return decode_record(*row.value()).value();
  }
  const std::map<Index, char>& messages(int n) {
    return static_cast<FifoMachine*>(nodes.replica(n).machine(kQueue))->messages;
  }
  /// Node 3 has the messages of node 1, in memory and on disc, and was sent `sent` of them.
  void expect_complete(std::uint64_t sent) {
    EXPECT_FALSE(nodes.at(3).fatal);
    EXPECT_EQ(messages(3), messages(1));
    EXPECT_EQ(snapshot_bytes / kMessageBytes, sent);
    EXPECT_EQ(record().detached_to, 0U);
    ASSERT_TRUE(nodes.start(3));
    nodes.run(1'000);
    EXPECT_EQ(messages(3), messages(1));
  }

  Nodes nodes;
  bool is_cut_off{false};
  std::uint64_t pieces_let_through{UINT64_MAX}, snapshot_bytes{0};
};

TEST_F(PartialSnapshotTest, OnlyTheMissingMessagesAreSentAfterARestartOfAllNodes) {
  go_on_without_node_3(30);
  const std::uint64_t written = nodes.at(3).store->stats().bytes_written;
  reconnect();
  EXPECT_EQ(messages(3).size(), 90U);
  EXPECT_LT(nodes.at(3).store->stats().bytes_written - written, 24 * kMessageBytes);
  EXPECT_EQ(nodes.at(3).store->stats().disc_bytes / kMessageBytes, 90U);
  expect_complete(20);
}

TEST_F(PartialSnapshotTest, TheUncommittedEntriesOfADeposedLeaderAreReplaced) {
  const Index common = nodes.replica(3).core(kQueue)->log().last_index();
  is_cut_off = true;
  publish(3, 40, 'x');
  ASSERT_EQ(nodes.replica(3).core(kQueue)->durable_index(), common + 40);
  go_on_without_node_3();
  reconnect();
  EXPECT_EQ(messages(3).size(), 120U);
  expect_complete(20);
}

TEST_F(PartialSnapshotTest, ACrashAfterAnyWriteLeavesTheOldCopyOrTheNewOne) {
  go_on_without_node_3(30);
  const auto before = messages(3);
  is_cut_off = false;
  int crashes = 0;
  for (std::uint64_t writes = 1; messages(3) == before && crashes < 100; ++crashes) {
    const GroupRecord stored = record();
    nodes.at(3).committer->fail_at = nodes.at(3).committer->writes() + writes + 1;
    nodes.run(1'000);
    writes = record() == stored ? writes + 1 : 1;
    ASSERT_TRUE(nodes.start(3));
  }
  EXPECT_GT(crashes, 5);
  EXPECT_EQ(messages(3), messages(1));
  EXPECT_EQ(record().log_uid, kQueue) << "a full snapshot has replaced the log";
}

TEST_F(PartialSnapshotTest, ANewLeaderCompletesTheCopyAfterAnInterruption) {
  interrupt_snapshot();
  EXPECT_TRUE(survey_log(*nodes.at(3).store, record()).value().holes.empty());
  restart_all();
  EXPECT_EQ(messages(3).size(), 100U);
  snapshot_bytes = 0;
  reconnect();
  expect_complete(20);
}

TEST_F(PartialSnapshotTest, PiecesAreNotRepeatedWhileASlowDiscMayStillStoreThem) {
  go_on_without_node_3();
  nodes.at(3).committer->stalled = 380;
  nodes.run(4'000);
  is_cut_off = false;
  pieces_let_through = 12;
  for (int step = 0; step < 200 && snapshot_bytes == 0; ++step) nodes.run(20);
  const std::uint64_t sent = snapshot_bytes;
  ASSERT_GT(sent, kMessageBytes);
  pieces_let_through = UINT64_MAX;
  nodes.run(1'000);
  EXPECT_EQ(snapshot_bytes, sent);
  nodes.run(1'000);
  expect_complete(20);
}

TEST_F(PartialSnapshotTest, DetachedEntriesNeverJoinTheLogOfACopyThatGoesOnAlone) {
  interrupt_snapshot();
  is_cut_off = true;
  ASSERT_TRUE(take_over(*nodes.at(3).store, kQueue, NodeId(3)));
  for (std::size_t count = 100; count < 116; ++count) {
    ASSERT_TRUE(nodes.start(3));
    nodes.run(400);
    ASSERT_EQ(messages(3).size(), count);
    publish(3, 1, 'x');
  }
  EXPECT_EQ(record().detached_to, 0U);
}

TEST_F(PartialSnapshotTest, ACopyThatConsumedMessagesByItselfGetsAFullSnapshot) {
  storage::WriteBatch batch;
  BatchRows(batch, kQueue).erase(std::to_string(messages(3).begin()->first + 50));
  ASSERT_TRUE(nodes.at(3).store->write(batch, storage::Durability::synced));
  ASSERT_TRUE(nodes.start(3));
  go_on_without_node_3();
  reconnect();
  expect_complete(120);
}

TEST_F(PartialSnapshotTest, ACopyWithAnotherEntryOfTheSameTermGetsAFullSnapshot) {
  go_on_without_node_3();
  auto entry = read_entry(*nodes.at(3).store, kQueue, messages(3).rbegin()->first).value();
  entry.body = raft::Slice::of(std::string(kMessageBytes, 'x'));
  storage::WriteBatch batch;
  put_entry(batch, kQueue, entry);
  ASSERT_TRUE(nodes.at(3).store->write(batch, storage::Durability::synced));
  reconnect();
  expect_complete(120);
}

TEST(SnapshotOfferTest, AnOfferListsExactlyTheLiveEntriesAndIsRefusedWhenTruncated) {
  IndexSet chunks;
  for (Index run = 1; run < 40; ++run) chunks.add(50 * run, run);
  const LiveEntries live{nullptr, 3'000, 4'000, std::make_shared<const IndexSet>(chunks)};
  storage::MemoryStore store;
  storage::WriteBatch batch;
  put_entry(batch, 7, {3'500, 4, raft::EntryKind::data, raft::Slice::of("m")});
  ASSERT_TRUE(store.write(batch, storage::Durability::synced));
  const raft::Slice piece = read_offer(store, 7, 0, live, 3'500).value().body;
  const SnapshotOffer offer = decode_offer(piece.bytes).value();
  for (Index index = 1; index < 5'000; ++index)
    ASSERT_EQ(offer.omitted.next(index), index <= 3'500 ? live.next(index) : 0);
  for (std::size_t size = 0; size < piece.size(); ++size)
    EXPECT_FALSE(decode_offer(piece.bytes.substr(0, size)));
  EXPECT_EQ(read_offer(store, 7, 0, live, 2'500).value().unreadable, chunks.last());
}

}  // namespace
}  // namespace warren::replica::testing
