// Which messages are marked as redelivered after a crash, and after a planned change of leader.
#include "base/prng.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class DeliveryWindowTest : public QueueTest {
 protected:
  void begin(std::optional<int> max_priority = {}) {
    QueueSettings settings;
    settings.max_priority = max_priority;
    make(durable, settings);
  }
  ServedQueue& served() { return *queue_; }
  void move_as_planned() {
    served().close_delivery_window();
    restart();
  }
  void stay_idle() {
    for (int tick = 0; tick < 2; ++tick) served().shrink_if_idle();
  }
  /// Acknowledges the last delivery `count` times, each after `pause`.
  void work(FakeSink& sink, int count, Millis pause) {
    for (run(); count > 0; --count) {
      settle(sink.got.back().holder, {sink.got.back().position});
      advance(pause);
    }
  }
  /// Consumes everything, and returns the messages that are marked.
  Bodies marked() {
    const FakeSink& sink = consume(77, auto_ack());
    run();
    EXPECT_EQ(ready(), 0U);
    Bodies bodies;
    for (const Got& got : sink.got)
      if (got.redelivered) bodies.push_back(got.body);
    return bodies;
  }
};

TEST_F(DeliveryWindowTest, APlannedMoveMarksOnlyDeliveredMessages) {
  begin();
  publish_numbered(0, 500);
  work(consume(1, prefetch(2)), 3, 0);
  move_as_planned();
  EXPECT_EQ(marked(), (Bodies{"0", "4"}));
}

TEST_F(DeliveryWindowTest, ACrashMarksFourTimesThePrefetchOfSlowConsumers) {
  begin();
  consume(1, prefetch(2));
  consume(2, prefetch(3));
  for (int batch = 0; batch < 10; ++batch) publish_numbered(batch * 50, 50);
  run();
  crash();
  EXPECT_EQ(marked().size(), 20U);
}

