// Offsets that reach the leader of their stream after a delay.

#include "node/queues/stream/entry_pack.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

class WaitingOffsetTest : public StreamTest {
 protected:
  void send(std::optional<std::uint64_t> offset, Millis waited_ms) {
    const auto arrived_ms = static_cast<std::uint64_t>(host_.clock.wall_ms() - waited_ms);
    const PublishBatchRef batch(new PublishBatch(nullptr));
    batch->block =
        make_carrier(kOffsetRequest, encode_offset({"reader", offset, arrived_ms}), "", 0);
    batch->count = 1;
    const RecordRef record{0, 0};
    queue_->publish(*batch, {&record, 1});
  }
  std::uint64_t stored() {
    run();
    return machine_.index()->offsets().find("reader").value_or(0);
  }
};

TEST_F(WaitingOffsetTest, ItYieldsToALaterOffsetBeforeItsCommitAndAtTheNextLeader) {
  send(1000, 0);
  send(10, 2'000);
  EXPECT_EQ(stored(), 1000U);
  lead();
  send(2000, 2'000);
  EXPECT_EQ(stored(), 1000U);
}

TEST_F(WaitingOffsetTest, ItYieldsToAnErasureBeforeItsCommitAndAtTheNextLeader) {
  send(1000, 0);
  host_.clock.advance(9'000);
  send(std::nullopt, 0);
  send(1010, 2'000);
  EXPECT_EQ(stored(), 0U);
  lead();
  send(1020, 2'000);
  EXPECT_EQ(stored(), 0U);
  host_.clock.advance(9'000);
  send(5, 2'000);
  EXPECT_EQ(stored(), 5U);
}

TEST_F(WaitingOffsetTest, ACheckpointKeepsTheLeadersTimeOfAnErasure) {
  send(1000, 0);
  const auto now = static_cast<std::uint64_t>(host_.clock.wall_ms());
  send(std::nullopt, 2'000);
  ASSERT_EQ(stored(), 0U);
  StreamIndex restored;
  for (const auto& [key, row] : machine_.index()->changed_rows())
    ASSERT_TRUE(!row || restored.restore(key, *row));
  EXPECT_EQ(restored.offsets().changed_ms("reader"), now);
}

TEST_F(WaitingOffsetTest, ItRewindsIfNothingWasStoredMeanwhile) {
  send(1000, 0);
  host_.clock.advance(9'000);
  send(20, 5'000);
  send(10, 5'000);
  EXPECT_EQ(stored(), 10U);
}

TEST_F(WaitingOffsetTest, NeitherASmallSkewNorAClockThatIsAheadStopsLaterOffsets) {
  send(1000, 0);
  send(10, 100);
  EXPECT_EQ(stored(), 10U);
  send(30, -3'600'000);
  host_.clock.advance(9'000);
  send(20, 5'000);
  EXPECT_EQ(stored(), 20U);
}

TEST_F(WaitingOffsetTest, ACheckpointKeepsTheTimeOfArrival) {
  TrackedNumbers written('o'), restored('o');
  written.set("timed", 7, 1, 12'345);
  written.set("untimed", 8, 2);
  TrackedNumbers::Rows rows;
  written.add_changed_rows(rows);
  for (const auto& [key, row] : rows) ASSERT_TRUE(restored.restore(key, *row));
  EXPECT_EQ(restored.arrived_ms("timed"), 12'345U);
  EXPECT_EQ(rows.back().second->size(), 17U) << "the row of earlier releases";
}

}  // namespace
}  // namespace warren::broker::test
