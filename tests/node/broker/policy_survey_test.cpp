// The report on the queues and exchanges that a change of policies affects.

#include "node/broker/risks/policy_survey.h"

#include <gtest/gtest.h>

#include "tests/node/broker/argument_samples.h"

namespace warren::broker {
namespace {

class PolicySurveyTest : public testing::Test {
 protected:
  static constexpr const char* kLetters = R"({"dead-letter-exchange":"dead"})";

  PolicySurveyTest() {
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    EXPECT_TRUE(catalogue_.apply(vhost));
  }
  void declare(const std::string& name, const std::string& arguments = "") {
    metadata::DeclareQueue command;
    command.def.vhost = "/";
    command.def.name = name;
    command.def.arguments = samples::table_of(arguments);
    ASSERT_TRUE(catalogue_.apply(command));
  }
  static metadata::Command put(const std::string& name, const std::string& pattern,
                               const std::string& definition, std::int64_t priority = 0) {
    return metadata::PutPolicy{{"/", name, pattern, "all", definition, priority, false}};
  }
  boost::json::array groups_of(const std::vector<metadata::Command>& commands) {
    return survey_policies(catalogue_, commands, 0).at("groups").as_array();
  }
  static std::string text(const boost::json::value& group, const char* key) {
    return boost::json::serialize(group.at(key));
  }

  metadata::Catalogue catalogue_;
};

TEST_F(PolicySurveyTest, APolicyThatReplacesAnotherNamesItAndTheLostKeys) {
  declare("mails");
  declare("mails.own", R"("x-dead-letter-exchange":"own")");
  declare("other");
  ASSERT_TRUE(catalogue_.apply(put("letters", "", kLetters)));
  const auto groups = groups_of({put("pace", "^mails", R"({"max-unacked":2})", 1)});
  ASSERT_EQ(groups.size(), 2U);
  EXPECT_EQ(groups[0], boost::json::parse(R"({
      "vhost": "/", "kind": "queue", "count": 1, "names": ["mails"], "warning": true,
      "cause": "The policy 'pace' applies instead of 'letters'.",
      "lost_keys": ["dead-letter-exchange"], "new_values": ["max-unacked 2"],
      "risks": ["Without a dead letter exchange, expired and rejected messages are dropped."]})"));
  EXPECT_EQ(text(groups[1], "names") + text(groups[1], "lost_keys"), R"(["mails.own"][])");
}

TEST_F(PolicySurveyTest, APolicyThatIsOutrankedNamesTheWinner) {
  declare("mails");
  ASSERT_TRUE(catalogue_.apply(put("letters", "", kLetters)));
  for (const auto& [priority, reason] :
       {std::pair{0, "it wins at equal priority."}, {-1, "its priority is higher."}}) {
    const auto groups = groups_of({put("pace", "", R"({"max-unacked":2})", priority)});
    ASSERT_EQ(groups.size(), 1U);
    EXPECT_EQ(std::string(groups[0].at("cause").as_string()),
              std::string("The policy 'letters' keeps 'pace' from applying, because ") + reason);
    EXPECT_EQ(groups[0].at("warning"), true);
  }
}

TEST_F(PolicySurveyTest, ClearingAPolicyUncoversTheNextOne) {
  declare("q");
  ASSERT_TRUE(catalogue_.apply(put("top", "", R"({"max-length":9,"alternate-exchange":"x"})", 1)));
  ASSERT_TRUE(catalogue_.apply(put("below", "", R"({"message-ttl":5})")));
  const auto groups = groups_of({metadata::DeletePolicy{"/", "top", false}});
  ASSERT_EQ(groups.size(), 2U);
  EXPECT_EQ(text(groups[0], "lost_keys") + text(groups[0], "new_values"),
            R"(["max-length"]["message-ttl 5"])");
  EXPECT_EQ(groups[0].at("risks").as_array().size(), 1U);
  EXPECT_EQ(text(groups[1], "kind") + text(groups[1], "lost_keys"),
            R"("exchange"["alternate-exchange"])");
}

TEST_F(PolicySurveyTest, AFirstPolicyIsNoWarningAndARepeatedOneHasNoEffect) {
  declare("q");
  const metadata::Command command = put("letters", "", kLetters);
  EXPECT_EQ(groups_of({command}).at(0).at("warning"), false);
  ASSERT_TRUE(catalogue_.apply(command));
  EXPECT_TRUE(groups_of({command}).empty());
}

TEST_F(PolicySurveyTest, TheCatalogueMayChangeBetweenTheSteps) {
  for (const char* name : {"a", "b", "c"}) declare(name);
  ASSERT_TRUE(catalogue_.apply(put("letters", "", kLetters)));
  const metadata::Command clear = metadata::DeletePolicy{"/", "letters", false};
  PolicySurvey survey(catalogue_, {&clear, 1}, 0);
  ASSERT_TRUE(catalogue_.apply(clear));
  while (survey.comparisons() == 0) ASSERT_TRUE(survey.step(catalogue_));
  EXPECT_EQ(survey.report().at("complete"), false);
  metadata::DeleteQueue deletion;
  deletion.vhost = "/";
  deletion.name = "b";
  ASSERT_TRUE(catalogue_.apply(deletion));
  while (survey.step(catalogue_)) {
  }
  EXPECT_EQ(text(survey.report().at("groups").at(0), "names"), R"(["a","c"])");
  EXPECT_EQ(survey.report().at("complete"), true);
}

TEST_F(PolicySurveyTest, EqualQueuesAreComparedOnceAndOnlyAFewAreNamed) {
  constexpr std::size_t kQueues = 2'000;
  for (std::size_t n = 0; n < kQueues; ++n)
    declare("q" + std::to_string(n), samples::member("label", std::to_string(n)));
  const metadata::Command command = put("letters", "", kLetters);
  PolicySurvey survey(catalogue_, {&command, 1}, 0);
  std::size_t steps = 0;
  while (survey.step(catalogue_)) ++steps;
  EXPECT_GT(steps, kQueues);
  EXPECT_EQ(survey.comparisons(), 1U);
  const boost::json::value group = survey.report().at("groups").at(0);
  EXPECT_EQ(group.at("count"), kQueues);
  EXPECT_EQ(group.at("names").as_array().size(), PolicyReport::kNamesMax);
}

TEST_F(PolicySurveyTest, ManyHarmlessEffectsDoNotDisplaceAWarning) {
  std::vector<metadata::Command> import;
  for (std::size_t n = 0; n < PolicyReport::kGroupsMax + 5; ++n) {
    const std::string name = "q" + std::to_string(n);
    declare(name);
    import.push_back(put(name, "^" + name + "$", kLetters));
  }
  declare("z");
  ASSERT_TRUE(catalogue_.apply(put("last", "^z", kLetters)));
  import.push_back(put("last", "^z", R"({"max-unacked":2})"));
  const boost::json::object report = survey_policies(catalogue_, import, 0);
  EXPECT_EQ(report.at("groups").as_array().size(), PolicyReport::kGroupsMax + 1);
  EXPECT_EQ(text(report.at("groups").at(0), "names"), R"(["z"])");
  EXPECT_EQ(report.at("unlisted"), 5);
}

}  // namespace
}  // namespace warren::broker
