// A queue's limits, returns and deletion behave the same under the next leader.

#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/returns/refusal_mark.h"
#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

using Bodies = std::vector<std::string>;

class NextLeaderTest : public GroupTest {
 protected:
  using Arguments = std::vector<std::pair<std::string, FieldValue>>;

  /// Member 2 leads it.
  void begin(const Arguments& arguments, metadata::QueueType type = metadata::QueueType::quorum) {
    FieldTable table;
    for (const auto& [name, value] : arguments) table.set(name, value);
    declare(std::move(table), type);
    elect(2);
    run();
  }
  void begin_auto_delete() {
    auto_delete_ = true;
    begin({}, metadata::QueueType::classic);
  }
  /// The leader's node is lost, and no other leads yet.
  void lose_leader() {
    kill(2);
    give_up(1, 2);
    give_up(3, 2);
    pass(10);
  }
  /// On node 3; it takes all that comes.
  TestClient& waiting_consumer() {
    auto& client = client_on(3);
    consume(client, "q", "tag", true);
    run();
    client.receive();
    return client;
  }
  static void consume_alone(TestClient& client) {
    amqp::BasicConsume alone;
    alone.queue = "q";
    alone.exclusive = true;
    client.send(1, alone);
  }
  void carry(MemberId from, MemberId to) {
    turn(node(from));
    for (const auto& frame : std::exchange(net_.wire(from, to), {}))
      broker(to).pipes().on_frame(from, frame);
  }
  bool exists() { return broker(1).catalogue().find_queue(uid_) != nullptr; }
};

/// The publisher's node leads next, so its publishes come before the consumer of the other node.
TEST_F(NextLeaderTest, ALimitDropsNothingThatAConsumerComesBackFor) {
  begin({{"x-max-length", FieldValue(std::int64_t{1})}});
  auto& consumer = waiting_consumer();
  auto& publisher = client_on(1);
  lose_leader();
  for (const char* body : {"a", "b", "c"}) publish(publisher, "q", body);
  elect(1);
  run();
  EXPECT_EQ(bodies(consumer.receive()), (Bodies{"a", "b", "c"}));
}

TEST_F(NextLeaderTest, AMessageThatMayNotWaitReachesAConsumerThatComesBack) {
  begin({{"x-message-ttl", FieldValue(std::int64_t{0})}}, metadata::QueueType::classic);
  auto& consumer = waiting_consumer();
  auto& publisher = client_on(1);
  lose_leader();
  publish(publisher, "q", "a");
  elect(1);
  run();
  EXPECT_EQ(bodies(consumer.receive()), Bodies{"a"});
}

