// Clients without confirms or recovery code of their own, while a queue is unavailable.

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/publish_holds.h"
#include "tests/node/queues/group/group_fixture.h"
#include "tests/support/seeds.h"

namespace warren::broker::test {
namespace {

class OutageTest : public GroupTest {
 protected:
  using Texts = std::vector<std::string>;

  /// Member 2 leads "q".
  void begin(FieldTable arguments = {}) {
    declare(std::move(arguments), metadata::QueueType::classic);
    elect(2);
    run();
  }
  void begin_with_full_queue() {
    FieldTable arguments;
    arguments.set("x-max-length", FieldValue(std::int64_t{1}));
    arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
    begin(std::move(arguments));
    publish(client_on(3), "q", "first");
    run();
  }
  /// A node relies on its lease only if its catalogue has other members.
  void record_members() {
    for (const MemberId id : {1, 2, 3})
      everywhere(metadata::PutMember{
          {id, std::string(16, static_cast<char>('a' + id)), "rabbit@n" + std::to_string(id)}});
  }
  void limit_room() {
    BrokerOptions options = broker(1).options();
    options.queue.share_bytes = 20'000;
    broker(1).change_options(options);
  }
  void cut_off() {
    for (const MemberId other : {2, 3}) {
      part(1, other);
      give_up(1, other);
    }
    pass(1);
    pass(1);
  }
  void outlast_patience() {
    pass(11'000);
    pass(11'000);
  }
  void outlast_grace() { pass(broker(2).options().queue.consumer_grace_ms); }
  void heal() {
    for (const MemberId other : {2, 3}) join(1, other);
    run();
    pass(500);
  }
  Texts take_all() {
    TestClient& reader = client_on(3);
    consume(reader, "q", "all", true);
    Texts all;
    for (bool more = true; more;) {
      run();
      const Texts some = bodies(reader.receive());
      all.insert(all.end(), some.begin(), some.end());
      more = !some.empty();
    }
    return all;
  }
  /// Takes the message of the queue "in", and commits its acknowledgement and a result for "q".
  void commit_work() {
    queue_on(1, "in", false);
    publish(client_, "in", "work");
    consume(client_, "in", "worker");
    client_.send(1, amqp::TxSelect{});
    settle();
    ASSERT_EQ(bodies(client_.receive()), Texts{"work"});
    ack(client_, 1);
    publish(client_, "q", "result");
    client_.send(1, amqp::TxCommit{});
    settle();
  }
  UnconfirmedPublishes::Counts counts() {
    return broker(1).alarms().holds().unconfirmed().counts();
  }
  static FieldTable capable() {
    FieldTable capabilities, properties;
    for (const char* name : {"consumer_cancel_notify", "connection.blocked"})
      capabilities.set(name, FieldValue(true));
    properties.set("capabilities", FieldValue(std::move(capabilities)));
    return properties;
  }
  static amqp::BasicConsume consumer_of(const char* queue, bool exclusive = false) {
    amqp::BasicConsume method;
    method.queue = queue;
    method.exclusive = exclusive;
    return method;
  }

  TestClient& client_{client_on(1, capable())};
};

TEST_F(OutageTest, MessagesWithoutConfirmsWaitEvenAfterTheirConnectionHasClosed) {
  begin();
  cut_off();
  publish(client_, "q", "early");
  outlast_patience();
  client_.send(publish_frame(1, {"", "q", "mandatory", true}));
  EXPECT_EQ(ask(client_, amqp::ChannelClose{}).id(), amqp::ChannelCloseOk::kId);
  node(1).clients.clear();
  pass(3'600'000);
  EXPECT_EQ(counts().waiting, 2U);
  heal();
  EXPECT_EQ(take_all(), (Texts{"early", "mandatory"}));
  EXPECT_EQ(counts().unanswered + counts().waiting + counts().waiting_bytes, 0U);
}

class LatePublishTest : public OutageTest {
 protected:
  static FieldTable message_groups() {
    FieldTable arguments;
    arguments.set("x-group-by", FieldValue(std::string("routing-key")));
    arguments.set("x-single-active-consumer", FieldValue(true));  // take_all() uses auto-ack
    return arguments;
  }
  void begin_with_message_groups() { begin(message_groups()); }
  /// The second message is not late by itself.
  void publish_during_cut() {
    cut_off();
    publish(client_, "q", "old");
    pass(OrderGuard::kLateMs);
    publish(client_, "q", "recent");
    publish(client_on(3), "q", "successor");
    run();
  }
};

TEST_F(LatePublishTest, MessageGroupsGetNoLateMessageOfAPublisherThatHasLeft) {
  begin_with_message_groups();
  confirms_on(client_);
  publish_during_cut();
  TestClient& hasty = client_on(1);
  confirms_on(hasty);
  publish(hasty, "q", "of another client");
  node(1).clients.clear();
  heal();
  EXPECT_EQ(take_all(), (Texts{"successor", "of another client"}));
}

TEST_F(LatePublishTest, ANodeThatHasNeverHeardOfTheLeaderDropsLateMessagesToo) {
  declare(message_groups(), metadata::QueueType::classic);
  cut_off();
  node(1).env->suspected = {2, 3};
  elect(2);
  run();
  confirms_on(client_);
  publish_during_cut();
  node(1).clients.clear();
  node(1).env->suspected.clear();
  heal();
  EXPECT_EQ(take_all(), Texts{"successor"});
}

TEST_F(LatePublishTest, AMessageFromBeforeTheSuspicionIsLateTooIfNoLeaderWasKnown) {
  declare(message_groups(), metadata::QueueType::classic);
  cut_off();
  elect(2);
  run();
  confirms_on(client_);
  publish(client_, "q", "old");
  node(1).env->suspected = {2, 3};
  pass(OrderGuard::kLateMs);
  publish(client_on(3), "q", "successor");
  run();
  node(1).clients.clear();
  node(1).env->suspected.clear();
  heal();
  EXPECT_EQ(take_all(), Texts{"successor"});
}

TEST_F(LatePublishTest, MessageGroupsGetNoMessageThatIsRefusedForOutdatedBindings) {
  begin_with_message_groups();
  confirms_on(client_);
  node(1).env->has_lease = false;
  publish(client_, "q", "refused");
  run();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicNack::kId);
  node(1).env->has_lease = true;
  publish(client_, "q", "repeated");
  EXPECT_EQ(take_all(), Texts{"repeated"});
}

TEST_F(LatePublishTest, APublisherThatStaysGetsItsConfirms) {
  begin_with_message_groups();
  confirms_on(client_);
  publish_during_cut();
  heal();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicAck::kId);
  EXPECT_EQ(take_all(), (Texts{"successor", "old", "recent"}));
}

/// A publisher that seems connected has sent one message during a cut that has just ended.
class ResumablePublisherTest : public OutageTest {
 protected:
  struct Guard final : OrderGuard {
    bool protects(const metadata::QueueDef&) const override { return true; }
    bool has_publisher_left() const override { return false; }
    bool may_publisher_have_moved() const override { return is_in_doubt; }
    void refuse(PublishBatch&, std::span<const RecordRef>, const metadata::QueueDef&) override {
      has_refused = true;
    }
    bool is_in_doubt{true}, has_refused{false};
  };
  struct Listener final : Publisher {
    void on_settled(PublishBatch&) override {}
  };

