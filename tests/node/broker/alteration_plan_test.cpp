// The verdicts of the planner for alterations.

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "base/table_json.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/alteration/planner.h"
#include "node/broker/policies/argument_limit.h"

namespace warren::broker {
namespace {

class AlterationPlanTest : public testing::Test {
 protected:
  using Verdict = AlterationPlan::Verdict;
  static constexpr const char* kToQuorum = R"("x-queue-type":"quorum")";

  static FieldTable parsed(const std::string& members) {
    return *json_to_table(boost::json::parse("{" + members + "}").as_object());
  }
  AlterationPlan plan(const Alteration& request) {
    return plan_alteration(queue_, request, context_);
  }
  Verdict verdict(const std::string& members) { return plan({parsed(members)}).verdict; }

  metadata::Catalogue catalogue_;
  AlterationContext context_{catalogue_};
  metadata::QueueDef queue_{.vhost = "/", .name = "q", .replicas = {1}};
};

TEST_F(AlterationPlanTest, AnAlterationAddsNoArgumentBeyondTheLimit) {
  const auto fill = [this](std::size_t count) {
    for (std::size_t n = queue_.arguments.size(); n < count; ++n)
      queue_.arguments.entries().emplace_back("a" + std::to_string(n), FieldValue(true));
  };
  fill(kArgumentCountMax - 1);
  EXPECT_EQ(verdict(R"("b":1)"), Verdict::allowed);
  EXPECT_NE(plan({parsed(R"("b":1,"c":1)")}).reason.find("the limit is 1024"), std::string::npos);
  fill(2 * kArgumentCountMax);  // as an earlier release may have stored it
  EXPECT_EQ(verdict(R"("b":1)"), Verdict::refused);
  const AlterationPlan replaced = plan({parsed(R"("a7":false,"a8":true,"b":1)"), {"a10"}});
  EXPECT_EQ(replaced.verdict, Verdict::allowed);
  std::vector<std::string> names;
  names.reserve(replaced.changes.size());
  for (const ArgumentChange& change : replaced.changes) names.push_back(change.name);
  EXPECT_EQ(names, (std::vector<std::string>{"a10", "a7", "b"}));
}

TEST_F(AlterationPlanTest, OnlyANewOrLowerLimitNeedsForce) {
  queue_.type = metadata::QueueType::quorum;
  for (const std::string name :
       {"x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-delivery-limit"}) {
    SCOPED_TRACE(name);
    const std::string key = '"' + name + "\":";
    queue_.arguments = {};
    EXPECT_EQ(verdict(key + "10"), Verdict::needs_force);
    queue_.arguments.set(name, FieldValue(std::int32_t{10}));
    EXPECT_EQ(verdict(key + "9"), Verdict::needs_force);
    EXPECT_EQ(verdict(key + "10"), Verdict::unchanged);
    EXPECT_EQ(verdict(key + "11"), Verdict::allowed);
    EXPECT_EQ(plan({.remove = {name}}).verdict, Verdict::allowed);
    EXPECT_EQ(plan({.set = parsed(key + "9"), .force = true}).verdict, Verdict::allowed);
  }
}

TEST_F(AlterationPlanTest, ALengthLimitRefusesClientsOrDropsMessages) {
  queue_.arguments = parsed(R"("x-max-length":10,"x-overflow":"reject-publish")");
  EXPECT_EQ(verdict(R"("x-max-length":11)"), Verdict::allowed);
  EXPECT_EQ(plan({parsed(R"("x-max-length":1)")}).reason, "The change could refuse a client.");
  EXPECT_EQ(plan({.remove = {"x-overflow"}}).reason, "The change could drop messages.");
}

TEST_F(AlterationPlanTest, AValueWithoutEffectIsRefusedEvenWithForce) {
  queue_.type = metadata::QueueType::quorum;
  const metadata::PolicyDef policy{.definition = R"({"consumer-timeout":9,"requeue-to":"front"})"},
      bounds{.definition = R"({"replicas":3})", .is_operator = true};
  context_.policies_before = context_.policies_after = {&policy, &bounds};
  for (const char* members :
       {R"("x-consumer-timeout":"5m")", R"("x-consumer-timeout":0)", R"("x-consumer-timeout":10)",
        R"("x-delivery-limit":"5")", R"("x-delivery-limit":1.5)", R"("x-member-placement-tag":1)",
        R"("x-quorum-target-group-size":0)", R"("x-quorum-target-group-size":1)",
        R"("x-max-lenght":1)", R"("x-requeue-to":"back")", R"("x-delayed-retry-min":1)",
        R"("x-deduplication-header":"h")"}) {
    const AlterationPlan refusal = plan({.set = parsed(members), .force = true});
    EXPECT_EQ(refusal.verdict, Verdict::refused) << members;
    EXPECT_NE(refusal.reason.find("no effect"), std::string::npos) << members;
  }
  for (const char* members :
       {R"("x-consumer-timeout":9)", R"("x-consumer-timeout":8)", R"("x-delivery-limit":-1)",
        R"("x-quorum-target-group-size":3)", R"("x-requeue-to":"front")",
        R"("x-delayed-retry-type":"disabled")"}) {
    EXPECT_EQ(verdict(members), Verdict::allowed) << members;
    EXPECT_EQ(plan({parsed(members)}).notes, std::vector<std::string>()) << members;
  }
}

TEST_F(AlterationPlanTest, AValueThatOnlyDeclarationsMustMatchIsAllowedWithANote) {
  const metadata::PolicyDef policy{.definition = R"({"message-ttl":5})"};
  context_.policies_before = context_.policies_after = {&policy};
  for (const char* members :
       {R"("x-queue-mode":"lazy")", R"("x-message-ttl":6)", R"("x-overflow":"reject-publish")"}) {
    const AlterationPlan allowed = plan({parsed(members)});
    EXPECT_EQ(allowed.verdict, Verdict::allowed) << members;
    EXPECT_NE(allowed.notes.at(0).find("no effect"), std::string::npos) << members;
  }
}

TEST_F(AlterationPlanTest, WeakerDeadLetteringNeedsForce) {
  EXPECT_EQ(verdict(R"("x-dead-letter-exchange":"dead")"), Verdict::allowed);
  queue_.arguments =
      parsed(R"("x-dead-letter-exchange":"dead","x-dead-letter-strategy":"at-least-once")");
  EXPECT_EQ(plan({.remove = {"x-dead-letter-exchange"}}).verdict, Verdict::needs_force);
  EXPECT_EQ(verdict(kToQuorum), Verdict::needs_force);
}

TEST_F(AlterationPlanTest, AnotherRouteForDeadLettersNeedsForce) {
  queue_.arguments = parsed(R"("x-dead-letter-exchange":"dead")");
  EXPECT_EQ(verdict(R"("x-dead-letter-exchange":"other")"), Verdict::needs_force);
  EXPECT_EQ(verdict(R"("x-dead-letter-routing-key":"k")"), Verdict::needs_force);
}

TEST_F(AlterationPlanTest, AnExpiringQueueNeedsForceToBecomeAQuorumQueue) {
  queue_.arguments = parsed(R"("x-expires":1000)");
  EXPECT_EQ(verdict(kToQuorum), Verdict::needs_force);
}

TEST_F(AlterationPlanTest, TheLimitsThatComeWithANewTypeNeedForce) {
  EXPECT_EQ(verdict(kToQuorum), Verdict::allowed);
  queue_.level = metadata::CompatLevel::v4_2;
  EXPECT_EQ(verdict(kToQuorum), Verdict::needs_force);
  const std::string unlimited = R"("x-queue-type":"quorum","x-delivery-limit":-1)";
  EXPECT_EQ(verdict(unlimited), Verdict::allowed);
  const metadata::PolicyDef policy{.name = "short", .definition = R"({"max-length":5})"};
  context_.policies_after.policy = &policy;
  EXPECT_EQ(verdict(unlimited), Verdict::needs_force);
}

TEST_F(AlterationPlanTest, AProtectedQueueRefusesRisksAndKeepsItsProtection) {
  const metadata::PolicyDef policy{.name = "keep", .definition = R"({"protected":true})"};
  context_.policies_before.policy = &policy;
  EXPECT_EQ(verdict(kToQuorum), Verdict::refused);
  context_.policies_after.policy = &policy;
  EXPECT_EQ(verdict(kToQuorum), Verdict::allowed);
  EXPECT_EQ(plan({.set = parsed(R"("x-message-ttl":1)"), .force = true}).verdict, Verdict::refused);
}

TEST_F(AlterationPlanTest, InvalidRequestsAreRefusedWithAnotherWay) {
  for (const char* members : {R"("x-queue-type":"stream")", R"("x-queue-type":"fast")",
                              R"("x-queue-type":1)", R"("x-message-ttl":-1)", R"("message-ttl":1)",
                              R"("x-max-age":"1h")", R"("x-warren-inert":true)",
                              R"("x-dead-letter-routing-key":"k")", R"("x-group-by":"colour")"}) {
    const AlterationPlan refusal = plan({.set = parsed(members), .force = true});
    EXPECT_EQ(refusal.verdict, Verdict::refused) << members;
    EXPECT_NE(refusal.other_way, "") << members;
  }
  EXPECT_EQ(verdict(R"("note":")" + std::string(70'000, 'n') + '"'), Verdict::refused);
}

TEST_F(AlterationPlanTest, StreamsAndTemporaryQueuesKeepTheirType) {
  std::vector<metadata::QueueDef> queues(5, queue_);
  queues[0].type = metadata::QueueType::stream;
  queues[1].durable = false;
  queues[2].exclusive = true;
  queues[3].auto_delete = true;
  queues[4].name = "mqtt-subscription-aqos1";
  for (const metadata::QueueDef& one : queues) {
    queue_ = one;
    EXPECT_EQ(verdict(kToQuorum), Verdict::refused);
  }
}

TEST_F(AlterationPlanTest, MessagesAndConsumersPreventOnlyTheChangesThatConcernThem) {
  for (const bool is_used : {false, true}) {
    context_.occupancy = {is_used, is_used, false};
    for (const char* members : {R"("x-max-priority":5)", R"("x-single-active-consumer":true)"})
      EXPECT_EQ(verdict(members), is_used ? Verdict::refused : Verdict::allowed) << members;
    EXPECT_EQ(verdict(kToQuorum), Verdict::allowed);
  }
  context_.occupancy.has_exclusive_consumer = true;
  EXPECT_EQ(verdict(kToQuorum), Verdict::refused);
}

TEST_F(AlterationPlanTest, FormerArgumentsAreLimitedAndNeverEndSilently) {
  const auto length = [](std::size_t n) {
    return Alteration{.set = parsed("\"x-max-length\":" + std::to_string(n)), .force = true};
  };
  for (std::size_t n = 1; n <= metadata::kFormerArgumentsMax; ++n) queue_ = plan(length(n)).result;
  EXPECT_EQ(queue_.former.size(), metadata::kFormerArgumentsMax);
  EXPECT_LT(queue_.former.front().replaced_ms, queue_.former.back().replaced_ms);
  EXPECT_EQ(plan(length(100)).verdict, Verdict::refused);
  EXPECT_EQ(plan(length(1)).verdict, Verdict::allowed);
  const AlterationPlan ended = plan({.ends_former = true});
  EXPECT_EQ(ended.ended_former, metadata::kFormerArgumentsMax);
  EXPECT_TRUE(ended.result.former.empty());
}

TEST_F(AlterationPlanTest, TheSuggestedAlterationResolvesTheDeclaration) {
  queue_.arguments = parsed(R"("x-queue-mode":"lazy","x-expires":5,"x-message-ttl":1)");
  metadata::QueueDef requested = queue_;
  requested.type = metadata::QueueType::quorum;
  requested.arguments = parsed(R"("x-message-ttl":2)");
  const AlterationPlan resolved = plan(alteration_towards(queue_, requested));
  EXPECT_EQ(resolved.verdict, Verdict::allowed);
  EXPECT_EQ(resolved.changes.size(), 4U);
  EXPECT_FALSE(metadata::find_inequivalence(resolved.result, requested));
}

}  // namespace
}  // namespace warren::broker
