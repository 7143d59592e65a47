// No argument, ordinary policy or change of type loosens a key of an operator policy.

#include "node/broker/policies/operator_bounds.h"

#include <gtest/gtest.h>

#include <map>
#include <tuple>

#include "node/broker/alteration/planner.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/policies/queue_arguments.h"
#include "tests/node/broker/argument_samples.h"

namespace warren::broker {
namespace {

class OperatorBoundsTest : public testing::Test {
 protected:
  using Type = metadata::QueueType;

  static metadata::PolicyDef policy_of(const std::string& members, bool is_operator) {
    return {.name = "p", .definition = "{" + members + "}", .is_operator = is_operator};
  }
  static auto obeyed(const metadata::QueueDef& queue, const AppliedPolicies& policies) {
    return std::tuple(effective_settings(queue, policies), effective_copies(queue, policies),
                      protecting_policy(queue, policies) != nullptr);
  }

  /// The strictest sample of each operator key, with the keys that it needs. Every other value is
  /// looser, or means that the user has set nothing.
  static std::map<std::string, std::string> strictest_bounds() {
    const std::string retry =
        R"("delayed-retry-type":"all","delayed-retry-min":5,"delayed-retry-max":5)";
    std::map<std::string, std::string> all{
        {"delayed-retry-type", retry},
        {"delayed-retry-min", retry},
        {"delayed-retry-max", retry},
        {"group-window", R"("group-by":"group-id","group-window":1)"}};
    for (const auto& entry : boost::json::object(boost::json::parse(R"({
        "expires":1, "message-ttl":0, "max-length":0, "max-length-bytes":0, "delivery-limit":0,
        "max-in-memory-length":0, "max-in-memory-bytes":0, "overflow":"reject-publish",
        "queue-version":2, "max-age":"1s", "stream-max-segment-size-bytes":1, "requeue-to":"front",
        "group-by":"group-id", "consumer-timeout":1, "replicas":5, "target-group-size":5,
        "member-placement-tag":"rack", "ha-mode":"all", "confirm-after":"all-disc",
        "min-confirm-discs":5, "max-delivery-rate":1, "max-unacked":1, "protected":true,
        "stuck-after":1, "deduplication-window":1})")
                                                     .as_object()))
      all[entry.key()] = samples::member(entry.key(), boost::json::serialize(entry.value()));
    return all;
  }

  /// Tries the member as an argument and as an ordinary policy. Returns the number of valid tries.
  static int expect_bound_holds(const std::string& bound, const std::string& argument,
                                const std::string& in_policy) {
    const metadata::PolicyDef operators = policy_of(bound, true),
                              users = policy_of(in_policy, false);
    const auto definition = parse_policy_definition(operators.definition, true);
    EXPECT_TRUE(definition) << bound;
    int tries = 0;
    for (const Type type : kQueueTypes) {
      if (!definition || !suits_queue_type(*definition, type)) continue;
      SCOPED_TRACE(bound + " on " + metadata::queue_type_name(type));
      const auto plain = samples::queue_of(type), declared = samples::queue_of(type, argument);
      const auto wanted = obeyed(plain, {nullptr, &operators});
      if (!argument.empty() && validate_queue_arguments(declared)) {
        EXPECT_TRUE(obeyed(declared, {nullptr, &operators}) == wanted) << argument;
        ++tries;
      }
      if (parse_policy_definition(users.definition, false)) {
        EXPECT_TRUE(obeyed(plain, {&users, &operators}) == wanted) << in_policy;
        ++tries;
      }
    }
    return tries;
  }
};

TEST_F(OperatorBoundsTest, NoValueOfAnArgumentOrOfItsPolicyKeyLoosensTheKey) {
  const auto bounds = strictest_bounds();
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) {
    if (row.policy.operators == metadata::Operators::refused) continue;
    const std::string key(row.policy.name);
    ASSERT_TRUE(bounds.contains(key)) << key;
    const std::string needed = row.needs.empty() ? "" : R"(group-by":"routing-key",)";
    int tries = 0;
    for (const std::string& value : samples::values_of(row.values))
      tries += expect_bound_holds(
          bounds.at(key),
          (needed.empty() ? "" : "\"x-" + needed) + samples::member(row.name, value),
          (needed.empty() ? "" : '"' + needed) + samples::member(key, value));
    EXPECT_GT(tries, 0) << key;
  }
}

