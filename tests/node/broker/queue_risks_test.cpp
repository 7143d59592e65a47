// The risks of changed settings, for every row of the argument table.

#include "node/broker/risks/queue_risks.h"

#include <gtest/gtest.h>

#include "node/broker/policies/queue_arguments.h"
#include "tests/node/broker/argument_samples.h"

namespace warren::broker {
namespace {

class QueueRisksTest : public testing::Test {
 protected:
  using Type = metadata::QueueType;

  /// The valid queues with these arguments that differ only in the row's value, or lack it.
  static std::vector<metadata::QueueDef> variants(const metadata::QueueArgument& row, Type type,
                                                  const char* others) {
    std::vector<metadata::QueueDef> all{samples::queue_of(type, others)};
    all[0].arguments.erase(row.name);
    for (const std::string& value : samples::values_of(row.values)) {
      metadata::QueueDef def = all[0];
      def.arguments.set(std::string(row.name),
                        *samples::table_of(samples::member("v", value)).find("v"));
      all.push_back(std::move(def));
    }
    std::erase_if(all, [](const auto& def) { return !validate_queue_arguments(def); });
    return all;
  }

  metadata::Risks between(const metadata::QueueDef& before, const metadata::QueueDef& after) {
    return kinds_of_risks(find_risks({before, {}}, {after, {}}, context_));
  }

  /// The risks of replacing one policy with another. "" stands for no policy.
  metadata::Risks of_policies(const metadata::QueueDef& queue, const std::string& before,
                              const std::string& after) {
    const metadata::PolicyDef old{.definition = "{" + before + "}"},
        now{.definition = "{" + after + "}"};
    return kinds_of_risks(find_risks({queue, {&old}}, {queue, {&now}}, context_));
  }

  metadata::Catalogue catalogue_;
  RiskContext context_{catalogue_, 1'800'000, {true, true}};
};

TEST_F(QueueRisksTest, TheChangesOfEachArgumentHaveExactlyTheRisksOfItsRow) {
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) {
    if (row.name == "x-queue-type") continue;  // The next test changes the type.
    metadata::Risks found = metadata::risk::kNone;
    for (const Type type : kQueueTypes)
      for (const char* others : {"", R"("x-dead-letter-exchange":"dead","x-max-length":9)",
                                 R"("x-overflow":"reject-publish")", R"("x-group-by":"group-id")",
                                 R"("x-message-deduplication":true)",
                                 R"("x-delayed-retry-type":"all","x-delayed-retry-min":1)"}) {
        const auto queues = variants(row, type, others);
        for (const metadata::QueueDef& before : queues) {
          EXPECT_EQ(between(before, before), metadata::risk::kNone) << row.name;
          for (const metadata::QueueDef& after : queues) found |= between(before, after);
        }
      }
    EXPECT_EQ(risk_kinds_text(found), risk_kinds_text(row.risks)) << row.name;
  }
}

TEST_F(QueueRisksTest, ANewTypeHasTheRisksOfThePolicyThatComesWithIt) {
  const metadata::PolicyDef policy{
      .definition = R"({"dead-letter-exchange":"dead","message-ttl":1,"replicas":1,
                        "requeue-to":"back","consumer-timeout":1})"};
  const auto classic = samples::queue_of(Type::classic), quorum = samples::queue_of(Type::quorum);
  EXPECT_EQ(between(classic, quorum), metadata::risk::kNone);
  EXPECT_EQ(kinds_of_risks(find_risks({classic, {}}, {quorum, {&policy}}, context_)),
            metadata::queue_argument("x-queue-type").risks);
}

TEST_F(QueueRisksTest, OnlyTheHarmfulDirectionOfAChangeIsARisk) {
  const auto queue = samples::queue_of(Type::quorum);
  for (const auto& [safe, risky] : std::vector<std::pair<std::string, std::string>>{
           {R"("replicas":5)", R"("replicas":3)"},
           {R"("group-by":"group-id")", ""},
           {R"("group-by":"group-id")", R"("group-by":"group-id","group-window":2)"},
           {R"("dead-letter-exchange":"dead")", ""},
           {R"("protected":true)", R"("protected":false)"},
           {R"("confirm-after":"all-disc")", ""},
           {"", R"("requeue-to":"back")"},
           {"", R"("x-message-deduplication":true)"},
           {"", R"("delayed-retry-type":"all","delayed-retry-min":1)"},
           {R"("consumer-timeout":2)", R"("consumer-timeout":1)"}}) {
    EXPECT_NE(of_policies(queue, safe, risky), metadata::risk::kNone) << safe << " to " << risky;
    EXPECT_EQ(of_policies(queue, risky, safe), metadata::risk::kNone) << risky << " to " << safe;
  }
  EXPECT_EQ(of_policies(queue, R"("min-confirm-discs":2)", ""), metadata::risk::kFailover);
  EXPECT_EQ(of_policies(queue, "", R"("min-confirm-discs":2)"), metadata::risk::kRefuses);
}

TEST_F(QueueRisksTest, AValueThatTheQueueDoesNotObeyIsNoRisk) {
  const auto queue = samples::queue_of(Type::classic, R"("x-max-length":5,"x-replicas":3)");
  EXPECT_EQ(of_policies(queue, "", R"("max-length":6,"replicas":1)"), metadata::risk::kNone);
  EXPECT_EQ(of_policies(queue, R"("protected":true)", R"("protected":true,"expires":1)"),
            metadata::risk::kNone);
}

TEST_F(QueueRisksTest, AnInertQueueIsJudgedAsIfItWereActive) {
  const auto queue = samples::queue_of(Type::classic, R"("x-warren-inert":true)");
  EXPECT_EQ(of_policies(queue, "", R"("message-ttl":1)"), metadata::risk::kDrops);
}

TEST_F(QueueRisksTest, AClientIsAtRiskOnlyIfItConsumesInTheAffectedWay) {
  const auto plain = samples::queue_of(Type::classic);
  const auto grouped = samples::queue_of(Type::classic, R"("x-group-by":"group-id")");
  const auto hasty = samples::queue_of(Type::classic, R"("x-consumer-timeout":1000)");
  context_.consumers = {};
  EXPECT_EQ(between(plain, hasty), metadata::risk::kNone);
  context_.consumers.any = true;
  EXPECT_EQ(between(plain, hasty), metadata::risk::kRefuses);
  EXPECT_EQ(between(plain, grouped), metadata::risk::kNone);
  context_.consumers.any_auto_ack = true;
  EXPECT_EQ(between(plain, grouped), metadata::risk::kRefuses);
}

}  // namespace
}  // namespace warren::broker
