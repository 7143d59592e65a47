// A confirmed message is lost neither on its way to a dead letter queue, nor to an acknowledgement
// that was meant for another message.

#include <string>
#include <utility>
#include <vector>

#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

class NoLossTest : public GroupTest {
 protected:
  /// Member 2 leads "q", whose dead letters go to "dead".
  void begin(FieldTable arguments) {
    arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
    arguments.set("x-dead-letter-routing-key", FieldValue(std::string("dead")));
    declare(std::move(arguments), metadata::QueueType::classic);
    elect(2);
    run();
  }
  static FieldTable with(const char* name, std::int64_t value) {
    FieldTable arguments;
    arguments.set(name, FieldValue(value));
    return arguments;
  }
  void replace_leader() {
    kill(2);
    give_up(1, 2);
    give_up(3, 2);
    elect(3);
    run();
  }
};

TEST_F(NoLossTest, AnExpiredMessageOutlivesALeaderThatDiesWithItsDeadLetter) {
  queue_on(1, "dead");
  begin(with("x-message-ttl", 100));
  publish(client_on(3), "q", "a");
  run();
  part(1, 2);
  pass(200);
  EXPECT_EQ(stats().ready, 0U);
  EXPECT_EQ(ready_on(1, "dead"), 0U);
  replace_leader();
  EXPECT_EQ(drain(1, "dead"), Bodies{"a"});
  EXPECT_EQ(stats().ready + stats().unacked, 0U);
}

TEST_F(NoLossTest, ARejectedMessageOutlivesItsLeaderAndIsNotDeliveredAgain) {
  queue_on(1, "dead");
  begin({});
  auto& client = client_on(3);
  consume(client, "q", "tag");
  publish(client, "q", "a");
  run();
  EXPECT_EQ(bodies(client.receive()), Bodies{"a"});
  part(1, 2);
  client.send(1, amqp::BasicReject{1, false});
  run();
  pass(600);  // the client's node forgets what the group has
  replace_leader();
  EXPECT_EQ(bodies(client.receive()), Bodies{});
  EXPECT_EQ(drain(1, "dead"), Bodies{"a"});
  EXPECT_EQ(stats().ready + stats().unacked, 0U);
}

TEST_F(NoLossTest, ADeadQueueDebtsForADurableTargetThatIsDown) {
  queue_on(1, "dead");
  begin(with("x-max-length", 1));
  kill(1);
  give_up(2, 1);
  auto& client = client_on(3);
  for (const char* body : {"a", "b", "c"}) publish(client, "q", body);
  run();
  pass(1'100);
  EXPECT_EQ(stats().ready, 1U);
  EXPECT_EQ(stats().unacked, 2U);
  restart(1);
  join(1, 2);
  settle();
  pass(2'100);
  EXPECT_EQ(drain(1, "dead"), (Bodies{"a", "b"}));
  EXPECT_EQ(stats().unacked, 0U);
  EXPECT_EQ(stats().counters.died(), 2U);
}

TEST_F(NoLossTest, ADeadLetterThatItsTargetRefusesIsDropped) {
  FieldTable full = with("x-max-length", 1);
  full.set("x-overflow", FieldValue(std::string("reject-publish")));
  queue_on(1, "dead", true, std::move(full));
  begin(with("x-message-ttl", 0));
  auto& client = client_on(3);
  for (const char* body : {"a", "b"}) publish(client, "q", body);
  run();
  EXPECT_EQ(stats().ready + stats().unacked, 0U);
  EXPECT_EQ(drain(1, "dead"), Bodies{"a"});
}

/// A client holds position 1 of a lost copy, and the copy that goes on has never seen it.
TEST_F(NoLossTest, ACopyThatGoesOnAloneGivesNoPositionOfTheLostOneAgain) {
  declare();
  queue_.disputed = 1;
  elect(2);
  run();
  queue_.disputed = ~Position{0};
  elect(3);
  run();
  publish(client_on(3), "q", "confirmed");
  run();
  Position position = 0;
  broker(3).queues().served(uid_)->look(1, [&](const Delivery& d) { position = d.position; });
  EXPECT_GT(position, 1'000'000'000U);
}

TEST_F(NoLossTest, ADisputedDeliveryIsVoidUnderTheSecondLeaderToo) {
  declare();
  elect(2);
  run();
  auto& client = client_on(1);
  consume(client, "q", "tag");
  publish(client, "q", "a");
  run();
  amqp::BasicCancel cancel;
  cancel.consumer_tag = "tag";
  client.send(1, cancel);
  run();
  queue_.disputed = 1;
  elect(3);
  run();
  EXPECT_EQ(stats().ready, 1U);
  queue_.disputed = ~Position{0};
  elect(3);
  run();
  ack(client, 1);
  run();
  EXPECT_EQ(stats().ready, 1U);
}

}  // namespace
}  // namespace warren::broker::test