TEST_F(NextLeaderTest, TheLimitHoldsAgainWhenAConsumerDoesNotComeBack) {
  begin({{"x-max-length", FieldValue(std::int64_t{1})}});
  waiting_consumer();
  auto& publisher = client_on(1);
  lose_leader();
  for (const char* body : {"a", "b", "c"}) publish(publisher, "q", body);
  elect(1);
  carry(1, 3);
  carry(3, 1);  // node 3 has told of its consumer
  kill(3);
  run();
  pass(3'100);
  publisher.send(1, amqp::BasicGet{0, "q", true});
  run();
  EXPECT_EQ(stats().counters.dropped[DeathReason::maxlen], 2U);
}

TEST_F(NextLeaderTest, AnAutoDeleteQueueEndsWhenItsConsumerLeftWhileNobodyLed) {
  begin_auto_delete();
  auto& consumer = client_on(3);
  consume(consumer, "q", "tag");
  run();
  lose_leader();
  consumer.send(1, amqp::BasicCancel{"tag", false});
  elect(1);
  run();
  EXPECT_TRUE(exists()) << "another consumer's node may be late";
  pass(9'900);
  EXPECT_TRUE(exists()) << "its client may connect again";
  pass(200);
  EXPECT_FALSE(exists());
}

TEST_F(NextLeaderTest, AnAutoDeleteQueueStaysWithItsConsumer) {
  begin_auto_delete();
  consume(client_on(3), "q", "tag");
  run();
  elect(1);
  run();
  pass(3'100);
  EXPECT_TRUE(exists());
}

TEST_F(NextLeaderTest, AnAutoDeleteQueueStaysWhileItsConsumersNodeIsLate) {
  begin_auto_delete();
  consume(client_on(3), "q", "stays");
  auto& former = client_on(1);
  consume(former, "q", "goes");
  run();
  former.send(1, amqp::BasicCancel{"goes", false});
  run();
  elect(1);
  for (int n = 0; n < 10; ++n) {  // nothing reaches node 3 meanwhile, and no session ends
    carry(1, 2);
    carry(2, 1);
    commit();
    node(1).env->clock.advance(500);
    broker(1).on_time(node(1).env->clock.steady_ms());
    broker(1).queues().tick_leaderships();
  }
  run();
  EXPECT_TRUE(exists());
}

TEST_F(NextLeaderTest, AnAutoDeleteQueueStaysThatNeverHadAConsumer) {
  begin_auto_delete();
  elect(1);
  run();
  pass(3'100);
  EXPECT_TRUE(exists());
}

TEST_F(NextLeaderTest, AReturnWhileNobodyLeadsIsCounted) {
  begin({{"x-delivery-limit", FieldValue(std::int64_t{0})}});
  auto& client = client_on(3);
  consume(client, "q", "tag");
  publish(client, "q", "a");
  run();
  EXPECT_EQ(bodies(client.receive()), Bodies{"a"});
  lose_leader();
  client.send(1, amqp::BasicReject{1, true});
  settle();
  elect(1);
  run();
  EXPECT_EQ(bodies(client.receive()), Bodies{});
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

TEST_F(NextLeaderTest, ADeadLetterThatIsKeptIsNotDeliveredAgain) {
  begin({{"x-dead-letter-exchange", FieldValue(std::string())},
         {"x-dead-letter-routing-key", FieldValue(std::string("dead"))},
         {"x-dead-letter-strategy", FieldValue(std::string("at-least-once"))},
         {"x-overflow", FieldValue(std::string("reject-publish"))},
         {"x-delivery-limit", FieldValue(std::int64_t{0})}});
  auto& client = client_on(3);
  consume(client, "q", "tag");
  for (const char* body : {"rejected", "returned"}) publish(client, "q", body);
  run();
  client.receive();
  client.send(1, amqp::BasicReject{1, false});
  client.send(1, amqp::BasicReject{2, true});
  run();
  pass(600);  // the client's node forgets what the group has
  elect(1);
  run();
  EXPECT_EQ(bodies(client.receive()), Bodies{});
  EXPECT_EQ(stats().counters.kept[DeathReason::rejected], 1U);
  EXPECT_EQ(stats().counters.kept[DeathReason::delivery_limit], 1U);
  queue_on(1, "dead");
  pass(1'100);
  EXPECT_EQ(ready_on(1, "dead"), 2U);
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

TEST_F(NextLeaderTest, ALeaderInDoubtSendsNoKeptDeadLetter) {
  queue_on(2, "dead");
  begin({{"x-dead-letter-exchange", FieldValue(std::string())},
         {"x-dead-letter-routing-key", FieldValue(std::string("dead"))},
         {"x-dead-letter-strategy", FieldValue(std::string("at-least-once"))},
         {"x-overflow", FieldValue(std::string("reject-publish"))},
         {"x-message-ttl", FieldValue(std::int64_t{1'000})}});
  publish(client_on(3), "q", "a");
  run();
  queue_.in_doubt = true;
  pass(1'100);
  EXPECT_EQ(ready_on(2, "dead"), 0U) << "another leader may have delivered it";
  queue_.in_doubt = false;
  commit();
  run();
  EXPECT_EQ(ready_on(2, "dead"), 1U);
}

TEST_F(NextLeaderTest, ARefusedMessageIsADeadLetterOfOneLeaderAlone) {
  queue_on(2, "dead");
  begin({{"x-dead-letter-exchange", FieldValue(std::string())},
         {"x-dead-letter-routing-key", FieldValue(std::string("dead"))},
         {"x-overflow", FieldValue(std::string("reject-publish-dlx"))},
         {"x-max-length", FieldValue(std::int64_t{1})}},
        metadata::QueueType::classic);
  auto& publisher = client_on(3);
  publish(publisher, "q", "taken");
  run();
  queue_.in_doubt = true;
  publish(publisher, "q", "refused");
  settle();
  EXPECT_EQ(ready_on(2, "dead"), 0U) << "no majority has heard its leader since";
  queue_.in_doubt = false;
  elect(1);
  run();
  EXPECT_EQ(drain(2, "dead"), Bodies{"refused"});
}

TEST_F(NextLeaderTest, TheNextLeaderSendsTheDeadLetterOfARefusedMessageThatHasHadNoRoute) {
  begin({{"x-dead-letter-exchange", FieldValue(std::string())},
         {"x-dead-letter-routing-key", FieldValue(std::string("dead"))},
         {"x-dead-letter-strategy", FieldValue(std::string("at-least-once"))},
         {"x-overflow", FieldValue(std::string("reject-publish-dlx"))},
         {"x-max-length", FieldValue(std::int64_t{1})}},
        metadata::QueueType::classic);
  auto& client = client_on(3);
  for (const char* body : {"first", "refused"}) publish(client, "q", body);
  run();
  elect(1);
  run();
  client.send(1, amqp::QueuePurge{0, "q", false});
  run();
  EXPECT_EQ(stats().ready, 0U);
  publish(client, "q", "second");
  run();
  EXPECT_EQ(stats().ready, 1U) << "the refused message takes no room";
  queue_on(2, "dead");
  pass(2'100);
  EXPECT_EQ(drain(2, "dead"), Bodies{"refused"});
  EXPECT_EQ(stats().unacked, 0U);
}

TEST_F(NextLeaderTest, ABackupCanTellARefusedMessageFromADroppedOne) {
  begin({{"x-dead-letter-exchange", FieldValue(std::string())},
         {"x-dead-letter-routing-key", FieldValue(std::string("missing"))},
         {"x-dead-letter-strategy", FieldValue(std::string("at-least-once"))},
         {"x-overflow", FieldValue(std::string("reject-publish-dlx"))},
         {"x-max-length", FieldValue(std::int64_t{0})}},
        metadata::QueueType::classic);
  publish(client_on(3), "q", "refused");
  run();
  elect(1);
  run();
  ServedContents source(*broker(1).queue("/", "q"), {}, true);
  EXPECT_TRUE(marks_refusal(source.returned().next_from(1).value().returns));
}

/// The newcomer's node leads next, so its calls come before the consumer of the other node.
TEST_F(NextLeaderTest, AnExclusiveNewcomerPutsNoConsumerOut) {
  begin({}, metadata::QueueType::classic);
  auto& consumer = waiting_consumer();
  auto& newcomer = client_on(1);
  lose_leader();
  consume_alone(newcomer);
  elect(1);
  run();
  const auto answers = newcomer.receive();
  ASSERT_EQ(answers.size(), 1U);
  ASSERT_EQ(answers[0].id(), amqp::ChannelClose::kId);
  EXPECT_EQ(answers[0].frame.as<amqp::ChannelClose>().reply_code, 403);
  publish(consumer, "q", "a");
  run();
  EXPECT_EQ(bodies(consumer.receive()), Bodies{"a"});
}

TEST_F(NextLeaderTest, AnExclusiveNewcomerGetsAQueueWithoutConsumers) {
  begin({}, metadata::QueueType::classic);
  auto& newcomer = client_on(3);
  lose_leader();
  consume_alone(newcomer);
  elect(1);
  run();
  EXPECT_EQ(newcomer.receive().at(0).id(), amqp::BasicConsumeOk::kId);
}

TEST_F(NextLeaderTest, DeclareCountsConsumersThatAreToComeBack) {
  begin({});
  waiting_consumer();
  auto& asker = client_on(1);
  lose_leader();
  amqp::QueueDeclare look;
  look.queue = "q";
  look.passive = true;
  asker.send(1, look);
  elect(1);
  run();
  EXPECT_EQ(asker.receive().at(0).frame.as<amqp::QueueDeclareOk>().consumer_count, 1U);
}

TEST_F(NextLeaderTest, ADeleteIfEmptyWaitsForTheNextLeader) {
  begin({}, metadata::QueueType::classic);
  auto& client = client_on(3);
  amqp::QueueDelete if_empty;
  if_empty.queue = "q";
  if_empty.if_empty = true;
  client.send(1, if_empty);
  turn(node(3));  // on its way to the leader
  lose_leader();
  EXPECT_TRUE(client.receive().empty());
  elect(1);
  run();
  EXPECT_EQ(client.receive().at(0).id(), amqp::QueueDeleteOk::kId);
  EXPECT_FALSE(exists());
}

TEST_F(NextLeaderTest, AWithdrawnMessageDoesNotReachTheNextLeader) {
  begin({});
  auto& publisher = client_on(1);
  lose_leader();
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(256);
  RecordHeader header{};
  header.expiration_ms = kNoExpiration;
  append_record(*batch->block, header, "", "q", std::string(2, '\0'));
  batch->count = 1;
  const RecordRef record{0, 0};
  broker(1).queues().endpoint(uid_)->publish(*batch, {&record, 1});
  publish(publisher, "q", "behind it");
  settle();
  ASSERT_FALSE(batch->settled());
  batch->withdrawn = true;
  elect(3);
  run();
  EXPECT_TRUE(batch->settled());
  consume(publisher, "q", "tag");
  run();
  EXPECT_EQ(bodies(publisher.receive()), Bodies{"behind it"});
}

}  // namespace
}  // namespace warren::broker::test
