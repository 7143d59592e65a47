// Publishers on node 1, and queues that end with node 2 or with one of its clients.

#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class AbsentHomeTest : public ClusterTest {
 protected:
  using Confirms = std::vector<std::int64_t>;  ///< a nack is negative
  using Messages = std::vector<std::string>;

  class Env final : public ClusterEnv {
   public:
    using ClusterEnv::ClusterEnv;
    bool lacks_majority() const override { return !majority; }
  };

  AbsentHomeTest()
      : ClusterTest(3,
                    [](MemberId, Env::Group group, Env::Disc disc) {
                      return std::make_unique<Env>(std::move(group), std::move(disc));
                    }),
        publisher_(client_on(1, cancel_notify())),
        owner_(client_on(2)) {
    everywhere(metadata::PutCluster{
        {std::string(16, 'c'), "rabbit@n1", {"connection_queues", "local_owners", "mqtt"}}});
    journals_ = true;
    queue_on(2, "durable");
    queue_on(2, "transient", false);
    queue_on(2, "auto-delete", false, {}, true);
    exclusive("exclusive");
    reply_queue_ = exclusive("");
    confirms_on(publisher_);
  }

  std::string exclusive(std::string_view name) {
    owner_.send(declare_frame(1, name, false, {}, true));
    settle();
    return std::string(owner_.receive().at(0).frame.as<amqp::QueueDeclareOk>().queue);
  }
  /// The body is the message's number, unless it is given.
  void send(const std::string& key, const char* exchange = "", const std::string& body = {}) {
    ledger_.sent(++sent_);
    publisher_.send(publish_frame(1, {exchange, key, body.empty() ? std::to_string(sent_) : body}));
    turn(node(1));
  }
  void send_to_each() {
    for (const std::string& queue :
         Messages{"durable", "transient", "auto-delete", "exclusive", reply_queue_})
      send(queue);
  }
  Confirms confirms() {
    settle();
    Confirms all = ledger_.take(publisher_.receive());
    std::ranges::sort(all, {}, [](std::int64_t number) { return std::abs(number); });
    return all;
  }
  void fan_out_to(const Messages& queues) {
    for (const std::string& queue : queues) {
      amqp::QueueBind method;
      method.queue = queue;
      method.exchange = "amq.fanout";
      ASSERT_EQ(ask(owner_, method).id(), amqp::QueueBindOk::kId);
    }
  }
  bool exists_on(MemberId id, const std::string& queue) {
    return broker(id).catalogue().find_queue("/", queue) != nullptr;
  }
  void add_members() {
    for (const MemberId id : {1, 2, 3}) {
      metadata::PutMember member;
      member.def.id = id;
      member.def.node_id = std::string(16, static_cast<char>('a' + id));
      member.def.name = "rabbit@n" + std::to_string(id);
      everywhere(member);
    }
  }
  void pass_with_tick(Millis by) {
    pass(by);
    for (const MemberId id : {1, 2, 3}) broker(id).tick();
    settle();
  }
  void lose_node_2() {
    part(1, 2);
    give_up(1, 2);
  }
  void regain_node_2() {
    join(1, 2);
    settle();
  }
  /// Publishes as many bytes as the backlog may hold, and expects that all are confirmed.
  void overflow(const std::string& queue) {
    const std::string body(pipe::PipeOptions().absent_bytes / 4, 'b');
    for (int i = 0; i < 4; ++i) {
      send(queue, "", body);
      EXPECT_EQ(confirms(), Confirms{static_cast<std::int64_t>(sent_)});
    }
  }

  TestClient& publisher_;
  TestClient& owner_;
  std::string reply_queue_;
  ConfirmLedger ledger_;
  std::uint64_t sent_{0};
};

TEST_F(AbsentHomeTest, OnlyADurableQueueOfADeadNodeRefusesPublishes) {
  kill(2);
  send_to_each();
  EXPECT_EQ(confirms(), Confirms{});
  broker(1).pipes().on_node_down(2, true);
  EXPECT_EQ(confirms(), (Confirms{-1, 2, 3, 4, 5}));
  send_to_each();
  EXPECT_EQ(confirms(), (Confirms{-6, 7, 8, 9, 10}));
}

TEST_F(AbsentHomeTest, OnlyADurableQueueOfARestartedNodeRefusesPublishes) {
  kill(2);
  send_to_each();
  restart(2);
  join(1, 2);
  EXPECT_EQ(confirms(), (Confirms{-1, 2, 3, 4, 5}));
}

