// Exchanges of type x-delayed-message, as clients see them.
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

FieldTable type_argument(std::string_view type) {
  FieldTable arguments;
  arguments.set("x-delayed-type", FieldValue(std::string(type)));
  return arguments;
}

class DelayedExchangeTest : public BrokerTest {
 protected:
  DelayedExchangeTest() : client(connect()) {}
  std::uint16_t declare_delayed(std::string_view name, const FieldTable& arguments,
                                bool auto_delete = false) {
    const std::string pairs = arguments.encode();
    amqp::ExchangeDeclare method;
    method.exchange = name;
    method.type = "x-delayed-message";
    method.durable = true;
    method.auto_delete = auto_delete;
    method.arguments.pairs = pairs;
    client.send(1, method);
    sync();
    return closed_with(client.receive());
  }
  void send(std::string exchange, std::string key, std::string body, std::int32_t delay,
            bool mandatory = false) {
    Pub pub{std::move(exchange), std::move(key), std::move(body), mandatory};
    pub.headers.set("x-delay", FieldValue(delay));
    client.send(publish_frame(1, pub));
    sync();
  }
  std::vector<Received> take(std::string_view queue) {
    std::vector<Received> all;
    for (;;) {
      amqp::BasicGet get;
      get.queue = queue;
      get.no_ack = true;
      const Received one = call(client, 1, get);
      if (one.id() != amqp::BasicGetOk::kId) return all;
      all.push_back(one);
    }
  }
  Bodies bodies_in(std::string_view queue) {
    Bodies out;
    for (const Received& one : take(queue)) out.push_back(one.body);
    return out;
  }

  TestClient& client;
};

TEST_F(DelayedExchangeTest, TheInnerTypeMustExist) {
  for (const FieldTable& wrong :
       {FieldTable{}, type_argument("nope"), type_argument("x-delayed-message")}) {
    EXPECT_EQ(declare_delayed("x", wrong), 406);
    reopen(client);
  }
  EXPECT_EQ(declare_delayed("x", type_argument("topic")), 0);
  EXPECT_EQ(declare_delayed("x", type_argument("topic")), 0) << "once more";
  EXPECT_EQ(declare_delayed("x", type_argument("fanout")), 406);
}

TEST_F(DelayedExchangeTest, TheMessagesOfALongScheduleLeaveTogetherAndNeverEarly) {
  ASSERT_EQ(declare_delayed("x", type_argument("fanout")), 0);
  declare(client, "q");
  bind(client, "q", "x", "");
  for (int delay = 400; delay >= 1; --delay) send("x", "", std::to_string(delay), delay);
  int departures = 0, arrived = 0;
  for (int now = 1; now <= 250; ++now) {
    advance(1);
    const Bodies bodies = bodies_in("q");
    departures += bodies.empty() ? 0 : 1;
    for (const std::string& body : bodies) EXPECT_EQ(body, std::to_string(++arrived));
    EXPECT_LE(arrived, now);
    EXPECT_GT(arrived, now - 25);
  }
  EXPECT_EQ(departures, 10);
}

