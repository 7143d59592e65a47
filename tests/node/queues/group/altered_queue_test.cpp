// A queue that is altered while clients use it through other nodes.

#include "node/broker/alteration/alter_queue.h"
#include "node/queues/queue/alteration/redefinition.h"
#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

class AlteredQueueTest : public GraceFixture {
 protected:
  AlteredQueueTest() {
    everywhere(metadata::PutCluster{{std::string(16, 'c'),
                                     "rabbit@a",
                                     {"altered_queues", "logged_backlogs", "message_groups"}}});
  }
  const metadata::QueueDef& listed() { return *broker(3).catalogue().find_queue("/", "q"); }
  void alter(const Alteration& request) {
    answer.reset();
    alter_queue(broker(3), listed().uid, request, {}, [this](const Result<AlterationPlan>& plan) {
      ASSERT_TRUE(plan) << plan.error().text;
      answer = *plan;
    });
    run();
    run();  // Node 3 commits after the last turn of the other nodes.
  }
  bool is_altered() const { return answer && answer->verdict == AlterationPlan::Verdict::allowed; }
  bool set(const char* name, const FieldValue& value) {
    Alteration request{.force = true};
    request.set.set(name, value);
    alter(request);
    return is_altered();
  }
  bool accepts_plain_declaration() {
    amqp::QueueDeclare method;
    method.queue = "q";
    method.durable = true;
    return ask(client_on(1), method).id() == amqp::QueueDeclareOk::kId;
  }
  void submit_urgent(const char* body) {
    Pub message{"", "q", body};
    message.priority = 5;
    submitter_.send(publish_frame(1, message));
    run();
  }
  bool awaits_new_term() {
    return Redefinition::awaits_new_term(*broker(queue_.leader).queues().served(uid_));
  }

  std::optional<AlterationPlan> answer;
};

TEST_F(AlteredQueueTest, ANewTypeKeepsMessagesAndConsumers) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {1});
  submit({"a", "b", "c"});
  std::uint64_t tag = 0;
  for (const char* type : {"quorum", "classic"}) {
    ASSERT_TRUE(set("x-queue-type", FieldValue(type)));
    EXPECT_FALSE(awaits_new_term());
    for (const MemberId member : {1, 2, 3})
      EXPECT_STREQ(queue_type_name(broker(member).endpoint("/", "q")->def().type), type);
    worker.send(1, amqp::BasicAck{++tag, false});
    run();
    check();
  }
  EXPECT_EQ(bodies(worker.receive()), (Texts{"a", "b", "c"}));
}

TEST_F(AlteredQueueTest, ThePolicyOfTheNewTypeAppliesAtThisLeaderAndTheNext) {
  begin(GracePlot::leader_stays);
  everywhere(
      metadata::PutPolicy{{"/", "short", ".*", "quorum_queues", R"({"max-length":2})", 0, false}});
  submit({"a", "b", "c"});
  ASSERT_TRUE(set("x-queue-type", FieldValue("quorum")));
  EXPECT_EQ(stats().ready, 2U);
  elect(1);
  run();
  submit({"d"});
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), (Texts{"c", "d"}));
}

TEST_F(AlteredQueueTest, ATransientQueueObeysItsNewLimit) {
  begin(GracePlot::without_replicas);
  submit({"a", "b"});
  ASSERT_TRUE(set("x-max-length", FieldValue(std::int64_t{1})));
  EXPECT_EQ(bodies(worker_on(1, {}).receive()), Texts{"b"});
}

TEST_F(AlteredQueueTest, PrioritiesBeginWithTheNextTermAndThenPreventAChange) {
  begin(GracePlot::leader_stays);
  submit({"a", "b"});
  set("x-max-priority", FieldValue(std::int64_t{5}));
  EXPECT_FALSE(answer.has_value());
  EXPECT_TRUE(awaits_new_term());
  submit_urgent("urgent");
  elect(1);
  run();
  EXPECT_FALSE(awaits_new_term());
  EXPECT_TRUE(is_altered());
  EXPECT_FALSE(set("x-max-priority", FieldValue(std::int64_t{2})));
  EXPECT_TRUE(answer.has_value());
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), (Texts{"urgent", "a", "b"}));
}

TEST_F(AlteredQueueTest, APriorityKeepsItsRankWhileTheNewTermIsPending) {
  level_ = metadata::CompatLevel::v4_3;
  begin(GracePlot::leader_stays);
  submit({"a"});
  set("x-queue-type", FieldValue("quorum"));
  submit_urgent("urgent");
  elect(1);
  run();
  ASSERT_TRUE(is_altered());
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), (Texts{"urgent", "a"}));
}

TEST_F(AlteredQueueTest, TheAnswerSaysSoIfTheNewTermDoesNotComeInTime) {
  begin(GracePlot::leader_stays);
  set("x-max-priority", FieldValue(std::int64_t{5}));
  elapse(NewTermWaits::kLimitMs + 1'000);
  ASSERT_TRUE(is_altered());
  EXPECT_NE(answer.value_or(AlterationPlan()).notes.back().find("not in effect"),
            std::string::npos);
}

TEST_F(AlteredQueueTest, MessageGroupsDeliverPriorityZeroInOrderAfterAChangeOfType) {
  level_ = metadata::CompatLevel::v4_3;
  FieldTable arguments;
  arguments.set("x-group-by", FieldValue("routing-key"));
  begin(GracePlot::leader_stays, arguments);
  for (const char* body : {"a", "b", "c"}) {
    Pub message{"", "q", body};
    message.sends_priority = true;
    submitter_.send(publish_frame(1, message));
  }
  run();
  set("x-queue-type", FieldValue("quorum"));
  elect(1);
  run();
  ASSERT_EQ(listed().type, metadata::QueueType::quorum);
  TestClient& worker = worker_on(3, {1});
  for (const std::uint64_t tag : {1, 2}) {
    worker.send(1, amqp::BasicAck{tag, false});
    run();
  }
  EXPECT_EQ(bodies(worker.receive()), (Texts{"a", "b", "c"}));
}

TEST_F(AlteredQueueTest, TheFormerDeclarationIsRecordedAndWorksUntilItEnds) {
  begin(GracePlot::leader_stays);
  ASSERT_TRUE(set("x-queue-type", FieldValue("quorum")));
  EXPECT_EQ(listed().former.front().last_used_ms, 0);
  EXPECT_TRUE(accepts_plain_declaration());
  const std::int64_t first_use = listed().former.front().last_used_ms;
  EXPECT_NE(first_use, 0);
  elapse(1'000);
  EXPECT_TRUE(accepts_plain_declaration());
  EXPECT_EQ(listed().former.front().last_used_ms, first_use);
  alter({.ends_former = true});
  EXPECT_FALSE(accepts_plain_declaration());
  const RefusedDeclaration* refusal = broker(1).totals.redeclarations.find_refused(listed());
  ASSERT_NE(refusal, nullptr);
  EXPECT_EQ(refusal->command, "rabbitmqctl alter_queue -p / q --type classic");
}

TEST_F(AlteredQueueTest, AGlobalPrefetchWorksWhileTheQueueMayBeDeclaredAsClassic) {
  begin(GracePlot::leader_stays);
  ASSERT_TRUE(set("x-queue-type", FieldValue("quorum")));
  TestClient& worker = client_on(1);
  ask(worker, amqp::BasicQos{0, 1, true});
  worker.send(1, amqp::BasicConsume{0, "q", "worker", false, false, false, true, {}});
  submit({"a", "b"});
  EXPECT_EQ(bodies(worker.receive()), Texts{"a"});
}

}  // namespace
}  // namespace warren::broker::test
