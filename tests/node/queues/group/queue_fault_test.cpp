// A failed assertion or an exception in the code of a queue, while clients use it through all
// nodes.

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/clients/subscriptions.h"
#include "node/queues/pipe/home_side.h"
#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

class QueueFaultTest : public GraceFixture {
 protected:
  using Confirms = std::vector<std::int64_t>;

  static void fail_assertion() {
    assertion_failed("sizeof(int) == 0", "node/queues/queue/queue.cpp", 1);
  }
  QueueFaults& faults(MemberId member) { return broker(member).queues().faults(); }
  /// A failed leader starts a new term, and then passes its leadership on if it can.
  void follow_fault() {
    run();
    while (faults(queue_.leader).own().contains(uid_)) {
      elect(queue_.leader);
      run();
      if (queue_.heir == 0) return;
      elect(queue_.heir);
      run();
    }
  }
  /// Each leader fails at the publish.
  void stop_queue() {
    queue_.trap = &fail_assertion;
    publish_confirmed("poison");
    follow_fault();
    queue_.trap = nullptr;
  }
  void publish_confirmed(const char* body) {
    if (expected_ == 0) confirms_on(publisher_);
    expect_confirms(1);
    publish(publisher_, "q", body);
    run();
  }
  Confirms confirms() { return confirms_.take(publisher_.receive()); }
  void retry() {
    for (const MemberId member : {1, 2, 3}) ASSERT_TRUE(faults(member).retry(uid_));
    run();
    elect(1);
    run();
  }
  static void expect_refusal(const std::vector<Received>& answers) {
    ASSERT_EQ(answers.size(), 1U);
    ASSERT_EQ(answers.front().id(), amqp::ChannelClose::kId);
    const auto close = answers.front().frame.as<amqp::ChannelClose>();
    EXPECT_EQ(close.reply_code, 404);
    EXPECT_NE(close.reply_text.find("is out of service"), std::string::npos) << close.reply_text;
  }
  static amqp::BasicGet get_of_queue() {
    amqp::BasicGet get;
    get.queue = "q";
    return get;
  }
  metadata::QueueUid listed_uid() { return broker(2).catalogue().find_queue("/", "q")->uid; }
  void stop_transient_queue() {
    EXPECT_FALSE(faults(2).guard(listed_uid(), [] { throw std::out_of_range("map::at"); }));
    run();
  }

  const FaultConfinement confinement_;
  TestClient& publisher_{client_on(1, cancel_notify())};
};

TEST_F(QueueFaultTest, TheNextLeaderHidesAFaultThatDoesNotRecur) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {});
  submit({"a"});
  queue_.trap = [has_fired = false]() mutable {
    if (!std::exchange(has_fired, true)) fail_assertion();
  };
  publish_confirmed("b");
  EXPECT_EQ(confirms(), Confirms{});
  follow_fault();
  EXPECT_EQ(queue_.leader, 3U);
  EXPECT_EQ(confirms(), Confirms{1});
  EXPECT_EQ(bodies(worker.receive()), (Texts{"a", "b"}));
  EXPECT_FALSE(faults(1).is_out_of_service(uid_));
  ASSERT_EQ(faults(1).of(uid_).size(), 1U);
  const auto [member, notice] = faults(1).of(uid_).front();
  EXPECT_EQ(member, 2U);
  EXPECT_TRUE(notice.cause.starts_with("assertion failed: sizeof(int) == 0 at ")) << notice.cause;
}

TEST_F(QueueFaultTest, ARecurringFaultRefusesTheClientsOfAllNodesAndLeavesTheLogAlone) {
  begin(GracePlot::leader_stays);
  submit({"a", "b"});
  const auto log = queue_.committed();
  stop_queue();
  EXPECT_EQ(confirms(), Confirms{-1});
  publish_confirmed("late");
  EXPECT_EQ(confirms(), Confirms{-2});
  for (const MemberId member : {1, 2, 3}) {
    EXPECT_TRUE(faults(member).is_out_of_service(uid_));
    expect_refusal({ask(client_on(member), get_of_queue())});
    expect_refusal(worker_on(member, {}).receive());
  }
  EXPECT_EQ(queue_.committed(), log);

  queue_on(2, "other", false);
  publish(submitter_, "other", "fine");
  consume(submitter_, "other", "reader", true);
  run();
  EXPECT_EQ(bodies(submitter_.receive()), Texts{"fine"});
}

