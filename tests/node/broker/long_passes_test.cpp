// Many messages die, or are settled, at once.
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class LongPassTest : public BrokerTest {
 protected:
  LongPassTest() : client_(connect()) {}
  Bodies fill(const std::string& queue, std::size_t count, std::size_t padding = 0) {
    Bodies all;
    std::string frames;
    while (all.size() < count) {
      all.push_back(std::to_string(all.size()) + std::string(padding, ' '));
      frames += publish_frame(1, {"", queue, all.back()});
      if (all.size() % 500 != 0 && all.size() != count) continue;
      client_.send(std::exchange(frames, {}));
      sync();
    }
    return all;
  }
  Bodies receive_all() {
    Bodies all;
    for (;;) {
      sync();
      const Bodies some = bodies(client_.receive());
      if (some.empty()) return all;
      all.insert(all.end(), some.begin(), some.end());
    }
  }

  TestClient& client_;
};

class LetterRunsTest : public LongPassTest {
 protected:
  static FieldTable expiring() {
    FieldTable arguments;
    arguments.set("x-message-ttl", FieldValue(std::int32_t{100}));
    arguments.set("x-dead-letter-exchange", FieldValue("amq.fanout"));
    return arguments;
  }
  void add_target(const char* name, const FieldTable& arguments = {}) {
    declare(client_, name, true, arguments);
    bind(client_, name, "amq.fanout", "");
  }
};