TEST_F(DelayedExchangeTest, AMessageIsRoutedWhenItIsDue) {
  ASSERT_EQ(declare_delayed("x", type_argument("topic")), 0);
  for (const char* queue : {"before", "after"}) declare(client, queue);
  bind(client, "before", "x", "a.*");
  send("x", "a.b", "m", 1'000);
  send("x", "a.b", "at once", 0);
  EXPECT_EQ(bodies_in("before"), Bodies{"at once"});
  amqp::QueueUnbind unbind;
  unbind.queue = "before";
  unbind.exchange = "x";
  unbind.routing_key = "a.*";
  call(client, 1, unbind);
  bind(client, "after", "x", "#");
  advance(999);
  EXPECT_EQ(bodies_in("after"), Bodies{});
  advance(1);
  EXPECT_EQ(bodies_in("after"), Bodies{"m"});
  EXPECT_EQ(bodies_in("before"), Bodies{});
  send("x", "a.b", "again", 10);
  amqp::QueueDelete gone;
  gone.queue = "after";
  call(client, 1, gone);
  advance(10);
  const auto* delay = broker_->catalogue().find_delay("/", "x");
  EXPECT_EQ(broker_->queues().queue(delay->uid)->stats().ready +
                broker_->queues().queue(delay->uid)->stats().unacked,
            0U)
      << "dropped";
}

TEST_F(DelayedExchangeTest, TheHeaderIsNegatedAndASecondExchangeDoesNotDelayAgain) {
  ASSERT_EQ(declare_delayed("x", type_argument("fanout")), 0);
  ASSERT_EQ(declare_delayed("y", type_argument("fanout")), 0);
  declare(client, "q");
  amqp::ExchangeBind to_second;
  to_second.destination = "y";
  to_second.source = "x";
  ASSERT_EQ(call(client, 1, to_second).id(), amqp::ExchangeBindOk::kId);
  bind(client, "q", "y", "");
  send("x", "k", "m", 5'000);
  advance(5'000);
  const auto all = take("q");
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all[0].frame.as<amqp::BasicGetOk>().exchange, "x");
  EXPECT_EQ(all[0].frame.as<amqp::BasicGetOk>().routing_key, "k");
  const auto properties = amqp::decode_properties(all[0].props);
  ASSERT_TRUE(properties && properties->headers);
  EXPECT_EQ(*properties->headers->find("x-delay"), FieldValue(std::int32_t{-5'000}));
  EXPECT_EQ(properties->headers->size(), 1U) << "no x-death: it did not die";
}

TEST_F(DelayedExchangeTest, TheConfirmComesWhenTheMessageIsSafe) {
  ASSERT_EQ(declare_delayed("x", type_argument("fanout")), 0);
  declare(client, "q");
  bind(client, "q", "x", "");
  confirm_select(client);
  Pub pub{"x", "", "m"};
  pub.headers.set("x-delay", FieldValue(std::int32_t{60'000}));
  client.send(publish_frame(1, pub));
  turn();
  EXPECT_TRUE(client.receive().empty()) << "not on disc";
  sync();
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].id(), amqp::BasicAck::kId);
}

TEST_F(DelayedExchangeTest, MandatoryReturnsOnlyWhatGoesNowhereNow) {
  ASSERT_EQ(declare_delayed("x", type_argument("direct")), 0);
  declare(client, "q");
  bind(client, "q", "x", "there");
  send("x", "there", "kept", 10, true);
  EXPECT_TRUE(client.receive().empty());
  send("x", "nowhere", "returned", 10, true);
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].id(), amqp::BasicReturn::kId);
  EXPECT_EQ(answers[0].frame.as<amqp::BasicReturn>().reply_code, 312);
  bind(client, "q", "x", "nowhere");
  advance(10);
  EXPECT_EQ(bodies_in("q"), Bodies{"kept"});
}

// ---- de-duplication -----------------------------------------------------------------------------

TEST_F(DelayedExchangeTest, AnExchangePassesEachKeyOnOnce) {
  FieldTable arguments;
  arguments.set("x-cache-size", FieldValue(std::int32_t{2}));
  arguments.set("x-cache-ttl", FieldValue(std::int32_t{60'000}));
  const std::string pairs = arguments.encode();
  amqp::ExchangeDeclare method;
  method.exchange = "once";
  method.type = "x-message-deduplication";
  EXPECT_EQ(closed_with({call(client, 1, method)}), 406) << "without a size";
  reopen(client);
  method.arguments.pairs = pairs;
  ASSERT_EQ(call(client, 1, method).id(), amqp::ExchangeDeclareOk::kId);
  declare(client, "q");
  bind(client, "q", "once", "whatever");
  const auto send_key = [&](const char* key, const char* body) {
    Pub pub{"once", "", body};
    if (*key != 0) pub.headers.set("x-deduplication-header", FieldValue(std::string(key)));
    client.send(publish_frame(1, pub));
    sync();
    advance(1);
  };
  send_key("a", "1");
  send_key("a", "again");
  send_key("", "no key");
  send_key("", "no key");
  send_key("b", "2");
  EXPECT_EQ(bodies_in("q"), (Bodies{"1", "no key", "no key", "2"}));
  send_key("c", "3");
  send_key("a", "the cache has forgotten");
  send_key("c", "again");
  EXPECT_EQ(bodies_in("q"), (Bodies{"3", "the cache has forgotten"}));
  advance(60'000);
  send_key("c", "after its time");
  EXPECT_EQ(bodies_in("q"), Bodies{"after its time"});
}

TEST_F(DelayedExchangeTest, AQueueHoldsEachKeyOnce) {
  FieldTable arguments;
  arguments.set("x-message-deduplication", FieldValue(true));
  declare(client, "q", true, arguments);
  confirm_select(client);
  const auto send_key = [&](const char* key, const char* body) {
    Pub pub{"", "q", body};
    pub.headers.set("x-deduplication-header", FieldValue(std::string(key)));
    client.send(publish_frame(1, pub));
    sync();
    EXPECT_EQ(client.receive().size(), 1U) << "a duplicate is confirmed too";
  };
  send_key("a", "1");
  send_key("a", "2");
  send_key("b", "3");
  EXPECT_EQ(bodies_in("q"), (Bodies{"1", "3"}));
  send_key("a", "4");
  EXPECT_EQ(bodies_in("q"), Bodies{"4"}) << "the former one has left";
}

TEST_F(DelayedExchangeTest, CopiesOfTheHeadersAreRoutedWhenDue) {
  ASSERT_EQ(declare_delayed("x", type_argument("direct")), 0);
  for (const char* queue : {"key", "cc", "bcc"}) {
    declare(client, queue);
    bind(client, queue, "x", queue);
  }
  Pub pub{"x", "key", "m"};
  pub.headers.set("CC", FieldValue(FieldArray{FieldValue("cc")}));
  pub.headers.set("BCC", FieldValue(FieldArray{FieldValue("bcc")}));
  pub.headers.set("x-delay", FieldValue(std::int32_t{10}));
  client.send(publish_frame(1, pub));
  sync();
  advance(10);
  for (const char* queue : {"key", "cc", "bcc"}) {
    const auto all = take(queue);
    ASSERT_EQ(all.size(), 1U) << queue;
    EXPECT_EQ(amqp::decode_properties(all[0].props)->headers->find("BCC"), nullptr);
  }
}

TEST_F(DelayedExchangeTest, HidesItsQueueFromClients) {
  ASSERT_EQ(declare_delayed("x", type_argument("fanout")), 0);
  const auto* delay = broker_->catalogue().find_delay("/", "x");
  ASSERT_NE(delay, nullptr);
  EXPECT_EQ(broker_->endpoint("/", "x"), nullptr);
  declare(client, "x");  // a queue of that name is another one
  publish(client, "x", "m");
  sync();
  EXPECT_EQ(bodies_in("x"), Bodies{"m"});
  EXPECT_EQ(broker_->queues().queue(delay->uid)->stats().ready, 0U);
}

TEST_F(DelayedExchangeTest, TheMessagesEndWithTheExchange) {
  ASSERT_EQ(declare_delayed("x", type_argument("fanout"), true), 0);
  declare(client, "q");
  bind(client, "q", "x", "");
  send("x", "", "m", 10);
  const auto uid = broker_->catalogue().find_delay("/", "x")->uid;
  amqp::QueueUnbind unbind;  // the last binding: the exchange is auto-delete
  unbind.queue = "q";
  unbind.exchange = "x";
  call(client, 1, unbind);
  EXPECT_EQ(broker_->queues().queue(uid), nullptr);
  EXPECT_EQ(env_.retired, std::vector{uid});
}

TEST_F(DelayedExchangeTest, AnExchangeWithoutAQueueGetsOneAndThenDelays) {
  start({});
  auto& publisher = connect();
  metadata::ExchangeDef old;
  old.vhost = "/";
  old.name = "old";
  old.type = "x-delayed-message";
  old.arguments = type_argument("fanout");
  ASSERT_TRUE(broker_->commit(metadata::DeclareExchange{old}, false));
  declare(publisher, "q");
  bind(publisher, "q", "old", "");
  Pub pub{"old", "", "m"};
  pub.headers.set("x-delay", FieldValue(std::int32_t{1'000}));
  publisher.send(publish_frame(1, pub));
  sync();
  EXPECT_EQ(ready("q"), 1U) << "nothing holds it back yet";
  apply(metadata::PutCluster{{std::string(16, 'c'), "rabbit@a"}});
  broker_->tick();
  sync();
  publisher.send(publish_frame(1, pub));
  sync();
  EXPECT_EQ(ready("q"), 1U);
  advance(1'000);
  EXPECT_EQ(ready("q"), 2U);
}

}  // namespace
}  // namespace warren::broker::test
