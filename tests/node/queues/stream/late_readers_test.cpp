// Readers of old messages get a bounded share of each turn, and catch up with publishers.
#include <algorithm>
#include <deque>

#include "node/queues/logs/log_reads.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

class LateReadersTest : public StreamTest {
 protected:
  static constexpr std::size_t kBodyBytes = 20'000, kHistory = 300;

  ~LateReadersTest() override { queue_.reset(); }

  void publish_chunks(std::size_t count) {
    for (std::size_t n = 0; n < count; ++n) publish({std::string(kBodyBytes, 'x')});
  }
  void add_late_readers(HolderId count) {
    publish_chunks(kHistory);
    run();
    for (HolderId holder = 1; holder <= count; ++holder)
      ASSERT_EQ(queue_->subscribe(spec(holder, "first", 10'000), sinks_.emplace_back()),
                QueueError::none);
  }
  /// Runs one turn of the loop, in which no timer fires. Returns the delivered bytes.
  std::size_t turn() {
    const std::size_t before = deliveries();
    commit();
    for (int round = 0; round < 16; ++round) {
      queue_->pump();
      if (queue_->had_its_turn()) break;
    }
    for (const LogIndex entry : std::exchange(log_.reads, {}))
      queue_->on_read(entry, Block::copy_of(log_.records[entry - 1]), {});
    return (deliveries() - before) * kBodyBytes;
  }
  std::size_t deliveries() const {
    std::size_t sum = 0;
    for (const FakeSink& sink : sinks_) sum += sink.got.size();
    return sum;
  }

  std::deque<FakeSink> sinks_;
};

TEST_F(LateReadersTest, ALightPublisherDoesNotSlowAReader) {
  add_late_readers(1);
  for (int n = 0; n < 50; ++n) {
    publish({"small"});
    turn();
  }
  EXPECT_EQ(deliveries(), kHistory + 50);
}

TEST_F(LateReadersTest, ManyReadersShareOneBoundedTurn) {
  add_late_readers(8);
  std::size_t largest = 0;
  for (int n = 0; n < 400; ++n) largest = std::max(largest, turn());
  EXPECT_LT(largest, 300'000U);
  EXPECT_EQ(deliveries(), 8 * kHistory);
}

TEST_F(LateReadersTest, TheBudgetOfTheTurnBoundsThePumpForCurrentReaders) {
  for (HolderId holder = 1; holder <= 100; ++holder)
    ASSERT_EQ(queue_->subscribe(spec(holder, "next", 10), sinks_.emplace_back()), QueueError::none);
  run();
  publish_chunks(1);
  host_.turn_budget().grant(kSliceOfWork / 20);
  commit();
  queue_->pump();
  EXPECT_EQ(deliveries(), 5U);
  host_.turn_budget().grant(2 * kSliceOfWork);
  queue_->pump();
  EXPECT_EQ(deliveries(), 100U);
}

TEST_F(LateReadersTest, AllReadersGainOnAHeavyPublisher) {
  constexpr std::size_t kTurns = 50, kChunksPerTurn = 10;
  add_late_readers(4);
  for (std::size_t n = 0; n < kTurns; ++n) {
    publish_chunks(kChunksPerTurn);
    turn();
  }
  EXPECT_EQ(deliveries(), 4 * (kHistory + kTurns * kChunksPerTurn));
}

TEST(LateReadersLoadTest, AContestedLoadIsSmallButExceedsTheGrowthOfTheLog) {
  using queue_logs::ReadScheduler;
  EXPECT_LT(ReadScheduler::load_bytes(true, 50, 100), 40'000U);
  EXPECT_GT(ReadScheduler::load_bytes(true, 1, 100), 100'000U);
  EXPECT_GT(ReadScheduler::load_bytes(true, 50, 200'000), 400'000U);
  EXPECT_EQ(ReadScheduler::load_bytes(true, 1, 1 << 30), ReadScheduler::load_bytes(false, 1, 0));
}

}  // namespace
}  // namespace warren::broker::test