TEST_F(LetterRunsTest, DeadLettersShareLogEntriesAndKeepTheirOrder) {
  add_target("dead");
  declare(client_, "q", true, expiring());
  const Bodies sent = fill("q", 2'000);
  advance(100);
  EXPECT_LT(env_.logs.at(uid("dead"))->last, 20U);
  EXPECT_EQ(broker_->queues().sender().under_way(), 0U);
  consume(client_, "dead", "c");
  EXPECT_EQ(receive_all(), sent);
}

TEST_F(LetterRunsTest, OneTurnHasOneBudgetForAllQueues) {
  add_target("dead");
  for (int n = 0; n < 30; ++n) {
    declare(client_, std::to_string(n), true, expiring());
    fill(std::to_string(n), 500);
  }
  env_.clock.advance(100);
  broker_->on_time(env_.clock.steady_ms());
  broker_->end_turn();
  EXPECT_LT(ready("dead"), 4'000U);
  sync();
  EXPECT_EQ(ready("dead"), 15'000U);
}

TEST_F(LetterRunsTest, ALargeBodyIsCopiedOverSeveralTurns) {
  add_target("dead");
  FieldTable source = expiring();
  source.set("x-dead-letter-strategy", FieldValue("at-least-once"));
  declare(client_, "q", true, source);
  std::string body;
  for (int n = 0; body.size() < (12U << 20); ++n)
    body += std::to_string(n) + std::string(1'000, '.');
  const std::vector<std::string> keys{"q"};
  broker_->publish_internal(*broker_->vhost("/"), "", keys, std::string_view("\0\0", 2), body,
                            nullptr);
  sync();
  env_.clock.advance(100);
  broker_->on_time(env_.clock.steady_ms());
  while (broker_->queues().sender().under_way() == 0 && ready("q") + unacked("q") != 0) {
    env_.answer_reads();
    broker_->end_turn();
  }
  EXPECT_EQ(ready("dead"), 0U);
  sync();
  std::string arrived;
  for (int attempt = 0; attempt < 2; ++attempt, sync())
    broker_->queue("/", "dead")->look(0, [&](const Delivery& letter) {
      arrived = letter.message.body();
    });
  EXPECT_TRUE(arrived == body);
}

TEST_F(LetterRunsTest, OnlyTheRefusedPartOfARunIsSentAgain) {
  FieldTable small, source = expiring();
  small.set("x-max-length", FieldValue(std::int32_t{4}));
  small.set("x-overflow", FieldValue("reject-publish"));
  source.set("x-queue-type", FieldValue("quorum"));
  source.set("x-overflow", FieldValue("reject-publish"));
  source.set("x-dead-letter-strategy", FieldValue("at-least-once"));
  add_target("small", small);
  add_target("large");
  declare(client_, "q", true, source);
  const Bodies sent = fill("q", 10);
  advance(100);
  EXPECT_EQ(unacked("q"), 6U);
  consume(client_, "small", "c");
  sync();
  advance(1'000);
  EXPECT_EQ(receive_all(), sent);
  EXPECT_EQ(ready("large"), 10U);
  EXPECT_EQ(unacked("q"), 0U);
}

class WideRunsTest : public LetterRunsTest {
 protected:
  static constexpr int kTargets = 1'100;

  WideRunsTest() {
    for (int n = 1; n <= kTargets; ++n) add_target(std::to_string(n).c_str());
    declare(client_, "q", false, expiring());
  }
  /// Lets the messages expire, and stops when the first target has a dead letter.
  void begin_expiry() {
    env_.clock.advance(100);
    broker_->on_time(env_.clock.steady_ms());
    for (int turn = 0; turn < 10 && ready("1") == 0; ++turn) broker_->end_turn();
    EXPECT_NE(ready("1"), 0U);
    EXPECT_EQ(ready(last_), 0U);
  }

  const std::string last_ = std::to_string(kTargets);
};

TEST_F(WideRunsTest, VeryManyTargetsGetTheLettersInSeveralTurnsAndInOrder) {
  const Bodies sent = fill("q", 3);
  begin_expiry();
  sync();
  for (int n = 1; n <= kTargets; ++n) ASSERT_EQ(ready(std::to_string(n)), 3U);
  consume(client_, last_, "c");
  EXPECT_EQ(receive_all(), sent);
  EXPECT_EQ(broker_->queues().sender().under_way(), 0U);
}

TEST_F(WideRunsTest, ARunOutlastsItsSourceAndOneOfItsTargets) {
  fill("q", 1);
  begin_expiry();
  amqp::QueueDelete source, target;
  source.queue = "q";
  target.queue = "1000";
  client_.send(amqp::encode_frame(1, source) + amqp::encode_frame(1, target));
  sync();
  EXPECT_EQ(ready(last_), 1U);
  EXPECT_EQ(broker_->queues().sender().under_way(), 0U);
}

/// A queue is deleted before it has had the turns for its rejections.
class LastLettersTest : public LongPassTest {
 protected:
  void hold(std::size_t count, std::size_t padding = 0) {
    declare(client_, "dead");
    bind(client_, "dead", "amq.fanout", "");
    source_.queue = "q";
    arguments_.set("x-dead-letter-exchange", FieldValue("amq.fanout"));
    const std::string pairs = arguments_.encode();
    amqp::QueueDeclare method = source_;
    method.arguments.pairs = pairs;
    call(worker_, 1, method);
    sent_ = fill("q", count, padding);
    consume(worker_, "q", "c");
    for (sync(); !worker_.receive().empty();) sync();
    ASSERT_EQ(unacked("q"), count);
  }
  void reject_in_steps(std::size_t step) {
    for (std::size_t tag = step; tag <= sent_.size(); tag += step)
      worker_.send(1, amqp::BasicNack{tag, true, false});
  }
  void delete_source_if_unused() {
    client_.send(1, amqp::QueueDelete{.queue = "q", .if_unused = true});
  }
  void delete_source(bool if_empty = false) {
    amqp::QueueDelete method;
    method.queue = "q";
    method.if_empty = if_empty;
    worker_.send(1, method);
  }
  bool has_source() const { return broker_->catalogue().find_queue("/", "q") != nullptr; }
  /// Lets time pass in which the target stores nothing.
  void stall_target(Millis by) {
    env_.clock.advance(by);
    broker_->on_time(env_.clock.steady_ms());
    turn();
    env_.sync_metadata();
  }
  void keep_letters() { arguments_.set("x-dead-letter-strategy", FieldValue("at-least-once")); }
  void expect_all_letters() {
    env_.sync_metadata();
    for (std::size_t n = 0; n < sent_.size() && has_source(); ++n) sync();
    sync();
    ASSERT_FALSE(broker_->queue("/", "q"));
    ASSERT_EQ(ready("dead"), sent_.size());
    consume(client_, "dead", "d");
    EXPECT_TRUE(receive_all() == sent_);
  }

  TestClient& worker_{connect()};
  amqp::QueueDeclare source_;
  FieldTable arguments_;
  Bodies sent_;
};

TEST_F(LastLettersTest, TheyOutlastTheConnectionOfAnExclusiveQueue) {
  source_.exclusive = true;
  hold(15'000);
  reject_in_steps(15'000);
  worker_.send(0, amqp::ConnectionClose{});
  expect_all_letters();
}

TEST_F(LastLettersTest, ANodeThatStopsDoesNotHoldThemBack) {
  source_.exclusive = true;
  keep_letters();
  hold(3'000);
  broker_->queues().sender().hold_back_all();
  reject_in_steps(3'000);
  worker_.send(0, amqp::ConnectionClose{});
  expect_all_letters();
}

TEST_F(LastLettersTest, AnAutoDeleteQueueThatGainsAConsumerMeanwhileStays) {
  source_.durable = source_.auto_delete = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::ChannelClose{});
  turn();
  consume(client_, "q", "next");
  sync();
  EXPECT_EQ(ready("dead"), 100U);
  EXPECT_TRUE(has_source());
}

TEST_F(LastLettersTest, TheCloseOkOfAChannelFollowsTheEndOfItsAutoDeleteQueue) {
  source_.durable = source_.auto_delete = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::ChannelClose{});
  for (int n = 0; n < 6; ++n) stall_target(500);
  ASSERT_TRUE(has_source());
  EXPECT_TRUE(worker_.receive().empty());
  worker_.send(2, amqp::ChannelOpen{});
  worker_.send(2, amqp::ChannelClose{});
  EXPECT_EQ(worker_.receive().size(), 2U) << "another channel owes nothing";
  expect_all_letters();
  EXPECT_EQ(worker_.receive().at(0).id(), amqp::ChannelCloseOk::kId);
}

TEST_F(LastLettersTest, TheCloseOkOfAConnectionOutlastsItsUsualLimitForThem) {
  keep_letters();
  source_.durable = source_.auto_delete = true;
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::BasicCancel{.consumer_tag = "c", .no_wait = true});
  worker_.send(0, amqp::ConnectionClose{});
  for (int n = 0; n < 14; ++n) {
    stall_target(500);
    worker_.session().tick();
    turn();
  }
  ASSERT_TRUE(has_source());
  EXPECT_TRUE(worker_.receive().empty());
  expect_all_letters();
  EXPECT_EQ(worker_.receive().at(0).id(), amqp::ConnectionCloseOk::kId);
}

TEST_F(LastLettersTest, SeveralRejectionsOutlastAnAutoDeleteQueue) {
  source_.durable = source_.auto_delete = true;
  hold(12'000, 400);  // A queue without consumers moves these bodies out of memory.
  reject_in_steps(3'000);
  worker_.send(1, amqp::ChannelClose{});
  broker_->end_turn();
  expect_all_letters();
}

TEST_F(LastLettersTest, TheyOutlastAnExplicitDeletion) {
  source_.durable = true;
  hold(20'000);
  reject_in_steps(100);
  delete_source();
  expect_all_letters();
}

TEST_F(LastLettersTest, AConditionalDeletionWaitsForBodiesOnDisc) {
  source_.durable = true;
  hold(10'000, 3'000);
  reject_in_steps(10'000);
  delete_source(/*if_empty=*/true);
  expect_all_letters();
}

TEST_F(LastLettersTest, ADeletionWhoseConditionIsMetOnlyAtItsSecondCheckWaitsToo) {
  add_peers();
  source_.durable = true;
  keep_letters();
  hold(3'000);
  delete_source_if_unused();
  turn();  // The queue still has its consumer, and the node asks for a majority.
  reject_in_steps(3'000);
  worker_.send(1, amqp::ChannelClose{});
  turn();
  expect_all_letters();
}

TEST_F(LastLettersTest, AConsumerThatComesDuringTheWaitRefusesAConditionalDeletion) {
  add_peers();
  source_.durable = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::ChannelClose{});
  delete_source_if_unused();
  stall_target(100);
  stall_target(100);
  ASSERT_TRUE(broker_->queue_deleter().debts().is_awaited(uid("q")));
  consume(connect(), "q", "next");
  sync();
  EXPECT_EQ(closed_with(client_.receive()), 406);
  EXPECT_TRUE(has_source());
}

TEST_F(LastLettersTest, ASteadyFlowOfThemDoesNotPostponeAConditionalDeletion) {
  add_peers();
  source_.durable = true;
  keep_letters();
  arguments_.set("x-max-length", FieldValue(std::int32_t{1}));
  hold(1);
  worker_.send(1, amqp::ChannelClose{});
  sync();
  TestClient& publisher = connect();
  delete_source_if_unused();
  int steps = 0;
  for (; steps < 50 && has_source(); ++steps) {
    for (int n = 0; n < 40; ++n) publish(publisher, "q", "pushes another one out");
    turn();
    sync_queue("q");
    sync_queue("dead");
    env_.sync_metadata();
  }
  EXPECT_GT(steps, 2) << "the deletion has not waited";
  EXPECT_FALSE(has_source());
}

TEST_F(LastLettersTest, AStopCanSeeThemWhileAConditionIsBeingChecked) {
  add_peers();
  keep_letters();
  hold(100);
  reject_in_steps(100);
  turn();
  EXPECT_EQ(broker_->queue_deleter().awaited_messages(), 0U);
  delete_source(/*if_empty=*/true);
  turn();
  EXPECT_NE(broker_->queue_deleter().awaited_messages(), 0U);
  expect_all_letters();
  EXPECT_EQ(broker_->queue_deleter().awaited_messages(), 0U);
}

TEST_F(LastLettersTest, AStopCanSeeThemWhileAnUnusedQueueIsBeingChecked) {
  add_peers();
  source_.auto_delete = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::ChannelClose{});
  turn();
  EXPECT_NE(broker_->queue_deleter().awaited_messages(), 0U);
  expect_all_letters();
}

TEST_F(LastLettersTest, AStopCanSeeThoseThatTheirSourceHasRemoved) {
  const TransferSender& letters = broker_->queues().sender();
  hold(10);
  reject_in_steps(10);
  turn();
  EXPECT_EQ(letters.unawaited(), 10U);
  sync();
  EXPECT_EQ(letters.unawaited(), 0U);
}

TEST_F(LastLettersTest, AStopDoesNotCountThoseThatTheirSourceKeepsAsLost) {
  const TransferSender& letters = broker_->queues().sender();
  keep_letters();
  hold(10);
  reject_in_steps(10);
  turn();
  EXPECT_NE(letters.under_way(), 0U);
  EXPECT_EQ(letters.unawaited(), 0U);
}

TEST_F(LastLettersTest, NewerOnesAreAwaitedAfterAWaitInVain) {
  source_.durable = true;
  keep_letters();
  hold(3'000);
  worker_.send(1, amqp::BasicNack{1, false, false});
  turn();
  QueueDebts& waits = broker_->queue_deleter().debts();
  waits.wait(uid("q"), [](bool) {});
  for (int second = 0; second < 11; ++second) stall_target(1'000);
  ASSERT_TRUE(waits.empty());
  EXPECT_FALSE(waits.owes_letters(uid("q")));
  reject_in_steps(3'000);
  turn();
  delete_source();
  turn();
  expect_all_letters();
}

TEST_F(LastLettersTest, AWaitCountsInTheMemoryBudgetUntilItEnds) {
  source_.durable = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  turn();
  const MemoryAccount& account = broker_->memory().account(MemoryUse::connections);
  const std::uint64_t before = account.used();
  broker_->queue_deleter().debts().wait(uid("q"), [](bool) {});
  EXPECT_GT(account.used(), before);
  sync();
  EXPECT_EQ(account.used(), before);
}

TEST_F(LastLettersTest, ADeletionWaitsForAtLeastOnceLettersWhileTheyMove) {
  source_.durable = true;
  keep_letters();
  hold(3'000);
  reject_in_steps(3'000);
  delete_source();
  for (int second = 0; second < 30; ++second) {
    stall_target(1'000);
    for (const char* name : {"q", "dead"}) sync_queue(name);
  }
  EXPECT_TRUE(has_source());
  expect_all_letters();
}

TEST_F(LastLettersTest, ATargetThatNeverAnswersDelaysADeletionByTenSeconds) {
  source_.durable = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  delete_source();
  turn();
  for (int second = 0; second < 9; ++second) stall_target(1'000);
  EXPECT_TRUE(has_source());
  stall_target(1'000);
  EXPECT_FALSE(has_source());
}

TEST_F(LastLettersTest, AStallOfTheNodeDoesNotEndTheWait) {
  source_.durable = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  delete_source();
  turn();
  stall_target(30'000);
  expect_all_letters();
}

TEST_F(LastLettersTest, LettersWithoutARouteDoNotDelayADeletion) {
  source_.durable = true;
  keep_letters();
  hold(100);
  apply(metadata::DeleteQueue{"/", "dead"});
  reject_in_steps(100);
  delete_source();
  sync();
  EXPECT_FALSE(has_source());
}

/// The queue has 5,000 messages that expire after 2 s.
class DueLettersTest : public LastLettersTest {
 protected:
  void fill_source() {
    declare(client_, "dead");
    bind(client_, "dead", "amq.fanout", "");
    arguments_.set("x-dead-letter-exchange", FieldValue("amq.fanout"));
    arguments_.set("x-message-ttl", FieldValue(std::int32_t{2'000}));
    declare(client_, "q", true, arguments_);
    sent_ = fill("q", 5'000);
  }
};

TEST_F(DueLettersTest, AQueueThatExpiresInAStallSendsTheMessagesThatWereDueBeforeIt) {
  arguments_.set("x-expires", FieldValue(std::int32_t{5'000}));
  fill_source();
  stall_target(6'000);
  expect_all_letters();
}

TEST_F(DueLettersTest, ADeletionThatComesBeforeTheTimerSendsTheExpiredMessages) {
  fill_source();
  env_.clock.advance(2'000);
  delete_source();
  expect_all_letters();
}

TEST_F(DueLettersTest, ADeletionDoesNotWaitForMessagesThatExpireLater) {
  fill_source();
  publish(worker_, "q", "is not checked yet");
  delete_source();
  sync();
  EXPECT_FALSE(has_source());
  EXPECT_EQ(ready("dead"), 0U);
}

TEST_F(LastLettersTest, NobodyFindsAnAutoDeleteQueueThatOnlyWaitsForThem) {
  source_.durable = source_.auto_delete = true;
  keep_letters();
  hold(100);
  reject_in_steps(100);
  worker_.send(1, amqp::ChannelClose{});
  turn();
  client_.send(1, amqp::QueueDeclare{.queue = "q", .passive = true});
  bool is_decided = false;
  broker_->queue_deleter().when_gone(uid("q"), [&] { is_decided = true; });
  for (int second = 0; second < 5; ++second) stall_target(1'000);
  EXPECT_FALSE(is_decided);
  EXPECT_TRUE(client_.receive().empty());
  sync();
  advance(1);
  EXPECT_TRUE(is_decided);
  EXPECT_EQ(closed_with(client_.receive()), 404);
}

class LongSettlementTest : public LongPassTest {
 protected:
  static constexpr std::uint64_t kHeld = 20'000;

  LongSettlementTest() {
    declare(client_, "q");
    sent_ = fill("q", kHeld);
    consume(client_, "q", "c");
    EXPECT_EQ(receive_all().size(), kHeld);
  }

  Bodies sent_;
};

TEST_F(LongSettlementTest, LaterRequestsWaitForTheSlices) {
  ack(client_, kHeld - 1, true);
  qos(client_, 0, false);
  broker_->end_turn();
  EXPECT_GT(unacked("q"), kHeld / 2);
  EXPECT_TRUE(client_.receive().empty());
  sync();
  EXPECT_EQ(unacked("q"), 1U);
  EXPECT_EQ(client_.receive().size(), 1U);
}

TEST_F(LongSettlementTest, NoNewMessagePassesTheRequeuedOnes) {
  TestClient& other = connect();
  client_.send(1, amqp::BasicNack{0, true, true});
  publish(other, "q", sent_.emplace_back("new"));
  EXPECT_TRUE(receive_all() == sent_);
}

TEST_F(LongSettlementTest, AConnectionThatEndsMeanwhileLosesNoAcknowledgement) {
  ack(client_, kHeld - 1, true);
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), 1U);
}

TEST_F(LongSettlementTest, LaterAcknowledgementsAndMessagesOutlastADroppedSocket) {
  declare(client_, "results");
  ack(client_, kHeld - 10, true);
  ack(client_, kHeld - 2, true);
  ack(client_, kHeld, false);
  publish(client_, "results", "done");
  EXPECT_GT(unacked("q"), kHeld / 2);
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), 1U);
  EXPECT_EQ(ready("results"), 1U);
}

TEST_F(LongSettlementTest, ALaterAcknowledgementOfAllSparesTheRequeuedMessages) {
  client_.send(1, amqp::BasicNack{kHeld - 10, true, true});
  ack(client_, 0, true);
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), kHeld - 10);
}

TEST_F(LongSettlementTest, AnUnknownTagSettlesNothing) {
  ack(client_, kHeld + 1, true);
  sync();
  EXPECT_EQ(closed_with(client_.receive()), 406);
  EXPECT_EQ(ready("q"), kHeld);
}

}  // namespace
}  // namespace warren::broker::test
