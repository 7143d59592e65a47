// A queue tells the age and the fate of its messages, and whether it is stuck.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class AccountingTest : public QueueTest {
 protected:
  void review() {
    ReviewReads reads{1 << 20};
    static_cast<ServedQueue&>(*queue_).review(reads);
    run();
  }
  /// Lets the time pass, and returns the verdict.
  Stall after(Millis span) {
    run();
    review();
    advance(span);
    review();
    return queue_->stats().progress.stall;
  }
  Millis age() const { return host_.wall_ms() - queue_->stats().progress.oldest_arrived_ms; }
  void return_often(Position p, int times) {
    for (int n = 0; n < times; ++n) {
      after(500);
      settle(1, {p}, Settle::requeue);
    }
  }
};

TEST_F(AccountingTest, TheOldestMessageMayBeUnacknowledgedOrOfALowPriority) {
  settings_.max_priority = 5;
  make(transient, settings_);
  publish({"low"});
  advance(3'000);
  publish({Message{"high", true, 5}});
  advance(1'000);
  EXPECT_EQ(age(), 4'000);
  consume(1);
  run();
  EXPECT_EQ(age(), 4'000);
  settle(1, {1});
  EXPECT_EQ(age(), 1'000);
  settle(1, {2});
  EXPECT_EQ(queue_->stats().progress, QueueProgress());
}

TEST_F(AccountingTest, AfterARestartOneReviewReadsTheAgeAndNoListingReads) {
  for (const Kind kind : {durable, journal}) {
    make(kind);
    publish({"a", "b"});
    advance(5'000);
    checkpoint();
    restart();
    EXPECT_EQ(queue_->stats().account.initial, 2U);
    EXPECT_EQ(queue_->stats().account.since_ms, host_.wall_ms());
    EXPECT_TRUE(log_->reads.empty());
    review();
    EXPECT_EQ(age(), 5'000);
    EXPECT_EQ(queue_->stats().bytes_ram, 0U);
    advance(10'000);
    ReviewReads reads{1};
    static_cast<ServedQueue&>(*queue_).review(reads);
    EXPECT_TRUE(log_->reads.empty());
    EXPECT_EQ(age(), 15'000);
  }
}

TEST_F(AccountingTest, ADeadLetterCountsOnlyWhenItHasLeft) {
  settings_.dead_letter_exchange = "dlx";
  settings_.message_ttl_ms = 10;
  host_.awaits = true;
  make(durable, settings_);
  publish({"a"});
  run();
  advance(20);
  EXPECT_EQ(queue_->stats().account.departed(), 0U);
  EXPECT_EQ(age(), 20);
  queue_->on_dead_letter(1, true);
  EXPECT_EQ(queue_->stats().account.dead_lettered[DeathReason::expired], 1U);
}

TEST_F(AccountingTest, AHungConsumerIsNamedBesideOneThatWorks) {
  make();
  consume(1, prefetch(1));
  consume(2, auto_ack());
  publish({"a", "b"});
  EXPECT_EQ(after(599'000), Stall::none) << "its job may still be running";
  publish({"c"});
  EXPECT_EQ(after(1'000), Stall::hung_consumer);
  EXPECT_EQ(queue_->stats().stall.consumer_tag, "c1");
  settle(1, {1});
  EXPECT_EQ(after(0), Stall::none);
}

TEST_F(AccountingTest, AnOldBacklogThatMovesIsNotStuck) {
  make();
  publish_numbered(0, 10);
  for (int n = 0; n < 3; ++n) {
    EXPECT_EQ(after(40'000), Stall::none);
    get();
  }
  EXPECT_EQ(after(60'000), Stall::no_consumer);
  consume(1, prefetch(3));
  for (Position p = 4; p < 7; ++p) {
    EXPECT_EQ(after(40'000), Stall::none);
    settle(1, {p});
  }
}

TEST_F(AccountingTest, AConsumerThatTakesNothingIsNamedUnlessTheQueueIsPaused) {
  make();
  consume(1, auto_ack()).room = 0;
  publish({"a"});
  EXPECT_EQ(after(60'000), Stall::idle_consumers);
  queue_->set_paused(true);
  EXPECT_EQ(after(60'000), Stall::none);
}

TEST_F(AccountingTest, AMessageThatIsReturnedForEverIsNamedUntilItLeaves) {
  make();
  consume(1);
  publish({"once", "always"});
  return_often(1, 1);
  run();
  settle(1, {1});
  return_often(2, 30);
  EXPECT_EQ(after(0), Stall::returned_message);
  EXPECT_EQ(queue_->stats().stall.position, 2U);
  EXPECT_EQ(queue_->stats().stall.count, 30U);
  publish({"good"});
  settle(1, {2}, Settle::reject);
  EXPECT_EQ(queue_->stats().progress.stall, Stall::none);
}

TEST_F(AccountingTest, ReturnsWithARetryDelayAreNoLoop) {
  settings_.retry = RetryWait{100, 100};
  make(transient, settings_);
  consume(1);
  publish({"a"});
  return_often(1, 30);
  EXPECT_EQ(after(0), Stall::none);
  EXPECT_EQ(age(), 15'000);
}

TEST_F(AccountingTest, AQueueWithATtlIsARetryQueueUnlessConsumersHaveWorkedOnIt) {
  settings_.dead_letter_exchange = "dlx";
  settings_.message_ttl_ms = 1'000'000;
  make(transient, settings_);
  publish({"a"});
  EXPECT_EQ(after(100'000), Stall::none);
  EXPECT_EQ(queue_->stats().progress.parking, Parking::retry);
  consume(1);
  queue_->release(1);
  EXPECT_EQ(after(100'000), Stall::no_consumer);
  after(1'000'000);
  publish({"b"});
  EXPECT_EQ(after(100'000), Stall::none) << "its messages leave by expiry";
  ASSERT_EQ(get(2, false), "b");
  EXPECT_EQ(after(600'000), Stall::hung_consumer);
}

}  // namespace
}  // namespace warren::broker::test
