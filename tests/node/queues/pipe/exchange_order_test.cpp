// A deduplicating exchange on node 1, whose queue on node 2 refuses messages for a while.
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class ExchangeOrderTest : public ClusterTest {
 protected:
  ExchangeOrderTest() : client_(client_on(1)) {
    everywhere(metadata::PutCluster{
        {std::string(16, 'c'), "rabbit@n1", {"delayed_messages", "message_deduplication"}}});
    journals_ = true;
    metadata::ExchangeDef exchange;
    exchange.vhost = "/";
    exchange.name = "once";
    exchange.type = "x-message-deduplication";
    exchange.arguments.set("x-cache-size", FieldValue(std::int32_t{10'000}));
    everywhere(metadata::DeclareExchange{exchange});
    add_queue(1, "near");
  }
  void add_queue(MemberId home, const char* name, const char* limit = nullptr,
                 std::int32_t value = 0) {
    FieldTable arguments;
    arguments.set("x-overflow", FieldValue("reject-publish"));
    if (limit != nullptr) arguments.set(limit, FieldValue(value));
    queue_on(home, name, true, arguments);
    amqp::QueueBind method;
    method.queue = name;
    method.exchange = "once";
    ASSERT_EQ(ask(client_, method).id(), amqp::QueueBindOk::kId);
  }
  void unbind(const char* name) {
    amqp::QueueUnbind method;
    method.queue = name;
    method.exchange = "once";
    ASSERT_EQ(ask(client_, method).id(), amqp::QueueUnbindOk::kId);
  }
  void delete_queue(const char* name) {
    everywhere(metadata::DeleteQueue{"/", name, broker(1).catalogue().find_queue("/", name)->uid});
  }
  void send(const Bodies& texts) {
    for (const std::string& text : texts) {
      Pub pub{"once", "", text};
      pub.headers.set("x-deduplication-header", FieldValue(text));
      client_.send(publish_frame(1, pub));
      sent_.push_back(text);
    }
    settle();
  }
  void send_for(Millis time) {
    for (; time > 0; time -= 100) {
      send({std::to_string(sent_.size())});
      pass(100);
    }
  }
  Bodies drain_far_for(Millis time) {
    Bodies all;
    for (; time > 0; time -= 100) {
      for (const std::string& text : drain(2, "far")) all.push_back(text);
      pass(100);
    }
    return all;
  }
  void lose_far() {
    part(1, 2);
    give_up(1, 2);
  }
  std::uint64_t kept() {
    return broker(1)
        .queues()
        .queue(broker(1).catalogue().find_delay("/", "once")->uid)
        ->dead_letters();
  }

  TestClient& client_;
  Bodies sent_;
};

TEST_F(ExchangeOrderTest, AQueueThatWasUnavailableGetsItsMessagesInOrderAndHoldsUpNoOther) {
  add_queue(2, "far");
  lose_far();
  send_for(60'000);
  EXPECT_EQ(ready_on(1, "near"), sent_.size());
  EXPECT_GT(kept(), Transfers::kKept);
  join(1, 2);
  send_for(2'000);
  EXPECT_EQ(drain(2, "far"), sent_);
  EXPECT_EQ(drain(1, "near"), sent_);
  EXPECT_EQ(kept(), 0U);
}

TEST_F(ExchangeOrderTest, TheOrderSurvivesARestartOfTheExchange) {
  add_queue(2, "far");
  lose_far();
  send_for(2'000);
  kill(1);
  restart(1);
  join(1, 2);
  EXPECT_EQ(drain_far_for(5'000), sent_);
  EXPECT_EQ(drain(1, "near"), sent_);
}

TEST_F(ExchangeOrderTest, AFullQueueGetsItsMessagesInOrder) {
  add_queue(2, "far", "x-max-length", 3);
  send_for(2'000);
  EXPECT_EQ(drain_far_for(10'000), sent_);
}

TEST_F(ExchangeOrderTest, AMessageThatIsUnderWayDoesNotPassARefusedOne) {
  add_queue(2, "far", "x-max-length-bytes", 10);
  send({"first", "too much", "fits"});
  EXPECT_EQ(drain_far_for(5'000), sent_);
}

TEST_F(ExchangeOrderTest, AMessageThatCanNeverFitHoldsUpNoOther) {
  add_queue(2, "far", "x-max-length-bytes", 10);
  send({"more than ten bytes", "a"});
  send({"b"});
  EXPECT_EQ(drain_far_for(5'000), (Bodies{"a", "b"}));
  EXPECT_EQ(kept(), 1U);
}

TEST_F(ExchangeOrderTest, AQueueThatIsBoundLaterGetsNoEarlierMessage) {
  add_queue(2, "far", "x-max-length", 1);
  send({"a", "b"});
  add_queue(1, "late");
  send({"c"});
  EXPECT_EQ(drain_far_for(5'000), sent_);
  EXPECT_EQ(drain(1, "late"), Bodies{"c"});
}

TEST_F(ExchangeOrderTest, TheEndOfALineSendsNoEarlierMessageToNewQueues) {
  add_queue(2, "far", "x-max-length", 1);
  send({"a", "b"});
  delete_queue("near");
  add_queue(1, "near");
  add_queue(1, "late");
  send({"c"});
  delete_queue("far");
  pass(5'000);
  EXPECT_EQ(kept(), 0U);
  EXPECT_EQ(drain(1, "near"), Bodies{"c"});
  EXPECT_EQ(drain(1, "late"), Bodies{"c"});
}

TEST_F(ExchangeOrderTest, AQueueThatIsUnboundStillGetsTheMessagesThatWaitedForIt) {
  add_queue(2, "far", "x-max-length", 1);
  send({"a", "b", "c"});
  unbind("far");
  add_queue(1, "late");
  send({"d"});
  EXPECT_EQ(drain_far_for(5'000), (Bodies{"a", "b", "c"}));
  EXPECT_EQ(drain(1, "late"), Bodies{"d"});
  EXPECT_EQ(kept(), 0U);
}

TEST_F(ExchangeOrderTest, ADelayedMessageWhoseOnlyQueueIsDeletedIsRoutedAgain) {
  amqp::ExchangeDelete method;
  method.exchange = "once";
  ask(client_, method);
  metadata::ExchangeDef exchange;
  exchange.vhost = "/";
  exchange.name = "once";
  exchange.type = "x-delayed-message";
  exchange.arguments.set("x-delayed-type", FieldValue("fanout"));
  everywhere(metadata::DeclareExchange{exchange});
  next_uid_ = broker(1).catalogue().find_delay("/", "once")->uid + 1;
  add_queue(2, "far", "x-max-length", 0);
  Pub pub{"once", "", "a"};
  pub.headers.set("x-delay", FieldValue(std::int32_t{100}));
  client_.send(publish_frame(1, pub));
  settle();
  pass(500);
  ASSERT_EQ(kept(), 1U);
  add_queue(1, "late");
  delete_queue("far");
  pass(5'000);
  EXPECT_EQ(drain(1, "late"), Bodies{"a"});
}

TEST_F(ExchangeOrderTest, AKeptDeadLetterIsNotRepeatedToAQueueThatIsDeclaredAgain) {
  add_queue(2, "far", "x-max-length", 1);
  FieldTable arguments;
  arguments.set("x-message-ttl", FieldValue(std::int32_t{10}));
  arguments.set("x-dead-letter-exchange", FieldValue("once"));
  arguments.set("x-dead-letter-strategy", FieldValue("at-least-once"));
  queue_on(1, "source", true, arguments);
  // Without a key, the dead letters pass the exchange's queue by.
  for (const char* text : {"a", "b"}) client_.send(publish_frame(1, Pub{"", "source", text}));
  settle();
  pass(500);
  ASSERT_EQ(kept(), 0U);
  EXPECT_EQ(drain(1, "near"), (Bodies{"a", "b"}));
  delete_queue("near");
  add_queue(1, "near");
  EXPECT_EQ(drain_far_for(5'000), (Bodies{"a", "b"}));
  EXPECT_EQ(drain(1, "near"), Bodies{});
}

TEST_F(ExchangeOrderTest, TheLineEndsWithItsQueue) {
  add_queue(2, "far", "x-max-length", 1);
  send({"a", "b", "c"});
  EXPECT_EQ(kept(), 2U);
  everywhere(metadata::DeleteQueue{"/", "far", next_uid_ - 1});
  pass(1'000);
  EXPECT_EQ(kept(), 0U);
  EXPECT_EQ(drain(1, "near"), sent_);
}

class StoredRouteOrderTest : public ExchangeOrderTest {
 protected:
  StoredRouteOrderTest() {
    everywhere(
        metadata::PutCluster{{std::string(16, 'c'),
                              "rabbit@n1",
                              {"delayed_messages", "message_deduplication", "stored_keys"}}});
    add_queue(2, "far", "x-max-length", 1);
    send({"a", "b", "c"});
  }
  void restart_exchange() {
    pass(500);
    kill(1);
    // The fixture gives the next process a new clock, by which the messages would not be due yet.
    node(1).env->clock.advance(node(2).env->clock.steady_ms() - node(1).env->clock.steady_ms());
    restart(1);
    join(1, 2);
  }
};

TEST_F(StoredRouteOrderTest, ARestartSendsNoKeptMessageToNewQueues) {
  delete_queue("near");
  add_queue(1, "near");
  add_queue(1, "late");
  restart_exchange();
  EXPECT_EQ(drain_far_for(5'000), sent_);
  EXPECT_EQ(drain(1, "near"), Bodies{});
  EXPECT_EQ(drain(1, "late"), Bodies{});
  EXPECT_EQ(kept(), 0U);
}

TEST_F(StoredRouteOrderTest, AMessageWhoseQueueHasNotAnsweredKeepsItsRouteToo) {
  ASSERT_EQ(drain_far_for(5'000), sent_);
  part(1, 2);
  send({"d"});
  add_queue(1, "late");
  restart_exchange();
  EXPECT_EQ(drain_far_for(5'000), Bodies{"d"});
  EXPECT_EQ(drain(1, "near"), sent_);
  EXPECT_EQ(drain(1, "late"), Bodies{});
}

TEST_F(StoredRouteOrderTest, AnUnboundQueueGetsItsMessagesAfterTwoRestarts) {
  unbind("far");
  restart_exchange();
  restart_exchange();
  EXPECT_EQ(drain_far_for(10'000), sent_);
  EXPECT_EQ(kept(), 0U);
}

TEST_F(StoredRouteOrderTest, AQueueThatIsDeclaredAgainInheritsTheLineAcrossARestart) {
  delete_queue("far");
  add_queue(2, "far", "x-max-length", 1);
  restart_exchange();
  EXPECT_EQ(drain_far_for(5'000), (Bodies{"b", "c"}));
}

TEST_F(ExchangeOrderTest, TheIndexCountsInTheMemoryBudget) {
  const MemoryAccount& account = broker(1).memory().account(MemoryUse::delayed_messages);
  send_for(10'000);
  EXPECT_GT(account.used(), sent_.size() * 100);
  amqp::ExchangeDelete method;
  method.exchange = "once";
  ask(client_, method);
  EXPECT_EQ(account.used(), 0U);
}

}  // namespace
}  // namespace warren::broker::test
