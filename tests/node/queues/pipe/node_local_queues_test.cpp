// Reply queues are managed by their own node and known to the others, without needing a majority.

#include "node/broker/owners/local_owners.h"
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class NodeLocalQueuesTest : public ClusterTest {
 protected:
  NodeLocalQueuesTest() : ClusterTest(3) {
    everywhere(metadata::PutCluster{{std::string(16, 'c'), "rabbit@n1", {"connection_queues"}}});
  }
  void majority(bool there) {
    for (Node& n : nodes_) n.env->majority = there;
  }
  std::string reply_queue(TestClient& client, bool auto_delete = false) {
    client.send(declare_frame(1, "", false, {}, true, false, auto_delete));
    settle();
    const auto answers = client.receive();
    EXPECT_EQ(answers.size(), 1U);
    if (answers.empty()) return "none";
    return std::string(answers[0].frame.as<amqp::QueueDeclareOk>().queue);
  }
  Received bind_on(TestClient& client, const std::string& queue, const char* exchange) {
    amqp::QueueBind method;
    method.queue = queue;
    method.exchange = exchange;
    method.routing_key = "key";
    return ask(client, method);
  }
  bool known(MemberId id, const std::string& name) {
    return broker(id).catalogue().find_queue("/", name) != nullptr;
  }
  std::size_t entries() const { return history_.size(); }
};

TEST_F(NodeLocalQueuesTest, ARequesterNeedsNoMajority) {
  majority(false);
  const std::size_t before = entries();
  auto& requester = client_on(1);
  auto& server = client_on(2);
  const std::string name = reply_queue(requester);
  EXPECT_TRUE(known(2, name) && known(3, name));
  EXPECT_EQ(bind_on(requester, name, "amq.topic").id(), amqp::QueueBindOk::kId);
  consume(requester, name, "replies", true);
  settle();
  (void)requester.receive();
  publish(server, name, "by name");
  server.send(publish_frame(1, Pub{"amq.topic", "key", "by binding"}));
  settle();
  EXPECT_EQ(bodies(requester.receive()), (std::vector<std::string>{"by name", "by binding"}));
  requester.disconnect();
  settle();
  for (const MemberId id : {1, 2, 3}) EXPECT_FALSE(known(id, name)) << id;
  EXPECT_EQ(entries(), before) << "nothing went into the log";
}

TEST_F(NodeLocalQueuesTest, AnAutoDeleteQueueGoesWithItsConsumer) {
  majority(false);
  auto& client = client_on(1);
  const std::string name = reply_queue(client, true);
  consume(client, name, "tag");
  settle();
  amqp::BasicCancel method;
  method.consumer_tag = "tag";
  client.send(1, method);
  settle();
  for (const MemberId id : {1, 2, 3}) EXPECT_FALSE(known(id, name)) << id;
}

TEST_F(NodeLocalQueuesTest, ReconnectedMemberLearnsOfReplyQueues) {
  part(1, 3);
  give_up(3, 1);
  give_up(1, 3);
  auto& client = client_on(1);
  const std::string name = reply_queue(client);
  ASSERT_EQ(bind_on(client, name, "amq.topic").id(), amqp::QueueBindOk::kId);
  EXPECT_TRUE(known(2, name));
  EXPECT_FALSE(known(3, name));
  join(1, 3);
  settle();
  EXPECT_TRUE(known(3, name));
  client_on(3).send(publish_frame(1, Pub{"amq.topic", "key", "late"}));
  settle();
  EXPECT_EQ(drain(1, name), std::vector<std::string>{"late"});
  kill(1);
  give_up(2, 1);
  give_up(3, 1);
  EXPECT_TRUE(known(2, name) && known(3, name)) << "its node may only be silent";
  pass(
      broker(2).clients().owners().silent_members.wait_before(membership::Reaction::delete_queues));
  for (const MemberId id : {2, 3}) broker(id).tick();
  settle();
  EXPECT_FALSE(known(2, name) || known(3, name));
}

TEST_F(NodeLocalQueuesTest, NobodyWaitsForAMemberThatDoesNotAnswer) {
  part(1, 3);
  auto& client = client_on(1);
  client.send(declare_frame(1, "", false, {}, true, false));
  settle();
  EXPECT_TRUE(client.receive().empty()) << "it may hear of the queue in a moment";
  node(1).env->suspected = {3};
  pass(50);
  EXPECT_EQ(client.receive().size(), 1U);
  const std::string name = reply_queue(client);
  EXPECT_EQ(bind_on(client, name, "amq.topic").id(), amqp::QueueBindOk::kId);
  node(1).env->suspected.clear();
  join(1, 3);
  settle();
  EXPECT_TRUE(known(3, name)) << "it hears of them in the end";
}

TEST_F(NodeLocalQueuesTest, TheWaitForAMemberThatIsNotSuspectedHasALimit) {
  auto& client = client_on(1);
  amqp::ExchangeDeclare passing;
  passing.exchange = "passing";
  passing.type = "fanout";
  passing.auto_delete = true;
  ASSERT_EQ(ask(client, passing).id(), amqp::ExchangeDeclareOk::kId);
  part(1, 3);
  client.send(declare_frame(1, "", false, {}, true, false));
  settle();
  pass(pipe::PendingAnnouncements::kLongestWaitMs);
  EXPECT_EQ(client.receive().size(), 1U);
  const std::string name = reply_queue(client);

  // All members must know the queue before it is logged, so this binding is refused.
  amqp::QueueBind bind;
  bind.queue = name;
  bind.exchange = "passing";
  client.send(1, bind);
  settle();
  pass(pipe::PendingAnnouncements::kLongestStrictWaitMs - 1);
  EXPECT_TRUE(client.receive().empty());
  pass(1);
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_NE(answers[0].id(), amqp::QueueBindOk::kId);
  client.disconnect();
  join(1, 3);
  settle();
  for (const MemberId id : {1, 2, 3}) EXPECT_FALSE(known(id, name)) << id;
}

/// Such an exchange is deleted with its last binding, so the members must agree on its bindings.
TEST_F(NodeLocalQueuesTest, TheExchangeOfASubscriberEndsWithIt) {
  auto& client = client_on(1);
  amqp::ExchangeDeclare passing;
  passing.exchange = "passing";
  passing.type = "fanout";
  passing.auto_delete = true;
  ASSERT_EQ(ask(client, passing).id(), amqp::ExchangeDeclareOk::kId);
  const std::string name = reply_queue(client);
  ASSERT_EQ(bind_on(client, name, "amq.topic").id(), amqp::QueueBindOk::kId);
  publish(client, name, "kept");
  ASSERT_EQ(bind_on(client, name, "passing").id(), amqp::QueueBindOk::kId);
  EXPECT_EQ(ready_on(1, name), 1U) << "it is the same queue";
  client_on(2).send(publish_frame(1, Pub{"passing", "", "to all"}));
  settle();
  EXPECT_EQ(ready_on(1, name), 2U);
  client.disconnect();
  settle();
  for (const MemberId id : {1, 2, 3}) {
    EXPECT_FALSE(known(id, name)) << id;
    EXPECT_EQ(broker(id).catalogue().find_exchange("/", "passing"), nullptr) << id;
  }
}

TEST_F(NodeLocalQueuesTest, MemberCannotChangeAnotherMembersQueue) {
  auto& client = client_on(1);
  const std::string name = reply_queue(client);
  broker(2).pipes().tell_own(encode_command(metadata::DeleteQueue{"/", name, 0}), false,
                             [](bool) {});
  settle();
  EXPECT_TRUE(known(1, name));
}

}  // namespace
}  // namespace warren::broker::test
