// Checks every row of the table of queue arguments: a declare validates it, a policy accepts its
// key, and the right value wins when both are set. A row that only one of these paths knows fails
// here.

#include "cluster/metadata/argument_table.h"

#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <utility>

#include "node/broker/policies/policy.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {
namespace {

using metadata::Decides;
using metadata::PolicyDef;
using metadata::QueueArgument;
using metadata::QueueDef;
using metadata::QueueType;
using metadata::Values;
using Kind = Values::Kind;

constexpr QueueType kTypes[] = {QueueType::classic, QueueType::quorum, QueueType::stream};

/// One value, as an argument and as a policy write it.
struct Sample {
  FieldValue argument;
  std::string json;
};
Sample word(std::string_view text) { return {std::string(text), '"' + std::string(text) + '"'}; }
Sample number(std::int64_t n) { return {n, std::to_string(n)}; }

/// Two different values that are allowed; of numbers the lower one first.
std::pair<Sample, Sample> samples(const Values& values) {
  switch (values.kind) {
    case Kind::boolean: return {{false, "false"}, {true, "true"}};
    case Kind::text: return {word("a"), word("b")};
    case Kind::word: return {word(values.words.front()), word(values.words.back())};
    case Kind::age: return {word("1h"), word("2h")};
    case Kind::group_by: return {word("routing-key"), word("header:a")};
    default: return {number(1), number(2)};
  }
}

QueueDef queue(QueueType type) {
  QueueDef def;
  def.vhost = "/";
  def.name = "q";
  def.type = type;
  return def;
}

std::string policy_with(const QueueArgument& row, const std::string& json) {
  const std::string needed = row.needs == "x-group-by" ? R"("group-by":"group-id",)" : "";
  return "{" + needed + '"' + std::string(row.policy.name) + "\":" + json + "}";
}

TEST(ArgumentTable, declares_check_every_row) {
  for (const QueueArgument& row : metadata::queue_arguments()) {
    for (const QueueType type : kTypes) {
      SCOPED_TRACE(std::string(row.name) + " on " + metadata::queue_type_name(type));
      QueueDef def = queue(type);
      if (!row.needs.empty())
        def.arguments.set(std::string(row.needs),
                          samples(metadata::find_queue_argument(row.needs)->values).first.argument);
      def.arguments.set(std::string(row.name), samples(row.values).first.argument);
      EXPECT_EQ(validate_queue_arguments(def).has_value(), includes(row.types, type));
      def.arguments.set(std::string(row.name), FieldValue());
      EXPECT_EQ(validate_queue_arguments(def).has_value(),
                includes(row.types, type) && row.values.kind == Kind::any);
    }
  }
}

TEST(ArgumentTable, policies_have_every_key) {
  for (const QueueArgument& row : metadata::queue_arguments()) {
    if (row.policy.name.empty()) continue;
    SCOPED_TRACE(row.policy.name);
    const std::string good = policy_with(row, samples(row.policy.values).first.json);
    EXPECT_TRUE(parse_policy_definition(good, false));
    EXPECT_EQ(parse_policy_definition(good, true).has_value(),
              row.policy.operators != metadata::Operators::refused);
    EXPECT_FALSE(parse_policy_definition(policy_with(row, "{}"), false));
    for (const QueueType type : kTypes)
      EXPECT_EQ(suits_queue_type(*parse_policy_definition(good, false), type),
                includes(row.policy.types, type));
  }
}

/// The effective settings that result from the arguments and policies.
auto outcome(const QueueArgument& row, QueueType type, const Sample* argument,
             const Sample* in_policy) {
  QueueDef def = queue(type);
  // Some arguments count only together with these.
  def.arguments.set("x-dead-letter-exchange", "x");
  def.arguments.set("x-overflow", "reject-publish");
  def.arguments.set("x-delayed-retry-type", "all");
  def.arguments.set("x-delayed-retry-min", std::int32_t{1000});
  if (row.needs == "x-group-by") def.arguments.set("x-group-by", "group-id");
  def.arguments.erase(row.name);
  if (argument != nullptr) def.arguments.set(std::string(row.name), argument->argument);
  PolicyDef policy;
  if (in_policy != nullptr) policy.definition = policy_with(row, in_policy->json);
  const AppliedPolicies policies{in_policy == nullptr ? nullptr : &policy, nullptr};
  return std::tuple(effective_settings(def, policies), effective_copies(def, policies),
                    queue_locator(def, policies));
}

TEST(ArgumentTable, argument_and_policy_count_as_the_row_says) {
  for (const QueueArgument& row : metadata::queue_arguments()) {
    if (row.policy.name.empty()) continue;
    const auto [low, high] = samples(row.policy.values);
    for (const QueueType type : kTypes) {
      if (!includes(row.policy.types, type)) continue;
      SCOPED_TRACE(std::string(row.name) + " on " + metadata::queue_type_name(type));
      const auto lower = outcome(row, type, nullptr, &low);
      const auto higher = outcome(row, type, nullptr, &high);
      EXPECT_EQ(outcome(row, type, &low, nullptr), lower);
      EXPECT_EQ(outcome(row, type, &high, nullptr), higher);
      EXPECT_EQ(lower == higher, row.decides[type] == Decides::nobody) << "without effect";
      const bool argument = row.decides[type] == Decides::argument;
      const bool policy = row.decides[type] == Decides::policy;
      EXPECT_EQ(outcome(row, type, &low, &high), policy ? higher : lower);
      EXPECT_EQ(outcome(row, type, &high, &low), argument ? higher : lower);
    }
  }
}

}  // namespace
}  // namespace warren::broker
