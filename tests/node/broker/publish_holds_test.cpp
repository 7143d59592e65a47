// Held queues as AMQP 0-9-1 clients, dead letters and delayed messages meet them.
#include "node/broker/publish_holds.h"

#include <algorithm>

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class PublishHoldsTest : public BrokerTest {
 protected:
  static constexpr std::uint64_t kBody = 1 << 20, kBacklog = 12;

  PublishHoldsTest() { prepare(); }
  void prepare() {
    admin_ = &connect();
    declare(*admin_, "full");
    declare(*admin_, "other");
  }
  PublishHolds& holds() { return broker_->alarms().holds(); }
  void pass(Millis time = 500) {
    sync();  // The queues get what has been sent before the time passes.
    advance(time);
    broker_->tick();
    sync();
  }
  TestClient& connect_told(std::initializer_list<std::uint16_t> channels = {1}) {
    FieldTable capabilities, properties;
    capabilities.set("connection.blocked", FieldValue(true));
    properties.set("capabilities", FieldValue(std::move(capabilities)));
    return connect(channels, "guest", properties);
  }
  /// Fills the queue "full", and then leaves the disc one megabyte of room.
  void run_away() {
    for (std::uint64_t i = 0; i < kBacklog; ++i) {
      publish(*admin_, "full", std::string(kBody, 'x'));
      pass(20);
    }
    holds().set_headroom({kBody, 0}, {});
    pass(20);
    EXPECT_EQ(holds().is_held(uid("full")), broker_->options().hold_runaway_queues);
  }
  void make_room() {
    holds().set_headroom({}, {});
    pass(20);
  }
  static FieldTable dead_letters_to(const char* queue, const char* key, FieldValue value) {
    FieldTable arguments;
    arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
    arguments.set("x-dead-letter-routing-key", FieldValue(std::string(queue)));
    arguments.set(key, std::move(value));
    return arguments;
  }
  static std::vector<amqp::MethodId> methods(TestClient& client) {
    std::vector<amqp::MethodId> ids;
    for (const Received& one : client.receive()) ids.push_back(one.id());
    return ids;
  }
  using Methods = std::vector<amqp::MethodId>;

  TestClient* admin_{nullptr};
};

TEST_F(PublishHoldsTest, OnlyThePublisherOfTheRunawayQueueWaitsAndIsToldWhy) {
  TestClient &held = connect_told(), &free = connect_told();
  confirm_select(held);
  confirm_select(free);
  run_away();
  publish(held, "full", "first");
  publish(held, "other", "behind it");
  publish(free, "other", "free");
  pass();
  const auto told = held.receive();
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(
      told[0].frame.as<amqp::ConnectionBlocked>().reason,
      "low on disk: queue 'full' in vhost '/' has grown to 12.0 MiB on node rabbit@localhost");
  EXPECT_STREQ(held.session().state_name(), "blocked");
  EXPECT_EQ(methods(free), Methods{amqp::BasicAck::kId});
  EXPECT_EQ(ready("full"), kBacklog);
  ASSERT_EQ(holds().list().size(), 1U);
  EXPECT_EQ(holds().list()[0].publishers.named.at(0).user, "guest");

  make_room();
  EXPECT_EQ(methods(held).at(0), amqp::ConnectionUnblocked::kId);
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_EQ(ready("other"), 2U);
  EXPECT_FALSE(broker_->alarms().has_holds());
}

TEST_F(PublishHoldsTest, AConsumerOnTheHeldConnectionEmptiesTheQueueAndEndsTheHold) {
  TestClient& client = connect_told({1, 2});
  run_away();
  publish(client, "full", "last");
  qos(client, 1, false, 2);
  consume(client, "full", "c", false, 2);
  std::string last;
  for (std::uint64_t tag = 1; tag <= kBacklog + 1; ++tag) {
    pass(20);
    const auto got = bodies(client.receive());
    ASSERT_EQ(got.size(), 1U);
    last = got[0];
    ack(client, tag, false, 2);
  }
  EXPECT_EQ(last, "last");
}

TEST_F(PublishHoldsTest, AMessageThatHeadersRouteToTheQueueWaitsToo) {
  run_away();
  Pub pub{"", "other", "copy"};
  pub.headers.set("CC", FieldValue(FieldArray{FieldValue(std::string("full"))}));
  admin_->send(publish_frame(1, pub));
  pass();
  EXPECT_EQ(ready("full") + ready("other"), kBacklog);
  make_room();
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_EQ(ready("other"), 1U);
}

