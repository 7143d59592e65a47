// The policy keys max-delivery-rate and max-unacked, with and without message groups.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class DeliveryGateTest : public QueueTest, public testing::WithParamInterface<bool> {
 protected:
  void begin(DeliveryPace pace, int messages = 100, Kind kind = durable) {
    settings_.pace = pace;
    if (GetParam()) settings_.grouping = Grouping{{}, 1'000};
    make(kind, settings_);
    send(messages);
  }
  void send(int count) {
    for (int n = 0; n < count; ++n)
      publish({Message{std::to_string(n), true, 0, kNoExpiration, std::to_string(n % 50)}});
    run();
  }
  void change(DeliveryPace pace) {
    settings_.pace = pace;
    queue_->apply_settings(settings_);
    react();
  }
  /// Gives the queue a turn only if it has asked for one.
  void react() {
    if (host_.pumps_wanted != 0) run();
  }
  void elapse(Millis span) {
    react();
    for (; span > 0; --span) {
      host_.clock.advance(1);
      if (host_.timer != 0 && host_.timer <= host_.steady_ms()) advance(0);
    }
  }
  /// The consumer acknowledges its deliveries one by one, for as long as it gets more.
  void work_off(const FakeSink& sink) {
    react();
    for (std::size_t done = 0; done < sink.got.size(); ++done) finish(sink, done);
  }
  void finish(const FakeSink& sink, std::size_t index) {
    settle(sink.got.at(index).holder, {sink.got.at(index).position});
    react();
  }
  PaceLimit limit() const { return queue_->stats().progress.limit; }
};

INSTANTIATE_TEST_SUITE_P(Grouped, DeliveryGateTest, testing::Bool());