  void publish_during_cut() {
    begin();
    cut_off();
    batch_->block = Block::make(256);
    RecordHeader header{};
    header.expiration_ms = kNoExpiration;
    append_record(*batch_->block, header, "", "q", std::string(2, '\0'));
    batch_->count = 1;
    batch_->order_guard = guard_;
    batch_->begun_ms = broker(1).steady_ms();
    const RecordRef record{0, 0};
    broker(1).queues().endpoint(uid_)->publish(*batch_, {&record, 1});
    pass(OrderGuard::kLateMs);
    heal();
    pass(1'000);
    ASSERT_FALSE(batch_->settled());
  }

  const std::shared_ptr<Guard> guard_{std::make_shared<Guard>()};
  const PublishBatchRef batch_{new PublishBatch(std::make_shared<Listener>())};
};

TEST_F(ResumablePublisherTest, ALateMessageIsStoredOnceTheNodeKnowsThatTheSessionHasStayed) {
  publish_during_cut();
  guard_->is_in_doubt = false;
  pass(100);
  EXPECT_FALSE(guard_->has_refused);
  EXPECT_EQ(take_all().size(), 1U);
}

TEST_F(ResumablePublisherTest, ALateMessageIsRefusedIfTheNodeCannotFindOutWhereTheSessionIs) {
  publish_during_cut();
  pass(3'000);
  EXPECT_TRUE(guard_->has_refused);
  EXPECT_EQ(take_all(), Texts{});
}

TEST_F(LatePublishTest, MessagesWithoutConfirmsOutlastAnOutageOfMessageGroups) {
  begin_with_message_groups();
  publish_during_cut();
  node(1).clients.clear();
  outlast_patience();
  heal();
  EXPECT_EQ(take_all(), (Texts{"successor", "old", "recent"}));
}

TEST_F(LatePublishTest, APlainQueueStoresLateMessages) {
  begin();
  confirms_on(client_);
  publish_during_cut();
  node(1).clients.clear();
  heal();
  EXPECT_EQ(take_all(), (Texts{"successor", "old", "recent"}));
}

TEST_F(LatePublishTest, AQuickChangeOfLeaderKeepsTheMessageOfAPublisherThatClosesAtOnce) {
  begin_with_message_groups();
  confirms_on(client_);
  publish(client_, "q", "last");
  node(1).clients.clear();
  ClusterTest::pass(OrderGuard::kLateMs - 1);
  elect(3);
  run();
  EXPECT_EQ(take_all(), Texts{"last"});
}

TEST_F(OutageTest, AChannelThatSelectsConfirmsIsRefusedFromThenOn) {
  begin();
  cut_off();
  outlast_patience();
  publish(client_, "q", "waits");
  confirms_on(client_);
  publish(client_, "q", "refused");
  run();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicNack::kId);
  heal();
  EXPECT_EQ(take_all(), Texts{"waits"});
}

TEST_F(OutageTest, RandomOutagesNeitherLoseNorRepeatNorReorderMessagesWithoutConfirms) {
  const auto seed = static_cast<unsigned>(number_from_environment("WARREN_SEED", 1));
  SCOPED_TRACE("WARREN_SEED=" + std::to_string(seed));
  std::mt19937 random(seed);
  begin();
  TestClient& confirming = client_on(1);
  confirms_on(confirming);
  Texts sent;
  const auto publish_some = [&] {
    for (auto n = random() % 5; n > 0; --n) {
      if (random() % 2 == 0) publish(confirming, "q", "other");
      publish(client_, "q", sent.emplace_back(std::to_string(sent.size())));
      if (random() % 2 == 0) settle();
    }
  };
  for (int round = 0; round < 40; ++round) {
    publish_some();
    part(1, 2);
    part(1, 3);
    if (random() % 2 == 0) elect(2 + random() % 2, random() % 3);
    cut_off();
    publish_some();
    if (random() % 4 != 0) outlast_patience();
    publish_some();
    heal();
  }
  Texts stored = take_all();
  std::erase(stored, "other");
  EXPECT_EQ(stored, sent);
  EXPECT_EQ(counts().unanswered + counts().waiting_bytes + counts().given_up, 0U);
}

TEST_F(OutageTest, AFullRoomBlocksOnlyThePublishersThatWouldWait) {
  limit_room();
  begin();
  queue_on(1, "local", false);
  cut_off();
  outlast_patience();
  Texts sent;
  for (int n = 0; n < 100; ++n) {
    publish(client_, "q", sent.emplace_back(std::to_string(n)));
    settle();
  }
  EXPECT_EQ(client_.receive().at(0).id(), amqp::ConnectionBlocked::kId);
  EXPECT_LT(counts().waiting_bytes, 22'000U);
  TestClient& other = client_on(1);
  publish(other, "local", "goes on");
  confirms_on(other);
  publish(other, "q", "refused");
  run();
  EXPECT_EQ(ready_on(1, "local"), 1U);
  EXPECT_EQ(other.receive().at(0).id(), amqp::BasicNack::kId);
  heal();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::ConnectionUnblocked::kId);
  EXPECT_EQ(take_all(), sent);
}

TEST_F(OutageTest, DeletingTheQueueOfWaitingMessagesClosesTheirConnection) {
  begin();
  queue_on(2, "transient", false);
  cut_off();
  outlast_patience();
  for (const std::string name : {"q", "transient"}) {
    TestClient& publisher = client_on(1);
    publish(publisher, name, "a");
    publish(publisher, name, "b");
    everywhere(metadata::DeleteQueues{{broker(1).endpoint("/", name)->def().uid}});
    const auto told = publisher.receive();
    ASSERT_EQ(closed_with(told), 320) << name;
    EXPECT_EQ(told[0].frame.as<amqp::ConnectionClose>().reply_text,
              "CONNECTION_FORCED - published messages were dropped: queue '" + name +
                  "' in vhost '/' was deleted while it was unavailable");
  }
  EXPECT_EQ(counts().given_up, 4U);
  EXPECT_EQ(counts().waiting_bytes, 0U);
}

TEST_F(OutageTest, AFullOrDeletedQueueIsNoOutage) {
  begin_with_full_queue();
  publish(client_, "q", "too many");
  run();
  publish(client_, "q", "too late");
  everywhere(metadata::DeleteQueues{{uid_}});
  EXPECT_TRUE(client_.receive().empty());
  EXPECT_EQ(counts().given_up + counts().unanswered, 0U);
}

TEST_F(OutageTest, MessagesWaitForTheSilentNodeOfATransientQueue) {
  queue_on(2, "transient", false);
  queue_on(2, "subscription", false, {}, true);
  for (const char* queue : {"transient", "subscription"}) {
    amqp::QueueBind method;
    method.queue = queue;
    method.exchange = "amq.fanout";
    ask(client_, method);
  }
  const auto to_both = [this](const char* body) {
    client_.send(publish_frame(1, {"amq.fanout", "", body}));
    turn(node(1));
  };
  to_both("arrived");
  for (const auto& frame : std::exchange(net_.wire(1, 2), {})) broker(2).pipes().on_frame(1, frame);
  publish(client_, "subscription", "between");
  to_both("in flight");
  cut_off();
  to_both("later");
  give_up(1, 2);
  EXPECT_EQ(counts().waiting, 3U);
  heal();
  EXPECT_EQ(drain(2, "transient"), (Texts{"arrived", "in flight", "later"}));
  EXPECT_EQ(drain(2, "subscription"), (Texts{"arrived", "between", "in flight", "later"}));
  EXPECT_EQ(counts().unanswered + broker(1).pipes().unanswered_bytes(), 0U);
}

TEST_F(OutageTest, ConsumersAreAcceptedAndWaitForTheLeader) {
  begin();
  cut_off();
  consume(client_, "q", "early");
  outlast_patience();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicConsumeOk::kId);
  TestClient& late = client_on(1);
  amqp::QueueDeclare declaration;
  declaration.queue = "q";
  declaration.durable = true;
  for (const bool passive : {false, true}) {
    declaration.passive = passive;
    EXPECT_EQ(ask(late, declaration).id(), amqp::QueueDeclareOk::kId);
  }
  amqp::QueueBind binding;
  binding.queue = "q";
  binding.exchange = "amq.fanout";
  EXPECT_EQ(ask(late, binding).id(), amqp::QueueBindOk::kId);
  EXPECT_EQ(ask(late, consumer_of("q")).id(), amqp::BasicConsumeOk::kId);
  consume(late, "q", "leaves");
  late.send(1, amqp::BasicCancel{"leaves", false});
  heal();
  EXPECT_EQ(stats().consumers, 2U);
  for (const char* body : {"a", "b"}) {
    publish(client_, "q", body);
    run();
  }
  EXPECT_EQ(bodies(client_.receive()).size(), 1U);
  EXPECT_EQ(bodies(late.receive()).size(), 1U);
}

TEST_F(OutageTest, ADeclarationDoesNotReportAnUnknownLengthAsZero) {
  begin();
  cut_off();
  outlast_patience();
  amqp::QueueDeclare declaration;
  declaration.queue = "q";
  declaration.durable = true;
  for (const bool passive : {false, true}) {
    declaration.passive = passive;
    const auto answer = ask(client_, declaration);
    EXPECT_EQ(answer.frame.as<amqp::QueueDeclareOk>().message_count, 1U);
  }
}

TEST(FigureTest, ASumIsOnlyAsCertainAsItsParts) {
  Figure sum;
  EXPECT_EQ(sum.value(), 0U);
  sum += Figure::estimate(0);
  EXPECT_STREQ(sum.certainty(), "unknown");
  EXPECT_EQ(sum.value(), std::nullopt);
  sum += 3;
  EXPECT_STREQ(sum.certainty(), "estimated");
  EXPECT_EQ(sum.value(), 3U);
}

TEST_F(OutageTest, AWaitingConsumerIsCancelledIfTheLeaderRefusesIt) {
  begin();
  ask(client_on(3), consumer_of("q", true));
  cut_off();
  outlast_patience();
  EXPECT_EQ(ask(client_, consumer_of("q")).id(), amqp::BasicConsumeOk::kId);
  heal();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicCancel::kId);
}

TEST_F(OutageTest, RequestsThatCannotWaitCloseTheConnection) {
  begin();
  client_on(2).send(declare_frame(1, "mine", false, {}, true));
  run();
  cut_off();
  outlast_patience();
  const auto code_of = [this](const auto& method) {
    return closed_with({ask(client_on(1), method)});
  };
  amqp::BasicGet get;
  get.queue = "q";
  EXPECT_EQ(code_of(get), 541);
  amqp::QueueDeclare mine;
  mine.queue = "mine";
  mine.exclusive = true;
  EXPECT_EQ(code_of(mine), 541);
}

TEST_F(OutageTest, ANameIsMissingOnlyIfTheClusterSaysSo) {
  amqp::QueueBind binding;
  binding.queue = "unknown";
  binding.exchange = "amq.fanout";
  node(1).env->behind.emplace();
  for (const auto& [has_majority, code] : {std::pair(false, 541), std::pair(true, 404)}) {
    node(1).env->reaches_majority = node(1).env->has_lease = has_majority;
    EXPECT_EQ(closed_with({ask(client_on(1), consumer_of("unknown"))}), code);
    EXPECT_EQ(closed_with({ask(client_on(1), binding)}), code);
    publish(client_on(1), "unknown", "m");
    settle();
    EXPECT_EQ(counts().unroutable, 1U);
  }
}

TEST_F(OutageTest, OnlyANodeWithoutALeaseAsksTheClusterAboutMissingBindings) {
  record_members();
  node(1).env->behind.emplace();
  for (const bool has_lease : {true, false}) {
    node(1).env->has_lease = has_lease;
    node(1).env->catch_ups = 0;
    TestClient& publisher = client_on(1);
    for (const char* key : {"a", "b", "c"}) {
      publisher.send(publish_frame(1, {"amq.direct", key, "m", true}));
      settle();
      EXPECT_EQ(publisher.receive().at(0).id(), amqp::BasicReturn::kId);
    }
    EXPECT_EQ(node(1).env->catch_ups, has_lease ? 0 : 3);
  }
}

TEST_F(OutageTest, ANodeWithALeaseAsksTheClusterAboutAMessageForAnUnknownQueue) {
  record_members();
  node(1).env->behind.emplace();
  TestClient& publisher = client_on(1);
  node(1).env->catch_ups = 0;
  publisher.send(publish_frame(1, {"", "unknown", "m", true}));
  settle();
  EXPECT_EQ(publisher.receive().at(0).id(), amqp::BasicReturn::kId);
  EXPECT_EQ(node(1).env->catch_ups, 1);
}

TEST_F(OutageTest, AReturningNodeKeepsTheDeliveriesThatNoOtherClientHasTaken) {
  declare();
  elect(1);
  consume(client_, "q", "worker");
  std::uint64_t tag = 0;
  for (const bool leader_changes : {true, false}) {
    for (const char* body : {"taken", "done", "held"}) publish(client_, "q", body);
    run();
    ASSERT_EQ(bodies(client_.receive()).size(), 3U);
    cut_off();
    for (const MemberId other : {2, 3}) give_up(other, 1);
    if (leader_changes) elect(2);
    run();
    outlast_grace();
    TestClient& other = client_on(3);
    other.send(1, amqp::BasicGet{0, "q", false});
    for (int n = 0; n < 2; ++n) ack(client_, ++tag);
    run();
    ASSERT_EQ(stats().ready, 2U);
    heal();
    EXPECT_EQ(bodies(client_.receive()), Texts{});
    EXPECT_EQ(stats().unacked, 2U);
    ack(client_, ++tag);
    ack(other, 1);
    run();
    EXPECT_EQ(stats().ready + stats().unacked, 0U);
  }
}

TEST_F(OutageTest, ThousandsOfReclaimedDeliveriesReturnWhenTheirClientLeaves) {
  begin();
  consume(client_, "q", "worker");
  Texts sent;
  while (sent.size() < 5'000) {
    for (int n = 0; n < 100; ++n)
      publish(client_, "q", sent.emplace_back(std::to_string(sent.size())));
    run();
    (void)client_.receive();
  }
  cut_off();
  give_up(2, 1);
  outlast_grace();
  ASSERT_EQ(stats().ready, sent.size());
  heal();
  EXPECT_EQ(bodies(client_.receive()), Texts{});
  node(1).clients.clear();
  run();
  EXPECT_EQ(take_all(), sent);
}

TEST_F(OutageTest, WaitingMessagesAreSentInSlicesThatNothingOvertakes) {
  begin();
  cut_off();
  outlast_patience();
  Texts sent;
  for (int n = 0; n < 3'000; ++n) publish(client_, "q", sent.emplace_back(std::to_string(n)));
  elect(1);
  broker(1).end_turn();
  EXPECT_GT(stats().ready, 0U);
  EXPECT_LT(stats().ready, 1'000U);
  publish(client_, "q", sent.emplace_back("later"));
  std::uint64_t counted = 0;
  broker(1).endpoint("/", "q")->ask_depth(
      [&counted](Asked<QueueDepth> depth) { counted = depth.value.ready; });
  heal();
  EXPECT_EQ(counted, sent.size());
  EXPECT_EQ(take_all(), sent);
}

TEST_F(OutageTest, AnExclusiveSubscriptionIsAnsweredWhenTheLeaderIsBack) {
  begin();
  cut_off();
  client_.send(1, consumer_of("q", true));
  outlast_patience();
  TestClient& second = client_on(1);
  second.send(1, consumer_of("q", true));
  outlast_patience();
  EXPECT_TRUE(client_.receive().empty() && second.receive().empty());
  heal();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicConsumeOk::kId);
  EXPECT_EQ(closed_with(second.receive()), 403);
}

TEST_F(OutageTest, TheExclusiveConsumerOfASilentNodeClosesTheConnectionsOfOthers) {
  begin();
  ask(client_, consumer_of("q", true));
  EXPECT_EQ(closed_with({ask(client_on(3), consumer_of("q"))}), 403);
  part(1, 2);
  for (const MemberId member : {2, 3})
    EXPECT_EQ(closed_with({ask(client_on(member), consumer_of("q", true))}), 541);
  give_up(2, 1);
  outlast_grace();
  EXPECT_EQ(ask(client_on(3), consumer_of("q", true)).id(), amqp::BasicConsumeOk::kId);
}

TEST_F(OutageTest, UnroutableMessagesWaitForTheNewestBindingsWhileThereIsRoom) {
  limit_room();
  begin();
  node(1).env->behind.emplace();
  node(1).env->reaches_majority = node(1).env->has_lease = false;
  client_.send(publish_frame(1, {"amq.fanout", "", "bound elsewhere"}));
  publish(client_, "unknown", "bound nowhere");
  pass(1'000);
  EXPECT_EQ(counts().waiting, 2U);
  publish(client_, "unknown", std::string(20'000, 'x'));
  run();
  EXPECT_EQ(closed_with(client_.receive()), 320);
  amqp::QueueBind binding;
  binding.queue = "q";
  binding.exchange = "amq.fanout";
  ask(client_on(3), binding);
  node(1).env->reaches_majority = node(1).env->has_lease = true;
  pass(1'000);
  EXPECT_EQ(take_all(), Texts{"bound elsewhere"});
  EXPECT_EQ(counts().given_up, 1U);
  EXPECT_EQ(counts().unanswered + counts().waiting_bytes, 0U);
}

TEST_F(OutageTest, ABlockedPublisherThatDisconnectsIsCounted) {
  limit_room();
  begin();
  cut_off();
  outlast_patience();
  for (int n = 0; n < 2; ++n) {
    publish(client_, "q", std::string(20'000, 'x'));
    pass(500);
  }
  EXPECT_EQ(counts().lost_publishers, 0U);
  node(1).clients.clear();
  outlast_patience();
  EXPECT_EQ(counts().lost_publishers, 1U);
  EXPECT_EQ(counts().given_up, 1U);
}

TEST_F(OutageTest, MessagesForATransientQueueWhoseProcessHasEndedAreCounted) {
  queue_on(2, "transient", false);
  part(1, 2);
  publish(client_, "transient", "in flight");
  broker(1).pipes().on_node_down(2, true);
  publish(client_, "transient", "later");
  settle();
  EXPECT_EQ(counts().given_up, 2U);
  EXPECT_TRUE(client_.receive().empty());
}

TEST_F(OutageTest, ALateAcknowledgementFromALostCopyIsIgnoredByEveryLaterLeader) {
  declare();
  elect(1);
  consume(client_, "q", "worker");
  publish(client_, "q", "disputed");
  run();
  cut_off();
  queue_.disputed = 1;
  for (const MemberId leader : {2, 3}) {
    elect(leader);
    run();
    queue_.disputed = ~Position{0};
  }
  ack(client_, 1);
  heal();
  EXPECT_EQ(bodies(client_.receive()), (Texts{"disputed", "disputed"}));
}

TEST_F(OutageTest, ASubscriptionToTheEndOfAStreamIsAnsweredWhenTheLeaderIsBack) {
  declare({}, metadata::QueueType::stream);
  elect(2);
  publish(client_, "q", "earlier");
  run();
  ask(client_, amqp::BasicQos{0, 10, false});
  cut_off();
  outlast_patience();
  client_.send(1, consumer_of("q"));
  outlast_patience();
  EXPECT_TRUE(client_.receive().empty());
  heal();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::BasicConsumeOk::kId);
  publish(client_, "q", "later");
  run();
  EXPECT_EQ(bodies(client_.receive()), Texts{"later"});
}

TEST_F(OutageTest, ARefusedCommitReturnsItsDeliveries) {
  begin_with_full_queue();
  commit_work();
  run();
  EXPECT_EQ(closed_with(client_.receive()), 406);
  EXPECT_EQ(drain(1, "in"), Texts{"work"});
}

TEST_F(OutageTest, ACommitWithoutALeaderReturnsItsDeliveriesAndClosesTheConnection) {
  begin();
  cut_off();
  commit_work();
  outlast_patience();
  EXPECT_EQ(closed_with(client_.receive()), 541);
  EXPECT_EQ(drain(1, "in"), Texts{"work"});
}

TEST_F(OutageTest, ACommitAcknowledgesOnlyWhenTheNextLeaderHasItsMessages) {
  begin();
  commit_work();
  elect(3);
  settle();
  EXPECT_EQ(unacked_on(1, "in"), 1U);
  run();
  EXPECT_EQ(client_.receive().at(0).id(), amqp::TxCommitOk::kId);
  EXPECT_EQ(unacked_on(1, "in") + ready_on(1, "in"), 0U);
  EXPECT_EQ(take_all(), Texts{"result"});
}

TEST_F(OutageTest, ACommitWhoseClientLeavesBeforeItIsStoredReturnsItsDeliveries) {
  begin();
  commit_work();
  node(1).clients.clear();
  run();
  EXPECT_EQ(drain(1, "in"), Texts{"work"});
}

}  // namespace
}  // namespace warren::broker::test