TEST_F(PublishHoldsTest, RemovingTheBindingLetsThePublisherGoOnAndOtherChangesTellItNothing) {
  for (const char* queue : {"full", "other"}) bind(*admin_, queue, "amq.fanout", "");
  TestClient& client = connect_told();
  run_away();
  client.send(publish_frame(1, {"amq.fanout", "", "m"}));
  bind(*admin_, "other", "amq.direct", "k");
  pass();
  EXPECT_EQ(methods(client), Methods{amqp::ConnectionBlocked::kId});
  amqp::QueueUnbind unbind;
  unbind.queue = "full";
  unbind.exchange = "amq.fanout";
  call(*admin_, 1, unbind);
  pass();
  EXPECT_EQ(methods(client), Methods{amqp::ConnectionUnblocked::kId});
  EXPECT_EQ(ready("other"), 1U);
}

TEST_F(PublishHoldsTest, APublisherThatDisconnectsIsForgotten) {
  run_away();
  TestClient client(*broker_);
  client.send(1, amqp::ChannelOpen{});
  publish(client, "full", "m");
  EXPECT_EQ(holds().list().at(0).publishers.count, 1U);
  client.disconnect();
  pass();
  EXPECT_EQ(holds().list().at(0).publishers.count, 0U);
}

TEST_F(PublishHoldsTest, TheSettingTurnsItOff) {
  BrokerOptions options;
  options.hold_runaway_queues = false;
  start(options);
  prepare();
  run_away();
  publish(*admin_, "full", "m");
  pass();
  EXPECT_EQ(ready("full"), kBacklog + 1);
}

