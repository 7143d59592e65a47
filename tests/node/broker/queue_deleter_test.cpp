// Auto-deleted queues and conditional deletions. The condition is checked only when the cluster has
// a majority.

#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

/// One node of three, whose peers can be made absent.
class QueueDeleterTest : public BrokerTest {
 protected:
  QueueDeleterTest() : client(connect()) { add_peers(); }
  /// An auto-delete queue that had a consumer.
  void declare_passing(const char* name) {
    client.send(declare_frame(1, name, true, {}, false, false, true));
    sync();
    client.receive();
  }
  void cancel(const char* tag) {
    amqp::BasicCancel method;
    method.consumer_tag = tag;
    method.no_wait = true;
    client.send(1, method);
  }
  bool there(const char* name) const {
    return broker_->catalogue().find_queue("/", name) != nullptr;
  }
  std::string delete_if_empty(const char* name) {
    amqp::QueueDelete method;
    method.queue = name;
    method.if_empty = true;
    return amqp::encode_frame(1, method);
  }

  TestClient& client;
};

TEST_F(QueueDeleterTest, AQueueThatIsUsedAgainStaysWhenTheMajorityReturns) {
  declare_passing("q");
  consume(client, "q", "first");
  sync();
  env_.majority = false;
  cancel("first");
  sync();
  consume(client, "q", "second");
  sync();
  (void)client.receive();
  confirm_select(client);
  publish(client, "q", "confirmed");
  sync();
  env_.majority = true;
  advance(1'500);
  ASSERT_TRUE(there("q"));
  EXPECT_EQ(unacked("q"), 1U);
  cancel("second");
  sync();
  EXPECT_FALSE(there("q")) << "it still ends with its last consumer";
}

TEST_F(QueueDeleterTest, AnUnusedQueueGoesWhenTheMajorityReturns) {
  declare_passing("q");
  consume(client, "q", "only");
  sync();
  env_.majority = false;
  cancel("only");
  sync();
  EXPECT_TRUE(there("q"));
  env_.majority = true;
  advance(1'500);
  EXPECT_FALSE(there("q"));
}

TEST_F(QueueDeleterTest, AnExpiredQueueThatIsUsedAgainStays) {
  FieldTable arguments;
  arguments.set("x-expires", FieldValue(std::int32_t{10'000}));
  declare(client, "q", true, arguments);
  env_.majority = false;
  advance(11'000);
  declare(client, "q", true, arguments);  // use
  env_.majority = true;
  advance(1'500);
  EXPECT_TRUE(there("q"));
  advance(10'000);
  EXPECT_FALSE(there("q"));
}

TEST_F(QueueDeleterTest, AMessageAfterTheDecisionIsReturnedNotLost) {
  declare(client, "q");
  auto& publisher = connect();
  confirm_select(publisher);
  client.send(delete_if_empty("q"));
  env_.sync_metadata();  // there is a majority: the queue is empty, and its deletion on the way
  publisher.send(publish_frame(1, {"", "q", "late", true}));
  turn();
  ASSERT_TRUE(there("q"));
  const auto answers = publisher.receive();
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[0].id(), amqp::BasicReturn::kId);
  sync();
  EXPECT_EQ(client.receive().at(0).id(), amqp::QueueDeleteOk::kId);
  EXPECT_FALSE(there("q"));
}

TEST_F(QueueDeleterTest, AMessageBeforeTheDecisionKeepsTheQueue) {
  declare(client, "q");
  auto& publisher = connect();
  client.send(delete_if_empty("q"));
  turn();
  publish(publisher, "q", "in time");
  sync();
  EXPECT_EQ(closed_with(client.receive()), 406);
  EXPECT_EQ(ready("q"), 1U);
}

TEST_F(QueueDeleterTest, WhatCameInTheSameTurnKeepsTheQueue) {
  declare(client, "q");
  auto& publisher = connect();
  publisher.send(publish_frame(1, {"", "q", "in time"}));
  client.send(delete_if_empty("q"));
  sync();
  EXPECT_EQ(closed_with(client.receive()), 406);
  EXPECT_EQ(ready("q"), 1U);
}

TEST_F(QueueDeleterTest, AMessageThatEndsBehindTheDeletionIsReturnedNotLost) {
  declare(client, "q");
  auto& publisher = connect();
  confirm_select(publisher);
  const std::string frames = publish_frame(1, {"", "q", "late", true});
  publisher.send(frames.substr(0, frames.size() - 3));
  turn();
  client.send(delete_if_empty("q"));
  sync();
  ASSERT_FALSE(there("q"));
  publisher.send(frames.substr(frames.size() - 3));
  sync();
  const auto answers = publisher.receive();
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[0].id(), amqp::BasicReturn::kId);
  EXPECT_EQ(answers[1].id(), amqp::BasicAck::kId);
}

TEST_F(QueueDeleterTest, ADeleteWithoutAMajorityLeavesTheQueueOpen) {
  declare(client, "q");
  auto& publisher = connect();
  env_.majority = false;
  client.send(delete_if_empty("q"));
  sync();
  EXPECT_EQ(closed_with(client.receive()), 541);
  publish(publisher, "q", "m");
  sync();
  EXPECT_EQ(ready("q"), 1U);
  env_.majority = true;
  advance(1'500);
  EXPECT_EQ(ready("q"), 1U) << "a client that was told of the failure does not expect it later";
}

TEST_F(QueueDeleterTest, ADeclareWaitsForTheEndOfItsNamesake) {
  declare(client, "q");
  const auto old = uid("q");
  auto& other = connect();
  client.send(delete_if_empty("q"));
  env_.sync_metadata();
  other.send(declare_frame(1, "q"));
  turn();
  EXPECT_TRUE(other.receive().empty());
  sync();
  EXPECT_EQ(other.receive().at(0).id(), amqp::QueueDeclareOk::kId);
  EXPECT_NE(uid("q"), old);
}

// ---- the queue lives on another node ------------------------------------------------------------

class RemoteQueueDeleterTest : public ClusterTest {
 protected:
  RemoteQueueDeleterTest() { journals_ = true; }  // Such a queue never leaves its home.
  Received remove(TestClient& client, bool if_unused, bool if_empty) {
    amqp::QueueDelete method;
    method.queue = "far";
    method.if_unused = if_unused;
    method.if_empty = if_empty;
    return ask(client, method);
  }
};

TEST_F(RemoteQueueDeleterTest, TheAnswerToItsLastConsumerFollowsItsEnd) {
  for (const std::string& frame : {amqp::encode_frame(1, amqp::BasicCancel{"c", false}),
                                   amqp::encode_frame(1, amqp::ChannelClose{}),
                                   amqp::encode_frame(0, amqp::ConnectionClose{})}) {
    queue_on(2, "far", true, {}, /*auto_delete=*/true);
    auto& client = client_on(1);
    consume(client, "far", "c");
    settle();
    client.receive();
    client.send(frame);
    settle(/*discs=*/false);
    ASSERT_NE(broker(1).catalogue().find_queue("/", "far"), nullptr);
    EXPECT_TRUE(client.receive().empty());
    settle();
    EXPECT_EQ(broker(1).catalogue().find_queue("/", "far"), nullptr);
    EXPECT_EQ(client.receive().size(), 1U);
  }
}

TEST_F(RemoteQueueDeleterTest, ACloseStopsWaitingForAHomeThatHasFallenSilent) {
  queue_on(2, "far", true, {}, /*auto_delete=*/true);
  auto& client = client_on(1);
  consume(client, "far", "c");
  settle();
  client.receive();
  net_.stalled = {1, 2};
  client.send(1, amqp::ChannelClose{});
  settle();
  EXPECT_TRUE(client.receive().empty());
  node(1).env->suspected.insert(2);
  client.session().debts.tick();
  settle();
  EXPECT_EQ(client.receive().at(0).id(), amqp::ChannelCloseOk::kId);
}

TEST_F(RemoteQueueDeleterTest, ItsHomeJudges) {
  queue_on(2, "far");
  auto& client = client_on(1);
  auto& owner = client_on(2);
  consume(owner, "far", "c", true);
  settle();
  EXPECT_EQ(remove(client, true, false).id(), amqp::ChannelClose::kId) << "in use";
  reopen_on(client);
  owner.session().close(CloseReason::by_operator, "bye");
  settle();
  publish(client, "far", "m");
  settle();
  EXPECT_EQ(remove(client, true, true).id(), amqp::ChannelClose::kId) << "not empty";
  reopen_on(client);
  const auto answer = remove(client, true, false);
  ASSERT_EQ(answer.id(), amqp::QueueDeleteOk::kId);
  EXPECT_EQ(answer.frame.as<amqp::QueueDeleteOk>().message_count, 1U);
  EXPECT_EQ(broker(1).catalogue().find_queue("/", "far"), nullptr);
}

TEST_F(RemoteQueueDeleterTest, AMessageOnItsWayToAClosedQueueIsRefused) {
  queue_on(2, "far");
  auto& client = client_on(1);
  auto& publisher = client_on(1);
  confirms_on(publisher);
  amqp::QueueDelete method;
  method.queue = "far";
  method.if_empty = true;
  client.send(1, method);
  turn(node(1));
  while (deliver_one()) turn(node(2));  // judged there; the deletion waits for the disc
  publish(publisher, "far", "late");
  turn(node(1));
  while (deliver_one()) turn(node(2));
  settle();
  EXPECT_EQ(client.receive().at(0).id(), amqp::QueueDeleteOk::kId);
  EXPECT_EQ(publisher.receive().at(0).id(), amqp::BasicNack::kId)
      << "confirmed, and gone with the queue";
}

}  // namespace
}  // namespace warren::broker::test