TEST_F(DeliveryWindowTest, AFastConsumerGetsALargerWindowUpToALimit) {
  begin();
  publish_numbered(0, 1'000);
  work(consume(1, prefetch(1)), 400, 0);
  EXPECT_LT(log_->appends, 25);
  crash();
  EXPECT_LE(marked().size(), 64U);
}

TEST_F(DeliveryWindowTest, ACrashMarksNoMoreThanAConsumerTakesInTwentyMilliseconds) {
  begin();
  publish_numbered(0, 1'000);
  work(consume(1, prefetch(1)), 400, 2);
  crash();
  EXPECT_LE(marked().size(), 10U);
}

TEST_F(DeliveryWindowTest, ACrashMarksNothingAheadOfASlowPollingClient) {
  begin();
  publish_numbered(0, 100);
  for (int n = 0; n < 10; ++n) {
    EXPECT_EQ(get(), std::to_string(n));
    advance(50);
  }
  crash();
  EXPECT_EQ(marked(), Bodies{});
}

TEST_F(DeliveryWindowTest, AFastPollingClientDoesNotNeedARecordForEachMessage) {
  begin();
  publish_numbered(0, 500);
  for (int n = 0; n < 300; ++n) ASSERT_EQ(get(), std::to_string(n));
  EXPECT_LT(log_->appends, 20);
}

TEST_F(DeliveryWindowTest, AQueueWithoutABacklogNeedsNoFurtherRecord) {
  begin(5);
  FakeSink& sink = consume(1, prefetch(1));
  for (std::size_t n = 1; n <= 20; ++n) {
    publish({{"m", true, static_cast<std::uint8_t>(n % 5)}});
    queue_->pump();
    ASSERT_EQ(sink.got.size(), n);
    work(sink, 1, 100);
  }
  EXPECT_EQ(log_->appends, 20);
}

TEST_F(DeliveryWindowTest, AnUrgentMessageDoesNotMarkTheBacklog) {
  begin(5);
  publish_numbered(0, 100);
  publish({{"urgent", true, 5}});
  consume(1, prefetch(1));
  run();
  checkpoint();
  crash();
  EXPECT_EQ(replayed_, 0);
  EXPECT_EQ(marked(), Bodies{"urgent"});
}

TEST_F(DeliveryWindowTest, ADeliveryAfterAnAbandonedMoveWaitsForANewWatermark) {
  begin();
  FakeSink& sink = consume(1, prefetch(1));
  publish_numbered(0, 3);
  run();
  served().close_delivery_window();
  settle(1, sink.positions());
  queue_->pump();
  EXPECT_EQ(sink.got.size(), 1U);
  stay_idle();
  sync();
  queue_->pump();
  EXPECT_EQ(sink.got.size(), 2U) << "a slow disc must not close the window";
}

TEST_F(DeliveryWindowTest, AnIdleQueueClosesTheWindowOfAConsumerThatHasLeft) {
  begin();
  publish_numbered(0, 100);
  consume(1).room = 1;
  run();
  queue_->release(1);
  run();
  stay_idle();
  restart();
  EXPECT_EQ(marked(), Bodies{"0"});
}

TEST_F(DeliveryWindowTest, AMessageThatWasTakenFromTheMiddleStaysMarked) {
  begin();
  publish_numbered(0, 100);
  while (queue_->browser().take(1, 3, [](const Delivery&) {}) != Peeked::shown) run();
  move_as_planned();
  EXPECT_EQ(marked(), (Bodies{"0", "1", "2"}));
}

TEST_F(DeliveryWindowTest, AnAutoDeleteQueueRemembersItsConsumerInTheCheckpoint) {
  def_.auto_delete = true;
  begin();
  publish_numbered(0, 10);
  get();
  restart();
  EXPECT_FALSE(served().remembers_consumer());
  consume(1, prefetch(1));
  run();
  served().close_delivery_window();
  checkpoint();
  crash();
  EXPECT_TRUE(served().remembers_consumer());
}

TEST_F(DeliveryWindowTest, TheRosterOutlastsIdleTimeCheckpointsAndRestarts) {
  begin();
  log_->has_other_copies = true;
  publish_numbered(0, 2);
  consume(1, prefetch(2));
  run();
  stay_idle();
  reports_.missing = {0};
  for (int restarts = 0; restarts < 2; ++restarts) {
    checkpoint();
    crash();
  }
  const FakeSink& other = consume(kHoldersPerSession + 1, prefetch(2));
  advance(options_.consumer_grace_ms - 1);
  EXPECT_TRUE(other.got.empty());
  advance(1);
  EXPECT_EQ(other.got.size(), 2U);
}

/// Runs with even seeds have no crashes, so their marks must be exact.
TEST_F(DeliveryWindowTest, NoMessageIsDeliveredTwiceWithoutTheMark) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    const bool crashes = seed % 2 == 1;
    begin(seed % 3);
    std::set<std::string> seen;
    std::vector<Position> held;
    FakeSink* sink = &consume(1, prefetch(2));
    for (int step = 0, next = 0; step < 400; ++step) {
      const std::uint64_t dice = prng.below(20);
      for (std::uint64_t n = dice; n < 4; ++n)
        publish({{std::to_string(next++), true, static_cast<std::uint8_t>(prng.below(3))}});
      if (dice >= 4 && dice < 11)
        settle(1, std::exchange(held, {}), dice == 4 ? Settle::requeue : Settle::ack);
      if (dice >= 11 && dice < 17) {
        log_->sync(log_->durable + prng.below(log_->last - log_->durable + 1));
        queue_->on_durable(log_->durable);
        answer_reads();
      }
      if (dice == 17) served().close_delivery_window();
      if (dice == 18) checkpoint();
      if (dice == 19) {
        crashes ? crash() : move_as_planned();
        sink = &consume(1, prefetch(1 + prng.below(3)));
      }
      queue_->pump();
      for (const Got& got : std::exchange(sink->got, {})) {
        const bool is_new = seen.insert(got.body).second;
        ASSERT_TRUE(got.redelivered ? crashes || !is_new : is_new) << got.body;
        held.push_back(got.position);
      }
    }
    EXPECT_GT(seen.size(), 10U);
  }
}

TEST(DeliveryMarksTest, ARecordIsReadBackOnlyIfItIsWhole) {
  DeliveryMarks marks{7, {}, true};
  marks.raise(3, 300);
  marks.raise(DeliveryMarks::kPositions, 900);
  const std::string record = codec::encode_marks(marks);
  EXPECT_EQ(record, "\x01\x0c\x07\x01\x02\x03\xac\x02\x80\x02\x84\x07");
  EXPECT_EQ(*codec::decode_marks(record), marks);
  for (std::size_t size = 0; size < record.size(); ++size)
    EXPECT_FALSE(codec::decode_marks(record.substr(0, size)));
}

}  // namespace
}  // namespace warren::broker::test