TEST_F(PublishHoldsTest, DeadLettersWaitInTheirQueueWhoseConsumersGoOn) {
  constexpr std::uint64_t kLetters = 1'500;  // some of them go into the backlog
  for (const bool durable : {true, false})
    declare(*admin_, durable ? "durable" : "transient", durable,
            dead_letters_to("full", "x-message-ttl", FieldValue(std::int64_t{100})));
  run_away();
  for (const char* queue : {"durable", "transient"})
    for (std::uint64_t i = 0; i < kLetters; ++i) publish(*admin_, queue, "dies");
  for (int second = 0; second < 20; ++second) pass(1'000);
  EXPECT_EQ(ready("full"), kBacklog);
  consume(*admin_, "durable", "c", true);
  publish(*admin_, "durable", "lives");
  sync();
  EXPECT_EQ(bodies(admin_->receive()), std::vector<std::string>{"lives"});

  make_room();
  for (int i = 0; i < 10; ++i) pass(1);
  EXPECT_EQ(ready("full"), kBacklog + 2 * kLetters);
  EXPECT_EQ(unacked("durable") + unacked("transient"), 0U);
}

TEST_F(PublishHoldsTest, AnUnusedQueueExpiresOnlyWhenItsDeadLettersHaveLeft) {
  constexpr std::uint64_t kLetters = 1'500;
  run_away();
  FieldTable arguments = dead_letters_to("full", "x-message-ttl", FieldValue(100));
  arguments.set("x-expires", FieldValue(2'000));
  declare(*admin_, "delay", true, arguments);
  const metadata::QueueUid delay = uid("delay");
  for (std::uint64_t i = 0; i < kLetters; ++i) publish(*admin_, "delay", "dies");
  pass(200);  // The messages expire before the queue does.
  for (int step = 0; step < 80; ++step) pass(5'000);
  EXPECT_EQ(ready("full"), kBacklog);
  ASSERT_NE(broker_->catalogue().find_queue(delay), nullptr);
  make_room();
  for (int i = 0; i < 10; ++i) pass(1);
  EXPECT_EQ(ready("full"), kBacklog + kLetters);
  EXPECT_EQ(broker_->catalogue().find_queue(delay), nullptr);
}

TEST_F(PublishHoldsTest, AnAutoDeleteQueueStaysUntilItsDeadLettersHaveLeft) {
  run_away();
  const std::string pairs = dead_letters_to("full", "x-max-length", FieldValue(9)).encode();
  amqp::QueueDeclare passing;
  passing.queue = "passing";
  passing.auto_delete = true;
  passing.arguments.pairs = pairs;
  call(*admin_, 1, passing);
  const metadata::QueueUid source = uid("passing");
  consume(*admin_, "passing", "c", false);
  publish(*admin_, "passing", "dies");
  sync();
  admin_->send(1, amqp::BasicReject{1, false});
  amqp::BasicCancel cancel;
  cancel.consumer_tag = "c";
  admin_->send(1, cancel);
  for (int i = 0; i < 10; ++i) pass();
  ASSERT_NE(broker_->catalogue().find_queue(source), nullptr);
  make_room();
  for (int i = 0; i < 10; ++i) pass(1);
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_EQ(broker_->catalogue().find_queue(source), nullptr);
}

TEST_F(PublishHoldsTest, AnAutoDeleteQueueThatIsDeclaredAgainDuringAHoldStays) {
  run_away();
  const std::string pairs = dead_letters_to("full", "x-max-length", FieldValue(9)).encode();
  amqp::QueueDeclare passing;
  passing.queue = "passing";
  passing.auto_delete = true;
  passing.arguments.pairs = pairs;
  call(*admin_, 1, passing);
  const metadata::QueueUid source = uid("passing");
  consume(*admin_, "passing", "c", false);
  publish(*admin_, "passing", "dies");
  sync();
  admin_->send(1, amqp::BasicReject{1, false});
  amqp::BasicCancel cancel;
  cancel.consumer_tag = "c";
  admin_->send(1, cancel);
  for (int i = 0; i < 10; ++i) pass();
  admin_->receive();
  EXPECT_EQ(call(*admin_, 1, passing).id(), amqp::QueueDeclareOk::kId);
  publish(*admin_, "passing", "for the successor");
  make_room();
  for (int i = 0; i < 10; ++i) pass(1);
  EXPECT_EQ(ready("full"), kBacklog + 1);
  ASSERT_NE(broker_->catalogue().find_queue(source), nullptr);
  EXPECT_EQ(ready("passing"), 1U);
}

TEST_F(PublishHoldsTest, APassiveDeclarationDuringAHoldDoesNotKeepAnAutoDeleteQueue) {
  run_away();
  const std::string pairs = dead_letters_to("full", "x-max-length", FieldValue(9)).encode();
  amqp::QueueDeclare passing;
  passing.queue = "passing";
  passing.auto_delete = true;
  passing.arguments.pairs = pairs;
  call(*admin_, 1, passing);
  const metadata::QueueUid source = uid("passing");
  consume(*admin_, "passing", "c", false);
  publish(*admin_, "passing", "dies");
  sync();
  admin_->send(1, amqp::BasicReject{1, false});
  admin_->send(1, amqp::BasicCancel{"c", false});
  for (int i = 0; i < 10; ++i) pass();
  admin_->receive();
  passing.passive = true;
  EXPECT_EQ(call(*admin_, 1, passing).id(), amqp::QueueDeclareOk::kId);
  make_room();
  for (int i = 0; i < 10; ++i) pass(1);
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_EQ(broker_->catalogue().find_queue(source), nullptr);
}

TEST_F(PublishHoldsTest, EachMessageCountsInAQueueWithoutConsumers) {
  declare(*admin_, "transient", false);
  for (std::uint64_t sent = 1; sent <= 3; ++sent) {
    publish(*admin_, "transient", std::string(kBody, 'x'));
    pass(20);
    EXPECT_EQ(holds().stored_bytes("/") / kBody, sent);
  }
}

TEST_F(PublishHoldsTest, StoredBytesFallWhenTransientMessagesAreAcknowledgedOrFetched) {
  declare(*admin_, "transient", false);
  amqp::BasicGet get;
  get.queue = "transient";
  for (const bool no_ack : {false, true}) {
    publish(*admin_, "transient", "m");
    pass();
    EXPECT_NE(holds().stored_bytes("/"), 0U);
    get.no_ack = no_ack;
    call(*admin_, 1, get);
    pass();
    if (!no_ack) ack(*admin_, 1);
    pass();
    pass();
    EXPECT_EQ(holds().stored_bytes("/"), 0U) << no_ack;
  }
}

TEST_F(PublishHoldsTest, AMessageOfARetryCycleReturnsToTheHeldQueue) {
  apply(metadata::DeleteQueue{"/", "full", uid("full")});
  declare(*admin_, "full", true, dead_letters_to("retry", "x-max-length", FieldValue(100)));
  declare(*admin_, "retry", true, dead_letters_to("full", "x-message-ttl", FieldValue(100)));
  run_away();
  amqp::BasicGet get;
  get.queue = "full";
  call(*admin_, 1, get);
  admin_->send(1, amqp::BasicReject{1, false});
  sync();
  EXPECT_EQ(ready("retry"), 1U);
  pass();
  EXPECT_TRUE(holds().is_held(uid("full")));
  EXPECT_EQ(ready("full"), kBacklog);
}

TEST_F(PublishHoldsTest, AQueueThatCannotKeepItsDeadLettersIsHeldWithTheirTarget) {
  FieldTable arguments = dead_letters_to("full", "x-max-length", FieldValue(0));
  arguments.set("x-overflow", FieldValue(std::string("reject-publish-dlx")));
  declare(*admin_, "refuses", true, arguments);
  run_away();
  for (int i = 0; i < 3; ++i) {
    publish(*admin_, "refuses", "m");
    pass();
  }
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_NE(holds().reason(uid("refuses")).find("sends dead letters to queue 'full'"),
            std::string::npos);
  make_room();
  EXPECT_EQ(ready("full"), kBacklog + 3);
}

TEST_F(PublishHoldsTest, ADelayedMessageWaitsForTheHeldQueueAndReachesOthersOnce) {
  FieldTable arguments;
  arguments.set("x-delayed-type", FieldValue(std::string("fanout")));
  const std::string pairs = arguments.encode();
  amqp::ExchangeDeclare exchange;
  exchange.exchange = "later";
  exchange.type = "x-delayed-message";
  exchange.arguments.pairs = pairs;
  call(*admin_, 1, exchange);
  for (const char* queue : {"full", "other"}) bind(*admin_, queue, "later", "");
  run_away();
  Pub pub{"later", "", "m"};
  pub.headers.set("x-delay", FieldValue(100));
  admin_->send(publish_frame(1, pub));
  for (int second = 0; second < 70; ++second) pass(1'000);
  EXPECT_EQ(ready("full"), kBacklog);
  EXPECT_EQ(ready("other"), 1U);
  make_room();
  pass(4'000);
  EXPECT_EQ(ready("full"), kBacklog + 1);
  EXPECT_EQ(ready("other"), 1U);
}

TEST_F(PublishHoldsTest, AVirtualHostAtItsLimitHoldsPublishersButMovesDeadLetters) {
  declare(*admin_, "waits", true, dead_letters_to("other", "x-message-ttl", FieldValue(2'000)));
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  vhost.def.limits = {{"max-stored-bytes", 10'000}};
  apply(vhost);
  Pub pub{"", "waits", ""};
  pub.headers.set("counts", FieldValue(std::string(10'000, 'h')));
  admin_->send(publish_frame(1, pub));
  sync();
  pass();
  EXPECT_GT(holds().stored_bytes("/"), 10'000U);
  TestClient& client = connect_told();
  publish(client, "full", "m");
  pass(2'000);
  pass();
  EXPECT_EQ(ready("other"), 1U);
  EXPECT_EQ(ready("full"), 0U);
  EXPECT_NE(client.receive().at(0).frame.as<amqp::ConnectionBlocked>().reason.find(
                "max-stored-bytes (10000)"),
            std::string::npos);
  apply(metadata::DeleteQueue{"/", "other", uid("other")});
  pass();
  EXPECT_EQ(ready("full"), 1U);
}

TEST_F(PublishHoldsTest, WithTheScopeOfTheNodeOnlyItsOwnAlarmBlocksAll) {
  BrokerOptions options = broker_->options();
  broker_->alarms().set("rabbit@other", "disk", true);
  EXPECT_TRUE(broker_->alarms().any());
  options.node_alarm_scope = true;
  broker_->change_options(options);
  pass();
  EXPECT_FALSE(broker_->alarms().any());
  broker_->alarms().set(options.node_name, "memory", true);
  EXPECT_EQ(broker_->alarms().reason(), "low on memory");
}

TEST(HoldTest, AMalformedHoldOfAnotherNodeIsIgnored) {
  const Hold hold{HoldCause::memory, 2, 3, 4};
  std::string key = encode_hold(1, hold);
  EXPECT_EQ(decode_hold(key, 4), std::pair(metadata::QueueUid{1}, hold));
  EXPECT_FALSE(decode_hold(key.substr(1), 4));
  key[8] = 9;
  EXPECT_FALSE(decode_hold(key, 4));
}

}  // namespace
}  // namespace warren::broker::test