TEST_P(DeliveryGateTest, AllConsumersShareTheRate) {
  begin({10, 0});
  const FakeSink& manual = consume(1);
  const FakeSink& automatic = consume(2, auto_ack());
  elapse(2'050);
  EXPECT_EQ(manual.got.size() + automatic.got.size(), 21U);
  EXPECT_EQ(limit(), PaceLimit::rate);
}

TEST_P(DeliveryGateTest, ABusyConsumerKeepsOnlyItsShareOfMaxUnacked) {
  begin({0, 4}, 0);
  const FakeSink &busy = consume(1), &quick = consume(2);
  send(50);
  work_off(quick);
  EXPECT_EQ(busy.got.size(), 2U);
  EXPECT_EQ(quick.got.size(), 48U);
}

TEST_P(DeliveryGateTest, ABusyConsumerLeavesTheRateToIdleOnes) {
  begin({10, 0}, 50);
  const FakeSink &busy = consume(1), &quick = consume(2);
  elapse(150);
  for (std::size_t done = 0; done < 20; ++done) {
    finish(quick, done);
    elapse(100);
  }
  EXPECT_EQ(busy.got.size(), 1U);
}

TEST_P(DeliveryGateTest, AConsumerPriorityCountsBeforeTheLoad) {
  begin({0, 4}, 0);
  const FakeSink &spare = consume(1), &preferred = consume(2, {.priority = 1, .prefetch = 3});
  send(10);
  EXPECT_EQ(preferred.got.size(), 3U);
  EXPECT_EQ(spare.got.size(), 1U);
}

TEST_P(DeliveryGateTest, TheRoundRobinReturnsWhenTheLimitEnds) {
  begin({0, 100}, 5);
  const FakeSink& first = consume(1);
  react();
  const FakeSink& second = consume(2);
  change({});
  publish({Message{"", true, 0, kNoExpiration, "a"}, Message{"", true, 0, kNoExpiration, "b"}});
  run();
  EXPECT_EQ(first.got.size(), GetParam() ? 5U : 6U);
  EXPECT_EQ(second.got.size(), GetParam() ? 2U : 1U);
}

TEST_P(DeliveryGateTest, APlaceWaitsBrieflyForCreditThatFollowsTheAcknowledgement) {
  begin({0, 3}, 0);
  const FakeSink& busy = consume(1);
  FakeSink& pulling = consume(2);
  pulling.room = 1;
  send(50);
  for (std::size_t done = 0; done < 20; ++done) {
    finish(pulling, done);
    elapse(90);
    pulling.room = 1;
    queue_->resume(2);
    react();
  }
  EXPECT_EQ(busy.got.size(), 2U);
  finish(pulling, 20);
  elapse(210);
  EXPECT_EQ(busy.got.size(), 3U);
}

TEST_P(DeliveryGateTest, AnIdleConsumerTakesAPlaceThatWaitsForCredit) {
  begin({0, 1}, 5);
  FakeSink& pulling = consume(1);
  pulling.room = 1;
  react();
  const FakeSink& idle = consume(2);
  finish(pulling, 0);
  EXPECT_EQ(idle.got.size(), 1U);
}

TEST_P(DeliveryGateTest, AnAcknowledgementVisitsFewOfManyConsumers) {
  begin({0, 2'000}, 0, transient);
  for (HolderId holder = 1; holder <= 2'000; ++holder) consume(holder);
  std::vector<Message> messages;
  messages.reserve(2'001);
  for (int n = 0; n < 2'001; ++n)
    messages.push_back({"", true, 0, kNoExpiration, std::to_string(n)});
  publish(messages);
  run();
  for (const auto& sink : sinks_) sink->visits = 0;
  finish(*sinks_[1'000], 0);
  EXPECT_EQ(sinks_[1'000]->got.size(), 2U);
  EXPECT_LT(std::ranges::count_if(sinks_, [](const auto& sink) { return sink->visits != 0; }), 5);
}

using PacedWindowTest = DeliveryGateTest;
INSTANTIATE_TEST_SUITE_P(Grouped, PacedWindowTest, testing::Values(true));

TEST_P(PacedWindowTest, TheWindowOfOneKeyLeavesPlacesForLaterKeys) {
  begin({0, 4}, 0);
  const FakeSink &busy = consume(1), &quick = consume(2);
  publish(std::vector<Message>(20, Message{"long"}));
  run();
  send(50);
  work_off(quick);
  EXPECT_EQ(busy.got.size(), 2U);
  EXPECT_EQ(quick.got.size(), 50U);
}

TEST_P(PacedWindowTest, TheWindowOfTheOnlyKeyGetsTheRateThatNobodyElseNeeds) {
  begin({10, 0}, 0);
  const FakeSink& owner = consume(1);
  consume(2);
  publish(std::vector<Message>(100, Message{"long"}));
  elapse(2'050);
  EXPECT_EQ(owner.got.size(), 16U);
}

TEST_P(DeliveryGateTest, IdleTimeSavesUpOneSecond) {
  begin({10, 0});
  advance(3'600'000);
  EXPECT_EQ(limit(), PaceLimit::none);
  consume(1);
  elapse(50);
  EXPECT_EQ(unacked(), 10U);
}

TEST_P(DeliveryGateTest, ALowRateSavesUpOneMessageAndIsNotReportedAsStuck) {
  begin({0.01, 0});
  advance(3'600'000);
  consume(1, auto_ack());
  react();
  EXPECT_EQ(ready(), 99U);
  elapse(99'900);
  EXPECT_EQ(queue_->stats().progress.stall, Stall::none);
  EXPECT_EQ(ready(), 99U);
  elapse(200);
  EXPECT_EQ(ready(), 98U);
}

TEST_P(DeliveryGateTest, GetsAndRedeliveriesUseTheRate) {
  begin({1, 0});
  EXPECT_EQ(get(7, false), "0");
  settle(7, {got_position_}, Settle::requeue);
  EXPECT_EQ(get(), std::nullopt);
  const FakeSink& sink = consume(1);
  elapse(1'900);
  EXPECT_EQ(sink.bodies(), Bodies{"0"});
}

TEST_P(DeliveryGateTest, EverySettlementMakesRoomForAnotherClient) {
  for (const Settle how : {Settle::ack, Settle::requeue, Settle::reject}) {
    begin({0, 3}, 10, transient);
    ASSERT_EQ(get(7, false), "0");
    const FakeSink& sink = consume(1);
    EXPECT_EQ(get(), std::nullopt);
    EXPECT_EQ(sink.got.size(), 2U);
    EXPECT_EQ(limit(), PaceLimit::unacked);
    settle(7, {got_position_}, how);
    react();
    EXPECT_EQ(sink.got.size(), 3U);
    EXPECT_EQ(host_.timer, 0);
  }
}

TEST_P(DeliveryGateTest, AnAutomaticAcknowledgementMakesRoomAtOnce) {
  begin({0, 1});
  consume(1, auto_ack());
  react();
  EXPECT_EQ(ready(), 0U);
}

TEST_P(DeliveryGateTest, TheLimitsChangeWhileConsumersWait) {
  begin({0, 5});
  consume(1);
  react();
  change({0, 2});
  settle(1, {1});
  react();
  EXPECT_EQ(unacked(), 4U);
  change({1e-300, 0});
  elapse(5'000);
  change({10, 0});
  EXPECT_EQ(unacked(), 5U);
  elapse(550);
  EXPECT_EQ(unacked(), 10U);
  change({1e300, 20});
  elapse(10);
  EXPECT_EQ(unacked(), 20U);
  change({});
  EXPECT_EQ(ready(), 0U);
}

TEST_P(DeliveryGateTest, ARestartGivesNoAdditionalDelivery) {
  for (const Kind kind : {durable, journal}) {
    begin({0.5, 0}, 10, kind);
    EXPECT_EQ(get(), "0");
    checkpoint();
    restart();
    const FakeSink& sink = consume(1);
    elapse(1'900);
    EXPECT_EQ(sink.bodies(), Bodies{});
    elapse(200);
    EXPECT_EQ(sink.bodies(), Bodies{"1"});
  }
}

TEST_P(DeliveryGateTest, APauseStopsConsumersAndLeavesTheRateToGets) {
  begin({1, 0});
  queue_->set_paused(true);
  const FakeSink& sink = consume(1);
  elapse(5'000);
  EXPECT_EQ(get(), "0");
  EXPECT_EQ(get(), std::nullopt);
  queue_->set_paused(false);
  elapse(1'100);
  EXPECT_EQ(sink.bodies(), Bodies{"1"});
}

TEST_P(DeliveryGateTest, TheLengthLimitAppliesToMessagesThatWaitAtTheGate) {
  for (const Overflow overflow : {Overflow::drop_head, Overflow::reject_publish}) {
    for (const bool is_paused : {false, true}) {
      settings_.max_length = 5;
      settings_.overflow = overflow;
      begin({is_paused ? 0.0 : 1.0, 0}, 1);
      consume(1);
      queue_->set_paused(is_paused);
      run();
      send(20);
      EXPECT_EQ(ready(), 5U);
    }
  }
}

}  // namespace
}  // namespace warren::broker::test