TEST_F(OperatorBoundsTest, NoOrdinaryPolicyLoosensAKeyWithoutAnArgument) {
  const auto bounds = strictest_bounds();
  for (const auto& [key, value] : {std::pair{"confirm-after", R"("leader")"},
                                   {"min-confirm-discs", "1"},
                                   {"max-delivery-rate", "1.5"},
                                   {"max-unacked", "2"},
                                   {"protected", "false"},
                                   {"stuck-after", "0"}})
    EXPECT_GT(expect_bound_holds(bounds.at(key), "", samples::member(key, value)), 0) << key;
}

TEST_F(OperatorBoundsTest, NoOtherNameForTheNumberOfCopiesLowersIt) {
  for (const char* bound :
       {R"("replicas":3)", R"("target-group-size":3)", R"("ha-mode":"all")",
        R"("ha-mode":"exactly","ha-params":3)", R"("ha-mode":"nodes","ha-params":["a","b","c"])"}) {
    for (const char* name : {"x-replicas", "x-quorum-target-group-size",
                             "x-quorum-initial-group-size", "x-initial-cluster-size"})
      expect_bound_holds(bound, samples::member(name, "1"), "");
    for (const char* members :
         {R"("replicas":1)", R"("target-group-size":1)", R"("initial-cluster-size":1)",
          R"("ha-mode":"exactly","ha-params":1)"})
      EXPECT_GT(expect_bound_holds(bound, "", members), 0);
  }
}

TEST_F(OperatorBoundsTest, ARelatedKeyDoesNotUndoTheBound) {
  expect_bound_holds(R"("group-by":"group-id")", R"("x-group-by":"group-id","x-group-window":9)",
                     R"("group-by":"group-id","group-window":9)");
  const auto operators = policy_of(R"("delayed-retry-type":"all","delayed-retry-min":5)", true);
  const auto queue = samples::queue_of(Type::quorum, R"("x-delayed-retry-max":0)");
  EXPECT_EQ(effective_settings(queue, nullptr, &operators).retry, (RetryWait{5, 5}));
}

TEST_F(OperatorBoundsTest, AStricterValueOfTheUserStays) {
  const auto operators =
      policy_of(R"("replicas":1,"overflow":"drop-head","consumer-timeout":9)", true);
  const auto queue = samples::queue_of(
      Type::classic, R"("x-replicas":3,"x-overflow":"reject-publish","x-consumer-timeout":5)");
  const auto [settings, copies, is_protected] = obeyed(queue, {nullptr, &operators});
  EXPECT_EQ(copies.copies, 3);
  EXPECT_EQ(settings.overflow, Overflow::reject_publish);
  EXPECT_EQ(settings.consumer_timeout_ms, 5);
}

TEST_F(OperatorBoundsTest, AShortListOfNodesTakesNoCopyFromAQueueThatAsksForMore) {
  const auto operators = policy_of(R"("ha-mode":"nodes","ha-params":["a"])", true);
  const auto queue = samples::queue_of(Type::classic, R"("x-replicas":3)");
  EXPECT_EQ(effective_copies(queue, {nullptr, &operators}).copies, 3);
}

TEST_F(OperatorBoundsTest, NoChangeOfTypeLeavesAKey) {
  const metadata::Catalogue catalogue;
  const auto verdict = [&](const metadata::PolicyDef& before, const metadata::PolicyDef* after) {
    return plan_alteration(samples::queue_of(Type::quorum),
                           {.set = samples::table_of(R"("x-queue-type":"classic")"), .force = true},
                           {catalogue, {nullptr, &before}, {nullptr, after}})
        .verdict;
  };
  for (const auto& [key, members] : strictest_bounds()) {
    const metadata::PolicyDef bounds = policy_of(members, true), same = bounds;
    EXPECT_EQ(verdict(bounds, nullptr), AlterationPlan::Verdict::refused) << key;
    EXPECT_EQ(verdict(bounds, &same), AlterationPlan::Verdict::allowed) << key;
  }
  const auto five = policy_of(R"("consumer-timeout":5)", true),
             six = policy_of(R"("consumer-timeout":6)", true),
             none = policy_of(R"("consumer-timeout":0)", true);
  EXPECT_EQ(verdict(five, &six), AlterationPlan::Verdict::refused);
  EXPECT_EQ(verdict(five, &none), AlterationPlan::Verdict::refused);
  EXPECT_EQ(verdict(six, &five), AlterationPlan::Verdict::allowed);
}

}  // namespace
}  // namespace warren::broker