TEST_F(QueueFaultTest, ConsumersAreCancelledAndARetryDeliversEveryMessage) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(3, {1});
  submit({"a", "b", "c"});
  ASSERT_EQ(bodies(worker.receive()), Texts{"a"});
  stop_queue();
  const auto told = worker.receive();
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told.front().id(), amqp::BasicCancel::kId);
  ack(worker, 1);
  submit({"unconfirmed"});
  retry();
  for (const MemberId member : {1, 2, 3}) EXPECT_TRUE(faults(member).of(uid_).empty());
  EXPECT_EQ(bodies(worker_on(2, {}).receive()), (Texts{"b", "c", "unconfirmed"}));
}

TEST_F(QueueFaultTest, AGetThatTheFaultInterruptsIsAnswered) {
  begin(GracePlot::leader_stays);
  submit({"a"});
  queue_.trap = &fail_assertion;
  TestClient& getter = client_on(1);
  getter.send(1, get_of_queue());
  follow_fault();
  expect_refusal(getter.receive());
}

TEST_F(QueueFaultTest, AFaultInADeliveryStopsEachCopyOnce) {
  begin(GracePlot::leader_stays);
  submit({"a"});
  queue_.trap = [] { throw std::length_error("vector::reserve"); };
  worker_on(1, {});
  follow_fault();
  for (const MemberId member : {1, 2, 3}) EXPECT_EQ(faults(member).count(), 1U);
  EXPECT_EQ(faults(1).own().at(uid_).notice.cause, "unexpected exception: vector::reserve");
}

TEST_F(QueueFaultTest, AStreamIsStoppedAndRetriedLikewise) {
  declare({}, metadata::QueueType::stream);
  elect(2);
  publish_confirmed("a");
  stop_queue();
  EXPECT_EQ(confirms(), (Confirms{1, -2}));
  retry();
  publish_confirmed("b");
  EXPECT_EQ(confirms(), Confirms{3});
  EXPECT_EQ(stats().ready, 2U);
}

TEST_F(QueueFaultTest, ANodeThatWasAwayHearsOfTheFaultWhenItReturns) {
  begin(GracePlot::leader_stays);
  fall_silent();
  faults(3).report(uid_, "a follower's fault");
  faults(2).report(uid_, "the leader's fault");
  follow_fault();
  ASSERT_TRUE(faults(3).is_out_of_service(uid_));
  EXPECT_TRUE(faults(1).of(uid_).empty());
  come_back();
  EXPECT_EQ(faults(1).of(uid_).size(), 2U);
  elapse(1'000);
  EXPECT_EQ(queue_.heir, 1U);
}

TEST_F(QueueFaultTest, AQueueThatIsOutOfServiceCanBeDeleted) {
  begin(GracePlot::leader_stays);
  stop_queue();
  amqp::QueueDelete deletion;
  deletion.queue = "q";
  client_on(3).send(1, deletion);
  run();
  EXPECT_FALSE(exists());
  for (const MemberId member : {1, 2, 3}) EXPECT_TRUE(faults(member).of(uid_).empty());
}

TEST_F(QueueFaultTest, ATransientQueueRefusesItsClientsUntilARetryStartsItEmpty) {
  begin(GracePlot::without_replicas);
  TestClient &remote = worker_on(1, {}), &local = worker_on(2, {});
  stop_transient_queue();
  for (TestClient* worker : {&remote, &local}) {
    const auto told = worker->receive();
    ASSERT_EQ(told.size(), 1U);
    EXPECT_EQ(told.front().id(), amqp::BasicCancel::kId);
  }
  publish_confirmed("refused");
  EXPECT_EQ(confirms(), Confirms{-1});
  for (const MemberId member : {1, 2}) expect_refusal({ask(client_on(member), get_of_queue())});
  ASSERT_TRUE(faults(2).retry(listed_uid()));
  run();
  submit({"a"});
  publish_confirmed("b");
  EXPECT_EQ(confirms(), Confirms{2});
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), (Texts{"a", "b"}));
}