TEST_F(AbsentHomeTest, TheDeletionOfADeadNodesQueuesConfirmsTheirPublishes) {
  kill(2);
  send("transient");
  send("exclusive");
  everywhere(metadata::DropTransient{2});
  EXPECT_EQ(confirms(), (Confirms{1, 2}));
}

TEST_F(AbsentHomeTest, TheSubscribersOfASilentNodeGetTheirConfirmedMessagesWhenItReturns) {
  send("exclusive");
  while (deliver_one()) continue;  // Node 2 takes the first message, and its answer is lost.
  part(1, 2);
  send_to_each();
  give_up(1, 2);
  EXPECT_EQ(confirms(), (Confirms{1, -2, -3, 4, 5, 6}));
  send_to_each();
  EXPECT_EQ(confirms(), (Confirms{-7, -8, 9, 10, 11}));
  EXPECT_EQ(broker(1).pipes().unanswered_bytes(), 0U) << "they hold no publisher back";
  join(1, 2);
  settle();
  send("exclusive");
  EXPECT_EQ(confirms(), Confirms{12});
  EXPECT_EQ(drain(2, "exclusive"), (Messages{"1", "5", "10", "12"}));
  EXPECT_EQ(drain(2, "auto-delete"), (Messages{"4", "9"}));
  EXPECT_EQ(drain(2, reply_queue_), (Messages{"6", "11"}));
  EXPECT_EQ(drain(2, "transient"), Messages{});
  EXPECT_EQ(broker(1).pipes().unanswered_bytes(), 0U);
}

TEST_F(AbsentHomeTest, AFanOutIsKeptForEachSubscriber) {
  fan_out_to({"exclusive", "auto-delete"});
  part(1, 2);
  send("", "amq.fanout");
  give_up(1, 2);
  send("", "amq.fanout");
  EXPECT_EQ(confirms(), (Confirms{1, 2}));
  join(1, 2);
  settle();
  for (const char* queue : {"exclusive", "auto-delete"})
    EXPECT_EQ(drain(2, queue), (Messages{"1", "2"})) << queue;
}

TEST_F(AbsentHomeTest, OnlyASubscriptionThatOverflowsTheBacklogEnds) {
  const std::string quiet = exclusive("");
  lose_node_2();
  overflow("auto-delete");
  overflow(reply_queue_);
  send("exclusive", "", std::string(pipe::PipeOptions().absent_bytes / 2, 'b'));
  EXPECT_EQ(confirms(), Confirms{9});
  regain_node_2();
  EXPECT_FALSE(exists_on(2, "auto-delete"));
  EXPECT_FALSE(exists_on(2, reply_queue_));
  EXPECT_TRUE(exists_on(1, quiet) && exists_on(2, quiet));
  EXPECT_EQ(ready_on(2, "exclusive"), 1U) << "the dropped messages have made room";
}

