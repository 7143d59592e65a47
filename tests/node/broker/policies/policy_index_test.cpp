// The index of policies: it chooses as trying every policy would, with few comparisons.

#include "node/broker/policies/policy_index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "node/broker/definitions/admission.h"
#include "node/broker/policies/required_text.h"

namespace warren::broker {
namespace {

class PolicyLines final : public Logger {
 public:
  bool enabled(LogLevel, LogArea) const override { return true; }
  void write(LogLevel, LogArea, std::string_view line) override { lines.emplace_back(line); }
  std::vector<std::string> lines;
};

class PolicyIndexTest : public testing::Test {
 protected:
  PolicyIndexTest() { add_vhost(); }
  void add_vhost() {
    metadata::PutVhost put;
    put.def.name = "/";
    change(put);
  }
  void change(const metadata::Command& command) {
    if (const auto applied = catalogue_.apply(command); applied && applied->changed)
      index_.note(command, catalogue_);
  }
  void put(std::string name, std::string pattern, std::int64_t priority = 0,
           std::string definition = R"({"max-length":1})") {
    change(metadata::PutPolicy{
        {"/", std::move(name), std::move(pattern), "all", std::move(definition), priority, false}});
  }
  std::string chosen(std::string name, metadata::QueueType type = metadata::QueueType::classic) {
    metadata::QueueDef def;
    def.name = std::move(name);
    def.type = type;
    const auto* policy = index_.choose(*catalogue_.find_vhost("/"), def).policy;
    return policy == nullptr ? "" : policy->name;
  }

