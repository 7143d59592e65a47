// A consumer gives back more messages than one turn may handle.
#include <numeric>

#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class ManyReturnsTest : public QueueTest {
 protected:
  static constexpr std::uint32_t kPerTurn = 100, kHeld = 1'000;
  static constexpr WorkUnits kReturnCost = 1'500;

  ManyReturnsTest() { def_.type = metadata::QueueType::quorum; }
  /// Holder 1 has the first `held` messages, and one more is ready.
  void hold(Kind kind, const QueueSettings& settings = {}, std::uint32_t held = kHeld) {
    make(kind, settings);
    for (std::uint32_t n = 0; n < held; n += 500) publish_numbered(static_cast<int>(n), 500);
    publish({"fresh"});
    consume(1, prefetch(held));
    run();
    ASSERT_EQ(unacked(), held);
    limit_turns(kReturnCost * kPerTurn * held / kHeld);
  }
  static std::vector<Position> up_to(Position last) {
    std::vector<Position> positions(last);
    std::iota(positions.begin(), positions.end(), 1);
    return positions;
  }
  void expect_all_returned_once() {
    const FakeSink& sink = consume(2);
    run();
    ASSERT_EQ(sink.positions(), up_to(kHeld + 1));
    for (const Got& got : sink.got) EXPECT_EQ(got.delivery_count, got.position <= kHeld ? 1U : 0U);
  }
};

TEST_F(ManyReturnsTest, ATurnReturnsItsShareAndNoFreshMessageOvertakes) {
  hold(durable);
  queue_->release(1);
  EXPECT_EQ(unacked(), kHeld - kPerTurn);
  EXPECT_EQ(queue_->depth().ready, kHeld + 1);
  begin_turn();
  queue_->pump();
  EXPECT_EQ(unacked(), kHeld - 2 * kPerTurn);
  EXPECT_TRUE(queue_->had_its_turn());
  expect_all_returned_once();
}

TEST_F(ManyReturnsTest, AReturningNodeReclaimsMessagesThatAreStillOnTheirWayBack) {
  hold(durable);
  queue_->release(1);
  const auto body_bytes = static_cast<std::uint32_t>(std::to_string(kHeld - 1).size());
  const std::vector<Holding> holdings{{1, kHeld, body_bytes}};
  static_cast<ServedQueue&>(*queue_).reclaim(0, holdings);
  const FakeSink& sink = consume(2);
  run();
  EXPECT_EQ(sink.positions().size(), kHeld);
  EXPECT_EQ(std::ranges::count(sink.positions(), kHeld), 0);
}

TEST_F(ManyReturnsTest, OneLargeNackKeepsItsOrder) {
  hold(durable);
  std::vector<Position> order = up_to(kHeld);
  std::ranges::reverse(order);
  queue_->unsubscribe(1);
  begin_turn();
  settle(1, order, Settle::requeue);
  EXPECT_EQ(unacked(), kHeld - kPerTurn);
  const FakeSink& sink = consume(2, prefetch(kHeld));
  run();
  EXPECT_EQ(sink.positions(), order);
}

TEST_F(ManyReturnsTest, OneLargeRejectionBuriesEachMessageOnce) {
  QueueSettings settings;
  settings.dead_letter_exchange = "dlx";
  hold(durable, settings);
  settle(1, up_to(kHeld), Settle::reject);
  EXPECT_LE(host_.dead.size(), kPerTurn);
  run();
  EXPECT_EQ(host_.dead.size(), kHeld);
}

TEST_F(ManyReturnsTest, TheCountsAreDurableWhenTheQueueSaysThatAllIsSettled) {
  hold(durable);
  queue_->release(1);
  bool is_settled = false;
  queue_->ask_settled([&](Asked<bool>) { is_settled = true; });
  for (int turn = 0; turn < 100 && !is_settled; ++turn) {
    queue_->pump();
    sync();
  }
  ASSERT_TRUE(is_settled);
  crash();
  expect_all_returned_once();
}

TEST_F(ManyReturnsTest, TheQuestionIsAnsweredWhenTheQueueIsDeposed) {
  hold(durable);
  queue_->release(1);
  QueueError error = QueueError::none;
  queue_->ask_settled([&](Asked<bool> answer) { error = answer.error; });
  queue_->on_deposed();
  EXPECT_EQ(error, QueueError::home_down);
}

TEST_F(ManyReturnsTest, TheCountsSurviveACheckpointAndARestart) {
  for (const Kind kind : {durable, journal}) {
    hold(kind);
    queue_->release(1);
    run();
    checkpoint();
    restart();
    expect_all_returned_once();
  }
}

TEST_F(ManyReturnsTest, ACheckpointAndACrashInTheMiddleLoseNoMessage) {
  for (const Kind kind : {durable, journal}) {
    hold(kind);
    settle(1, {kHeld});  // A checkpoint lists the live messages of a run that is partly gone.
    queue_->release(1);
    checkpoint();
    sync();
    ASSERT_NE(unacked(), 0U);
    crash();
    EXPECT_EQ(ready(), kHeld);
  }
}

TEST_F(ManyReturnsTest, APurgeTakesTheMessagesThatAreOnTheirWayBack) {
  hold(durable);
  queue_->release(1);
  std::uint64_t purged = 0;
  queue_->purge({}, [&](Asked<std::uint64_t> answer) { purged = answer.value; });
  run();
  EXPECT_EQ(purged, kHeld + 1);
  restart();
  EXPECT_EQ(ready() + unacked(), 0U);
}

TEST_F(ManyReturnsTest, ReturnedMessagesTakeLessThanAByteEach) {
  constexpr std::uint32_t kMany = 50'000;
  QueueSettings delayed;
  delayed.retry = RetryWait{1'000, 1'000};
  for (const QueueSettings& settings : {QueueSettings(), delayed}) {
    hold(durable, settings, kMany);
    queue_->release(1);
    run();
    for (int round = 0; round < 2; ++round, restart()) {
      const QueueStats stats = queue_->stats();
      EXPECT_EQ(stats.ready, kMany + 1);
      EXPECT_LT(stats.memory_bytes - stats.bytes_ram, kMany);
    }
  }
}

}  // namespace
}  // namespace warren::broker::test
