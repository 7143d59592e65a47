#include "node/queues/logs/copy_machine.h"

#include <gtest/gtest.h>

#include <map>
#include <stdexcept>
#include <string>

#include "cluster/replica/records.h"
#include "node/message/message.h"
#include "node/queues/queue/faults/unconfined_rows.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::queue_logs {
namespace {

class StoredRows final : public replica::RowSink, public replica::RowSource {
 public:
  void put(std::string_view key, std::string value) override {
    rows[std::string(key)] = std::move(value);
  }
  void erase(std::string_view key) override { rows.erase(std::string(key)); }
  Result<void> each(const Visit& visit) const override {
    if (has_defect) throw std::out_of_range("a defect of the store");
    for (const auto& [key, value] : rows)
      if (auto visited = visit(key, value); !visited) return visited;
    return {};
  }
  Result<raft::Slice> entry(raft::Index) const override {
    return make_error(Errc::corruption, "no entries");
  }
  std::string first_letters() const {
    std::string out;
    for (const auto& row : rows) out += row.first.front();
    return out;
  }

  std::map<std::string, std::string> rows;
  bool has_defect{false};  ///< a read throws
};

class CopyMachineTest : public testing::Test, public broker::CopyOwner {
 protected:
  void on_leadership(metadata::QueueUid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { ADD_FAILURE() << error.text; }
  void on_overruled(metadata::QueueUid) override {}
  void on_applied(metadata::QueueUid) override {
    if (has_defect_) assertion_failed("!has_defect_", "node/queues/logs/queue_groups.cpp", 1);
  }
  void on_fault(metadata::QueueUid) override { ++faults_; }

  std::unique_ptr<CopyMachine> make() {
    return std::make_unique<CopyMachine>(7, options_, budget_, *this);
  }
  std::unique_ptr<CopyMachine> reopen() {
    auto copy = make();
    const auto restored = copy->restore(stored_, 1);
    EXPECT_TRUE(restored.has_value()) << (restored ? "" : restored.error().text);
    return copy;
  }
  static void append_three_messages(CopyMachine& copy) {
    const std::string record =
        broker::encode_chunk({.first = 1, .count = 3, .segment = true}) + std::string(300, 'm');
    replica::Command command{.index = 2, .term = 1};
    command.body.bytes = record;
    copy.apply(command);
  }

  broker::QueueOptions options_;
  broker::MemoryBudget budget_{1 << 20};
  StoredRows stored_;
  bool has_defect_{false};  ///< applying a record or a checkpoint fails an assertion
  int faults_{0};
};

TEST_F(CopyMachineTest, AnEmptyStreamIsCheckpointedAsAStream) {
  auto copy = make();
  copy->declare(metadata::QueueType::stream);
  copy->checkpoint(stored_);
  EXPECT_EQ(stored_.first_letters(), "s");
  reopen()->checkpoint(stored_);
  EXPECT_EQ(stored_.first_letters(), "s");
}

TEST_F(CopyMachineTest, RankedMessagesWithoutAnOriginAreNotTakenForAStream) {
  const auto block = Block::make(100);
  broker::RecordHeader header{};
  header.flags = broker::kPersistent;
  header.expiration_ms = broker::kNoExpiration;
  broker::append_record(*block, header, "", "jobs", std::string_view("\x10\0\2", 3));
  const std::string record =
      broker::codec::encode_enqueue(1, 1, 0, {}, 0, {}, true) + std::string(block->bytes());
  replica::Command command{.index = 2, .term = 1};
  command.body.bytes = record;
  const auto copy = make();
  copy->apply(command);
  EXPECT_EQ(copy->messages(), 1U);
}

TEST_F(CopyMachineTest, AFaultInARecordStopsTheMachineUntilItIsRestored) {
  const broker::FaultConfinement confinement;
  auto copy = make();
  has_defect_ = true;
  append_three_messages(*copy);
  append_three_messages(*copy);
  copy->checkpoint(stored_);
  ASSERT_TRUE(copy->has_failed());
  EXPECT_TRUE(copy->fault().starts_with("assertion failed: !has_defect_"));
  EXPECT_EQ(faults_, 1);
  EXPECT_EQ(stored_.first_letters(), "");
  has_defect_ = false;
  copy->discard();
  ASSERT_TRUE(copy->restore(replica::NoRows(), 0));
  append_three_messages(*copy);
  EXPECT_FALSE(copy->has_failed());
  EXPECT_EQ(copy->messages(), 3U);
}

TEST_F(CopyMachineTest, AFaultInTheRecoveryLetsTheCopyOpenAndKeepsEveryEntry) {
  const broker::FaultConfinement confinement;
  make()->checkpoint(stored_);
  has_defect_ = true;
  const auto copy = reopen();
  EXPECT_EQ(faults_, 1);
  const auto live = replica::live_entries(*copy, 100);
  ASSERT_NE(live, nullptr);
  EXPECT_EQ(live->floor(100), 0U);
}

TEST_F(CopyMachineTest, AFaultOfTheStoreInTheRecoveryEndsTheProcess) {
  const broker::FaultConfinement confinement;
  stored_.has_defect = true;
  EXPECT_DEATH((void)make()->restore(stored_, 1), "");
}

TEST_F(CopyMachineTest, AFaultOfTheQueueInAStoredRowIsConfined) {
  const broker::FaultConfinement confinement;
  stored_.put("key", "value");
  const auto visit = [](std::string_view, std::string_view) -> Result<void> {
    throw broker::QueueFault("a bad row");
  };
  const broker::UnconfinedRows rows(stored_);
  EXPECT_EQ(broker::confine_faults([&] { (void)rows.each(visit); }), "a bad row");
}

TEST_F(CopyMachineTest, AStreamErasesTheHeadRowFromTheTimeBeforeItsKindWasKnown) {
  make()->checkpoint(stored_);
  ASSERT_EQ(stored_.first_letters(), "h");
  auto copy = reopen();
  append_three_messages(*copy);
  copy->checkpoint(stored_);
  EXPECT_EQ(stored_.first_letters(), "bs");
  EXPECT_EQ(reopen()->messages(), 3U);
}

TEST_F(CopyMachineTest, AStoreWithBothHeadRowsOpensWhole) {
  for (const bool has_messages : {false, true}) {
    stored_.rows.clear();
    make()->checkpoint(stored_);
    auto stream = make();
    stream->declare(metadata::QueueType::stream);
    if (has_messages) append_three_messages(*stream);
    stream->checkpoint(stored_);
    ASSERT_EQ(stored_.first_letters(), has_messages ? "bhs" : "hs");

    auto copy = reopen();
    EXPECT_EQ(copy->messages(), has_messages ? 3U : 0U);
    copy->checkpoint(stored_);
    EXPECT_EQ(stored_.first_letters(), has_messages ? "bs" : "s");
  }
}

TEST_F(CopyMachineTest, ASnapshotOfAnEmptyQueueLeavesAStreamAStream) {
  make()->checkpoint(stored_);
  auto copy = make();
  copy->declare(metadata::QueueType::stream);
  ASSERT_TRUE(copy->restore(stored_, 1).has_value());
  copy->checkpoint(stored_);
  EXPECT_EQ(stored_.first_letters(), "s");
}

}  // namespace
}  // namespace warren::queue_logs