TEST_F(AbsentHomeTest, TheBacklogStaysWithinItsShareOfTheMemory) {
  MemoryAccount& account = broker(1).memory().account(MemoryUse::absent_nodes);
  account.set_share(100'000);
  lose_node_2();
  send("exclusive", "", std::string(60'000, 'b'));
  send("auto-delete", "", std::string(60'000, 'b'));
  EXPECT_EQ(confirms(), (Confirms{1, 2}));
  EXPECT_GT(account.used(), 60'000U);
  EXPECT_LE(account.used(), account.share());
  regain_node_2();
  EXPECT_EQ(ready_on(2, "exclusive"), 1U);
  EXPECT_FALSE(exists_on(2, "auto-delete"));
  EXPECT_EQ(account.used(), 0U);
}

TEST_F(AbsentHomeTest, AGapIsToldAgainIfItsNoticeIsLost) {
  lose_node_2();
  overflow(reply_queue_);
  join(1, 2);
  while (!broker(1).pipes().answers(2)) ASSERT_TRUE(deliver_one());
  broker(1).pipes().pump();
  lose_node_2();
  ASSERT_TRUE(exists_on(2, reply_queue_));
  regain_node_2();
  EXPECT_FALSE(exists_on(2, reply_queue_));
}

TEST_F(AbsentHomeTest, TheBacklogHoldsNearlyItsLimitInSmallMessages) {
  lose_node_2();
  const std::string body(16'000, 'b');
  const std::size_t count = pipe::PipeOptions().absent_bytes / body.size() * 9 / 10;
  for (std::size_t i = 0; i < count; ++i) send("exclusive", "", body);
  regain_node_2();
  ASSERT_TRUE(exists_on(2, "exclusive"));
  EXPECT_EQ(ready_on(2, "exclusive"), count);
}

TEST_F(AbsentHomeTest, ADeadNodesQueuesNeverRefuseForLackOfRoom) {
  kill(2);
  broker(1).pipes().on_node_down(2, true);
  overflow("exclusive");
  overflow("transient");
}

TEST_F(AbsentHomeTest, TheBacklogIsSentInSlicesAheadOfNewPublishes) {
  fan_out_to({"exclusive", "auto-delete", reply_queue_});
  lose_node_2();
  Messages sent;
  const auto send_one = [&] {
    sent.push_back(std::to_string(sent_) + std::string(1'000, 'b'));
    send("", "amq.fanout", sent.back());
  };
  for (int i = 0; i < 1'000; ++i) send_one();
  join(1, 2);
  while (broker(1).pipes().unanswered_bytes() == 0) ASSERT_TRUE(deliver_one());
  EXPECT_LT(broker(1).pipes().unanswered_bytes(), 150'000U) << "one slice, and each block once";
  send_one();
  lose_node_2();  // in the middle of the replay
  send_one();
  regain_node_2();
  for (const std::string& queue : Messages{"exclusive", "auto-delete", reply_queue_})
    EXPECT_TRUE(drain(2, queue) == sent) << queue;
}

TEST_F(AbsentHomeTest, ANodeLocalQueueThatWasDeletedInTheAbsenceIsForgotten) {
  lose_node_2();
  owner_.disconnect();
  settle();
  EXPECT_TRUE(exists_on(1, reply_queue_));
  regain_node_2();
  EXPECT_FALSE(exists_on(1, reply_queue_));
}

TEST_F(AbsentHomeTest, ANodeLocalQueueEndsIfItsNodeReturnsAfterItWasForgotten) {
  add_members();
  lose_node_2();
  pass_with_tick(60'000);
  EXPECT_FALSE(exists_on(1, reply_queue_));
  regain_node_2();
  EXPECT_FALSE(exists_on(2, reply_queue_));
}

TEST_F(AbsentHomeTest, ANodeWithoutAMajorityEndsNoSubscriberOfTheOthers) {
  add_members();
  node(1).env->majority = false;
  lose_node_2();
  pass_with_tick(60'000);
  node(1).env->majority = true;
  pass_with_tick(1'000);
  regain_node_2();
  EXPECT_TRUE(exists_on(1, reply_queue_) && exists_on(2, reply_queue_));
}

TEST_F(AbsentHomeTest, ANodeWithoutAMajorityConfirmsNothingForASilentNode) {
  node(1).env->majority = false;
  part(1, 2);
  send_to_each();
  give_up(1, 2);
  send_to_each();
  EXPECT_EQ(confirms(), (Confirms{-1, -2, -3, -4, -5, -6, -7, -8, -9, -10}));
}

TEST_F(AbsentHomeTest, ANodeThatWasGivenUpWaitsForTheAnswersOfLiveSubscribers) {
  part(1, 2);
  send(reply_queue_);
  give_up(2, 1);
  join(1, 2);
  EXPECT_EQ(confirms(), Confirms{1});
  EXPECT_EQ(drain(2, reply_queue_), Messages{"1"});
}

TEST_F(AbsentHomeTest, SubscribersThatLeaveDelayNoOtherQueueOfTheirNode) {
  fan_out_to({"exclusive", reply_queue_, "transient"});
  part(1, 2);
  send("", "amq.fanout");
  owner_.disconnect();
  settle();
  join(1, 2);
  EXPECT_EQ(confirms(), Confirms{1});
  EXPECT_EQ(drain(2, "transient"), Messages{"1"});
}

TEST_F(AbsentHomeTest, ATransactionCommitsWithoutTheSubscribersOfASilentNode) {
  auto& client = client_on(1);
  ASSERT_EQ(ask(client, amqp::TxSelect{}).id(), amqp::TxSelectOk::kId);
  part(1, 2);
  give_up(1, 2);
  publish(client, "exclusive", "m");
  EXPECT_EQ(ask(client, amqp::TxCommit{}).id(), amqp::TxCommitOk::kId);
  join(1, 2);
  settle();
  EXPECT_EQ(drain(2, "exclusive"), Messages{"m"});
}

}  // namespace
}  // namespace warren::broker::test