TEST_F(QueueFaultTest, AFailedTransientQueueCanBeDeletedThroughAnyNode) {
  for (const MemberId member : {1, 2}) {
    begin(GracePlot::without_replicas);
    stop_transient_queue();
    amqp::QueueDelete deletion;
    deletion.queue = "q";
    client_on(member).send(1, deletion);
    run();
    EXPECT_FALSE(exists()) << member;
  }
}

TEST_F(QueueFaultTest, AQueueThatFailsDuringAConditionalDeletionIsNotTakenForEmpty) {
  for (const MemberId id : {1, 2, 3}) {  // With several members, the check waits for a majority.
    metadata::PutMember member;
    member.def.id = id;
    member.def.node_id = std::string(16, static_cast<char>('a' + id));
    member.def.name = "rabbit@n" + std::to_string(id);
    everywhere(member);
  }
  begin(GracePlot::without_replicas);
  submit({"a"});
  std::vector<QueueError> refusals;
  broker(2).delete_queue(broker(2).queues().endpoint(listed_uid()), {.empty = true},
                         [&](const QueueDeletion& end) { refusals.push_back(end.refused); });
  stop_transient_queue();
  EXPECT_EQ(refusals, std::vector<QueueError>{QueueError::home_down});
  EXPECT_TRUE(exists());
}

TEST(FaultBoundaryTest, OnlyFoldersAtTheRootOfTheTreeHoldTheCodeOfQueues) {
  const std::string_view own = "tests/node/queues/group/queue_fault_test.cpp";
  const std::string_view compiled = __FILE__;
  ASSERT_EQ(source_path(compiled), own);
  const std::string root(compiled.substr(0, compiled.size() - own.size()));
  for (const char* file : {"base/bytes.h", "node/message/message.h", "node/queues/queues.cpp"})
    EXPECT_TRUE(is_queue_source(root + file)) << file;
  for (const char* file : {"cluster/raft/core.cpp", "storage/database/store.cpp"})
    EXPECT_FALSE(is_queue_source(root + file)) << file;
  EXPECT_FALSE(is_queue_source("/home/x/base/warren/cluster/raft/core.cpp"));
}

TEST(FaultBoundaryTest, NoExceptionOfAProtocolOrAPipeReachesTheQueueThatDelivers) {
  EXPECT_TRUE(noexcept(std::declval<Subscription&>().deliver(std::declval<Delivery&>())));
  EXPECT_TRUE(noexcept(std::declval<pipe::HomeConsumer&>().deliver(std::declval<Delivery&>())));
}

TEST(FaultBoundaryDeathTest, AFaultEndsAProcessThatHasNoConfinement) {
  const auto fail = [] { assertion_failed("false", "node/queues/queue/ledger.cpp", 1); };
  EXPECT_DEATH((void)confine_faults(fail), "assertion failed");
}

TEST(FaultBoundaryDeathTest, OnlyAssertionsOfQueuesWithinABoundaryAreConfined) {
  const FaultConfinement confinement;
  const auto fail_in = [](const char* file) {
    return confine_faults([file] { assertion_failed("false", file, 1); });
  };
  EXPECT_EQ(fail_in("node/queues/queue/ledger.cpp"),
            "assertion failed: false at node/queues/queue/ledger.cpp:1");
  for (const char* file :
       {"cluster/raft/core.cpp", "cluster/metadata/machine.cpp", "storage/disc/store.cpp"})
    EXPECT_DEATH(fail_in(file), file);
  EXPECT_DEATH(assertion_failed("false", "node/queues/queue/ledger.cpp", 1), "assertion failed");
}

}  // namespace
}  // namespace warren::broker::test