  metadata::Catalogue catalogue_;
  PolicyLines log_;
  PolicyIndex index_{log_};
};

TEST(RequiredText, the_longest_run_that_every_match_contains) {
  const std::pair<const char*, const char*> cases[] = {{"^tenant7\\.", "tenant7."},
                                                       {".*\\.dead$", ".dead"},
                                                       {"^(?!amq\\.)jobs", "jobs"},
                                                       {"ab?", "a"},
                                                       {"abc{0,2}d", "ab"},
                                                       {"(one|two)-three", "-three"},
                                                       {"[]a|]xy", "xy"},
                                                       {"\\d+-eu", "-eu"},
                                                       {"one|two", ""},
                                                       {"(?i)abc", ""},
                                                       {"\\x41bc", ""},
                                                       {"[[:alpha:]]bc", ""},
                                                       {"\\Qa.b\\E", ""},
                                                       {".*", ""},
                                                       {"", ""}};
  for (const auto& [pattern, text] : cases) EXPECT_EQ(required_text(pattern), text) << pattern;
}

TEST_F(PolicyIndexTest, OnlyPoliciesThatCouldApplyTieAndFewPatternsAreCompared) {
  for (int n = 0; n < 1'000; ++n) put(fmt::format("other{}", n), fmt::format("^other{}$", n), 1);
  put("winner", "^mails$", 1);
  put("zero", ".*", 0);
  put("zone", "^mail.x", 1);
  put("zquorum", "mails", 1, R"({"delivery-limit":1})");
  metadata::QueueDef def;
  def.name = "mails";
  const metadata::Vhost& vhost = *catalogue_.find_vhost("/");
  EXPECT_TRUE(index_.find_ties(vhost, def, index_.choose(vhost, def)).empty());
  put("y", "ail", 1, R"({"max-length":1,"expires":5})");
  put("x", ".*", 1);
  const auto ties = index_.find_ties(vhost, def, index_.choose(vhost, def));
  ASSERT_EQ(ties.size(), 1U);
  EXPECT_EQ(describe_tie(ties[0]),
            "the policies 'winner', 'x' and 'y' tie at priority 1; only 'winner' applies, because "
            "its name sorts first (not applied: expires)");
  EXPECT_LT(index_.comparisons(), 20U);
}

TEST_F(PolicyIndexTest, it_chooses_as_trying_every_policy_would) {
  const std::vector<std::string> parts{
      "a", "b", "ab",    "ba",   "\\.", ".",   "*",     "?",    "+",   "|",    "^",     "$",
      "(", ")", "(?!a)", "(?i)", "A",   "{0}", "{1,2}", "[^a]", "\\w", "[a|]", "\\x61", "(a|b)"};
  std::mt19937 random(7);
  access::Patterns patterns;
  int matches = 0;
  for (int round = 0; round < 3000; ++round) {
    std::string pattern, name;
    for (auto n = 1 + random() % 5; n > 0; --n) pattern += parts[random() % parts.size()];
    for (auto n = 1 + random() % 6; n > 0; --n) name += "abA."[random() % 4];
    const std::string policy = fmt::format("p{}", random() % 8);
    if (random() % 3 == 0)
      change(metadata::DeletePolicy{"/", policy, false});
    else if (access::check_pattern(pattern))
      put(policy, pattern, static_cast<std::int64_t>(random() % 3));
    const metadata::PolicyDef* best = nullptr;
    for (const auto& [unused, def] : catalogue_.find_vhost("/")->policies)
      if ((best == nullptr || def.priority > best->priority) && patterns.matches(def.pattern, name))
        best = &def;
    matches += best != nullptr ? 1 : 0;
    ASSERT_EQ(chosen(name), best == nullptr ? "" : best->name) << name << " in round " << round;
  }
  EXPECT_GT(matches, 500);
}

TEST_F(PolicyIndexTest, a_name_is_compared_with_few_of_many_policies) {
  for (int i = 0; i < 1500; ++i) {
    put(fmt::format("p{}", i), fmt::format("^tenant{}\\.", i));
    ASSERT_EQ(chosen(fmt::format("tenant{}.jobs", i)), fmt::format("p{}", i));
    ASSERT_EQ(chosen("other"), "");
  }
  EXPECT_EQ(index_.comparisons(), 1500U);
}

TEST_F(PolicyIndexTest, the_policies_of_a_deleted_vhost_are_forgotten) {
  put("old", "^q");
  EXPECT_EQ(chosen("q"), "old");
  change(metadata::DeleteVhost{"/"});
  add_vhost();
  put("new", "^r");
  EXPECT_EQ(chosen("q"), "");
  EXPECT_EQ(chosen("r"), "new");
}

TEST_F(PolicyIndexTest, the_log_hears_once_of_a_policy_that_is_passed_over) {
  put("high", "^a", 9);
  put("limit", ".*", 5, R"({"max-length":1,"delivery-limit":3})");
  EXPECT_EQ(chosen("a"), "high");
  EXPECT_TRUE(log_.lines.empty()) << "it would not have applied anyway";
  EXPECT_EQ(chosen("b"), "");
  EXPECT_EQ(chosen("c"), "");
  EXPECT_EQ(chosen("b", metadata::QueueType::quorum), "limit");
  EXPECT_EQ(
      log_.lines,
      std::vector<std::string>{
          "policy 'limit' in vhost '/' matches queue 'b' and is not applied to it "
          "or to any other classic queue: that type does not support delivery-limit until the "
          "policy is cleared and set again"});
}

TEST_F(PolicyIndexTest, one_object_has_a_limit_of_size) {
  metadata::PutParameter parameter{{"", "", "large", std::string(kObjectBytesMax + 1, '1')}};
  const auto refused = check_admission(parameter, catalogue_);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().text, "parameter 'large': more than 10000000 bytes");
  metadata::DeclareQueue declare;
  declare.def.arguments.set("large", std::string(kObjectBytesMax - 100, 'x'));
  EXPECT_TRUE(check_admission(declare, catalogue_));
  declare.def.arguments.set("more", std::string(100, 'x'));
  EXPECT_FALSE(check_admission(declare, catalogue_));
}

}  // namespace
}  // namespace warren::broker
