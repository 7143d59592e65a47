// The findings that the verdict derives from the answers of other control methods.

#include "node/control/verdict/findings.h"

#include <gmock/gmock.h>

namespace warren::server {
namespace {

namespace json = boost::json;
using testing::ElementsAre, testing::IsEmpty;

std::vector<std::string> finding_texts(const Verdict& verdict) {
  std::vector<std::string> texts;
  const json::object shown = verdict.to_json();
  for (const json::value& finding : shown.at("findings").as_array())
    texts.emplace_back(finding.at("text").as_string());
  return texts;
}

std::vector<std::string> standby_texts(const char* site) {
  Verdict verdict;
  judge_standby(json::parse(site).as_object(), true, verdict);
  return finding_texts(verdict);
}

TEST(VerdictFindingsTest, APartThatHasFailedIsNotTakenForHealthy) {
  Verdict verdict;
  verdict.add_omission("other virtual hosts");
  EXPECT_EQ(verdict.to_json()["level"], "good");
  judge_problems(
      json::parse(R"([{"kind":"not_examined","examples":[{"reason":"the shovels"}]}])").as_array(),
      verdict);
  EXPECT_EQ(verdict.to_json()["level"], "unknown");
  EXPECT_EQ(verdict.to_json()["unexamined"], (json::array{"other virtual hosts", "the shovels"}));
}

TEST(VerdictFindingsTest, ManyProblemsOfOneKindShareAFindingAndOutagesComeFirst) {
  Verdict verdict;
  judge_backup_age(Millis{25} * 3'600'000, verdict);
  judge_backup_age(Millis{27} * 3'600'000, verdict);
  judge_problems(json::parse(R"([
      {"kind":"queue_paused","count":9,"examples":[{"vhost":"/","name":"a\n"},{"vhost":"/","name":"%"}]},
      {"kind":"of_tomorrow","count":1,"examples":[{"vhost":"/","name":"b","reason":"why"}]},
      {"kind":"queue_out_of_service","count":1,"examples":[{"vhost":"/","name":"c"}]}])")
                     .as_array(),
                 verdict);
  EXPECT_THAT(finding_texts(verdict),
              ElementsAre("c (/) is out of service", "The last backup is 27 h old",
                          "9 queues are paused, such as a\\x0a (/), % (/)",
                          "b (/) has the problem of_tomorrow: why"));
  EXPECT_EQ(verdict.to_json()["text"], "Outage: 4 things need you");
}

TEST(VerdictFindingsTest, QueuesThatOnlyAwaitTheirElectionsAreNoOutage) {
  const json::object status{
      {"recovery",
       json::object{{"queues_without_leader", 5}, {"elections_under_way", true}, {"text", "5"}}}};
  for (const auto& [count, level] : {std::pair{10U, "warning"}, {11U, "outage"}}) {
    Verdict verdict;
    judge_unavailable({count, {}}, status, verdict);
    EXPECT_EQ(verdict.to_json()["level"], level);
  }
}

TEST(VerdictFindingsTest, AStandbyIsAProblemOnlyIfItIsDisconnectedOrFarBehind) {
  EXPECT_THAT(standby_texts(R"({"role":"primary"})"), IsEmpty());
  EXPECT_THAT(standby_texts(R"({"role":"standby","link":"following","lag_seconds":0.2})"),
              IsEmpty());
  EXPECT_THAT(standby_texts(R"({"role":"standby","lag_seconds":120,"lag_messages":null})"),
              ElementsAre("This standby is 2 min and an unknown number of messages behind"));
  EXPECT_THAT(standby_texts(R"({"role":"standby","primary":"east","link":"connecting"})"),
              ElementsAre("This standby is not connected to east"));
  EXPECT_THAT(standby_texts(R"({"role":"primary","has_credential":true,"standbys":[]})"),
              ElementsAre("No standby cluster is connected"));
  EXPECT_THAT(standby_texts(R"({"role":"primary","has_credential":true,"standbys":[
                  {"name":"west","connected":true,"lag_seconds":90.5,"lag_messages":1}]})"),
              ElementsAre("west is 90 s and 1 message behind"));
  EXPECT_THAT(standby_texts(R"({"role":"fenced","primary":"west"})"),
              ElementsAre("This cluster refuses clients, because west replaced it"));
}

}  // namespace
}  // namespace warren::server
