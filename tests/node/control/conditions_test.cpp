// Brings about each row of the table of conditions, and finds it in everything that derives from
// it.

#include "node/control/verdict/conditions.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>

#include "base/plumbing/json_reader.h"
#include "node/control/verdict/queue_checks.h"
#include "node/control/verdict/verdict.h"
#include "node/runtime/node_facts.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {
namespace {

namespace json = boost::json;
using broker::Stall;
using testing::ElementsAre, testing::HasSubstr, testing::IsEmpty;

constexpr Millis kOneMinuteMs = 60'000, kOneHourMs = 60 * kOneMinuteMs;

json::object parsed_object(const char* text) { return json::parse(text).as_object(); }

/// A queue for each row, and words that both the verdict and `explain` must have.
std::map<std::string_view, std::pair<QueueHealth, std::string>> sick_queues() {
  return {
      {"queue_out_of_service", {{.faults = {"why"}, .is_out_of_service = true}, "why"}},
      {"copy_out_of_service", {{.faults = {"why"}}, "why"}},
      {"queue_damaged", {{.damage = {"why"}}, "why"}},
      {"policies_tie", {{.ties = {"why"}}, "why"}},
      {"queue_paused", {{.is_paused = true}, "paused"}},
      {"one_disc", {{.is_on_one_disc = true}, "confirms on one disc"}},
      {"too_few_discs", {{.disc_refusal = "why"}, "why"}},
      {"queue_full", {{.reached_limit = "max-length 40"}, "max-length 40"}},
      {"groups_unordered", {{.unordered_consumer = "why"}, "why"}},
      {"group_key_missing", {{.missing_keys = "why"}, "why"}},
      {"queue_growing", {{.ready = 1, .gain = 2}, "gains 2.0/s"}},
      {"queue_stuck", {{.progress = {1, Stall::hung_consumer}, .stall = "why"}, "is stuck: why"}},
      {"queue_unconsumed", {{.progress = {1, Stall::no_consumer}, .stall = "why"}, "why"}},
      {"dead_letters_dropped", {{.missing_route = "{why}"}, "loses its dead letters: {why}"}},
      {"dead_letters_kept",
       {{.missing_route = "why", .keeps_refused = true, .dead_letters = 7}, "why (7 waiting)"}},
      {"messages_given_up",
       {{.now_ms = kOneHourMs, .given_up = 3, .given_up_ms = 1}, "has dropped 3"}},
  };
}

std::map<std::string_view, NodeFacts> sick_nodes() {
  using net::ListState;
  const auto list = [](ListState state) {
    return NodeFacts{.now_ms = 99'000,
                     .revocation = std::make_shared<net::RevocationReport>(
                         net::RevocationReport{.lists = {{.state = state, .next_update = 100}}})};
  };
  return {
      {"certificate_expired", {.now_ms = 2, .certificates = {{.wall_ms = 1}}}},
      {"certificate_expiring", {.now_ms = 2, .certificates = {{.wall_ms = 3}}}},
      {"revocation_list_missing", list(ListState::outdated)},
      {"revocation_list_unused", list(ListState::unused)},
      {"revocation_list_expiring", list(ListState::in_force)},
      {"inodes_low", {.host = {.inodes = 100, .free_inodes = 9}}},
      {"descriptors_low", {.host = {.descriptors = 81, .descriptors_max = 100}}},
      {"definitions_not_applied", {.definitions_fault = "a.json: not JSON"}},
      {"store_kept", {.host = {.kept_stores = {"store.1"}}}},
      {"setting_differs",
       {.settings = {{"key", "1"}}, .settings_of_members = {{"b", {{"key", "2"}}}}}},
  };
}

std::map<std::string_view, QueueFacts> waiting_queues() {
  return {
      {"publishers_waiting", {.hold = "why"}},
      {"consumers_missing", {.ready = 1}},
      {"consumers_busy", {.ready = 1, .consumers = {ConsumerFacts{}}}},
      {"deliveries_paced", {.pace = {.reached = broker::PaceLimit::rate}}},
      {"look_ahead_full", {.groups = KeyFacts{{.is_full = true}}}},
      {"messages_dying", {.died = 1}},
      {"dead_letters_waiting", {.dead_letters = 1}},
      {"confirms_slow", {.confirm_s = 1}},
      {"inflow_higher", {.state = "paused", .ready = 1, .consumers = {ConsumerFacts{}}, .in = 1}},
      {"commits_waiting", {.waiting_commits = 1}},
  };
}

std::map<std::string_view, ClusterFacts> sick_clusters() {
  const auto status = [](const char* text) { return ClusterFacts{.status = parsed_object(text)}; };
  const auto rows = [](const char* text) { return json::array(1, json::parse(text)); };
  return {
      {"node_stopped", {.stopped_node = "a"}},
      {"no_majority", status(R"({"can_lose":{"last_resort":"force_boot"}})")},
      {"node_absent", status(R"({"disk_nodes":["a"]})")},
      {"alarm", {.alarms = rows(R"({"node":"a","resource":"memory"})")}},
      {"node_not_counted", status(R"({"impaired":[{"reason":"broken_link","peer":"b"}]})")},
      {"node_slow", status(R"({"impaired":[{"reason":"slow"}]})")},
      {"link_slow", status(R"({"impaired":[{"reason":"slow","peer":"b"}]})")},
      {"node_vanished", {.vanished_members = {Evidence{"why"}}}},
      {"discovery_failed", {.discovery_failures = {Evidence{"why"}}}},
      {"flags_disabled", {.flags_to_enable = {"logouts"}}},
      {"no_room", {.copies_without_room = {"why"}}},
      {"publishers_held", {.holds = {HeldQueueFacts{"/", "q", "why"}}}},
      {"partition", status(R"({"partitions":{"a":["b"]}})")},
      {"maintenance", status(R"({"maintenance_status":{"a":"marked for maintenance"}})")},
      {"node_impaired",
       {.shows_details = false, .status = parsed_object(R"({"impaired":[{"node":"a"}]})")}},
      {"recovering",
       {.status =
            parsed_object(R"({"recovery":{"queues_without_leader":1,"elections_under_way":true}})"),
        .unavailable_queues = 1}},
      {"queue_unavailable",
       {.unavailable_queues = 1, .unavailable_examples = {Evidence{"", "/", "q"}}}},
      {"shovel_terminated", {.shovels = rows(R"({"state":"terminated"})")}},
      {"shovel_blocked", {.shovels = rows(R"({"state":"blocked"})")}},
      {"shovel_starting", {.shovels = rows(R"({"state":"starting"})")}},
      {"federation_link_error", {.links = rows(R"({"status":"error"})")}},
      {"federation_link_starting", {.links = rows(R"({"status":"starting"})")}},
      {"limit_reached",
       {.quotas = rows(R"({"scope":"vhost","limit":"max-queues","value":2,"used":2})")}},
      {"standby", {.standby = parsed_object(R"({"role":"handing_over"})")}},
      {"migration", {.migration = parsed_object(R"({"phase":"moving","error":"why"})")}},
      {"backup_old", {.backup_age_ms = 27 * kOneHourMs}},
      {"messages_dropped", {.dropped = 1}},
  };
}

Verdict verdict_on(const ClusterFacts& facts) {
  Verdict verdict;
  verdict.judge(facts);
  return verdict;
}

template <class Facts>
Verdict verdict_on(const Facts& facts) {
  Verdict verdict;
  for (const auto& [row, lines] : conditions_of(facts))
    verdict.add(row->name, {lines.front(), "/", "q"});
  return verdict;
}

Verdict verdict_with(const Condition& row) {
  if (std::holds_alternative<QueueCheck>(row.check))
    return verdict_on(sick_queues().at(row.name).first);
  if (std::holds_alternative<NodeCheck>(row.check)) return verdict_on(sick_nodes().at(row.name));
  if (std::holds_alternative<ExchangeCheck>(row.check))
    return verdict_on(ExchangeHealth{.ties = {"why"}});
  return verdict_on(sick_clusters().at(row.name));
}

std::vector<std::string> finding_texts(const Verdict& verdict, const char* field = "text") {
  std::vector<std::string> texts;
  const json::object shown = verdict.to_json();
  for (const json::value& finding : array_in(shown, "findings"))
    texts.push_back(text_in(finding, field));
  return texts;
}

std::vector<std::string> standby_texts(const char* site) {
  return finding_texts(verdict_on(ClusterFacts{.standby = parsed_object(site)}));
}

std::string text_of_tree_file(const char* name) {
  std::ifstream file(std::filesystem::path(WARREN_SOURCE_DIR) / name);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(ConditionsTest, NoneHoldsForAHealthyQueueOrCluster) {
  EXPECT_THAT(conditions_of(QueueHealth{}), IsEmpty());
  EXPECT_THAT(conditions_of(QueueFacts{}), IsEmpty());
  EXPECT_THAT(conditions_of(ExchangeHealth{}), IsEmpty());
  EXPECT_THAT(conditions_of(NodeFacts{}), IsEmpty());
  const Verdict verdict = verdict_on(ClusterFacts{});
  EXPECT_EQ(verdict.to_json()["level"], "good");
  for (const Condition& row : conditions())
    EXPECT_EQ(failure_of_check(verdict.problems(true), row), "");
}

TEST(ConditionsTest, EachIsInTheVerdictTheProblemsTheMetricAndTheHealthCheck) {
  for (const Condition& row : conditions()) {
    if (!row.is_surveyed()) continue;
    SCOPED_TRACE(row.name);
    const Verdict verdict = verdict_with(row);
    EXPECT_THAT(finding_texts(verdict, "kind"), ElementsAre(row.name));
    EXPECT_THAT(finding_texts(verdict, "advice"), ElementsAre(testing::EndsWith(".")));
    EXPECT_EQ(verdict.to_json()["level"], row.severity == Severity::outage ? "outage" : "warning");
    EXPECT_EQ(count_of_problem(verdict.problems(true), row.name), 1U);
    EXPECT_EQ(count_of_problem(verdict.problems(false), row.name), row.about == "node" ? 0U : 1U);
    EXPECT_THAT(failure_of_check(verdict.problems(true), row), HasSubstr(row.remedy));
  }
}

TEST(ConditionsTest, EachIsInTheManualAndHasAnAlert) {
  const std::string page = text_of_tree_file("docs/reference/conditions.md");
  const std::string alerts = text_of_tree_file("docs/repair/alerts.md");
  for (const Condition& row : conditions()) {
    const std::string name = "`" + std::string(row.name) + "`";
    EXPECT_TRUE(page.find("| " + name + " |") != std::string::npos) << name;
    EXPECT_NE(alerts.find("[" + name + "]") != std::string::npos,
              std::holds_alternative<WaitCheck>(row.check))
        << name;
  }
}

TEST(ConditionsTest, EachCauseOfAWaitIsExplained) {
  for (const Condition& row : conditions()) {
    if (!std::holds_alternative<WaitCheck>(row.check)) continue;
    SCOPED_TRACE(row.name);
    const QueueFacts flow = waiting_queues().at(row.name);
    const std::vector<FoundCondition> found = conditions_of(flow);
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found.front().row, &row);
    EXPECT_EQ(explain_conditions({}, flow).obstacles, found.front().lines);
    EXPECT_TRUE(row.becomes.empty() || find_condition(row.becomes) != nullptr);
  }
}

TEST(ConditionsTest, OnlyMonitorsLearnWhoseMessagesAreHeldBack) {
  ClusterFacts facts{.holds = {HeldQueueFacts{"/", "q", "why", false, 3, {"a", "b", "c"}}}};
  EXPECT_THAT(finding_texts(verdict_on(facts)),
              ElementsAre("Publishers are held back (3 waiting: a, b): why"));
  facts.shows_details = false;
  EXPECT_THAT(finding_texts(verdict_on(facts)),
              ElementsAre("Publishers are held back (3 waiting): why"));
}

TEST(ConditionsTest, ExplainSaysWhatTheVerdictSaysOfAQueue) {
  for (const auto& [name, sick] : sick_queues()) {
    SCOPED_TRACE(name);
    const auto& [queue, words] = sick;
    EXPECT_THAT(finding_texts(verdict_on(queue)), ElementsAre(HasSubstr(words)));
    const ExplainedConditions said = explain_conditions(queue, {});
    EXPECT_THAT(testing::PrintToString(std::tie(said.obstacles, said.notes, said.summary)),
                HasSubstr(words));
    EXPECT_NE(said.obstacles.empty(), said.summary.empty());
  }
}

TEST(ConditionsTest, AFullAPausedAndAnUnreadableQueueSaySo) {
  EXPECT_THAT(
      explain_conditions(
          {.is_unreadable = true, .is_paused = true, .reached_limit = "max-length 40"}, {})
          .obstacles,
      ElementsAre(HasSubstr("cannot read its messages"),
                  "it is full (max-length 40) and refuses messages", HasSubstr("resume_queue")));
}

TEST(ConditionsTest, AFewJobsBehindOneInWorkAreNoGrowth) {
  const QueueHealth queue{
      .ready = 5, .unacked = 1, .consumers = 1, .progress = {1}, .now_ms = kOneHourMs, .gain = 1};
  EXPECT_THAT(conditions_of(queue), IsEmpty());
}

TEST(ConditionsTest, ABurstIsNoGrowthUntilItsMessagesHaveWaited) {
  QueueHealth queue{
      .ready = 5'000, .unacked = 1, .consumers = 1, .progress = {1}, .now_ms = 5'000, .gain = 900};
  EXPECT_THAT(conditions_of(queue), IsEmpty());
  queue.now_ms = 2 * kOneMinuteMs;
  EXPECT_THAT(finding_texts(verdict_on(queue), "kind"), ElementsAre("queue_growing"));
}

TEST(ConditionsTest, APartThatHasFailedIsNotTakenForHealthy) {
  Verdict verdict;
  verdict.add_omission("other virtual hosts");
  EXPECT_EQ(verdict.to_json()["level"], "good");
  verdict.add_gap("the shovels");
  EXPECT_EQ(verdict.to_json()["level"], "unknown");
  EXPECT_EQ(verdict.to_json()["unexamined"], (json::array{"other virtual hosts", "the shovels"}));
  EXPECT_THAT(failure_of_check(verdict.problems(true), *find_condition("shovel_blocked")),
              HasSubstr("not examined"));
}

TEST(ConditionsTest, ManyProblemsOfOneKindShareAFindingAndOutagesComeFirst) {
  EXPECT_THAT(finding_texts(verdict_on(ClusterFacts{.backup_age_ms = 25 * kOneHourMs})), IsEmpty());
  Verdict verdict =
      verdict_on(ClusterFacts{.standby = parsed_object(R"({"role":"fenced","primary":"west"})"),
                              .backup_age_ms = 27 * kOneHourMs});
  verdict.add("queue_paused", {"", "/", "a\n"});
  verdict.add("queue_paused", {"", "/", "%"});
  verdict.add_unnamed("queue_paused", 7);
  verdict.add("of_tomorrow", {"why", "/", "b"});
  verdict.add("queue_out_of_service", {"", "/", "c"});
  EXPECT_THAT(finding_texts(verdict),
              ElementsAre("c (/) is out of service",
                          "This cluster refuses clients, because west replaced it",
                          "9 queues are paused, such as a\\x0a (/), % (/)",
                          "The last backup is 27 h old", "b (/) has the problem of_tomorrow: why"));
  EXPECT_EQ(verdict.to_json()["text"], "Outage: 5 things need you");
}

TEST(ConditionsTest, QueuesThatOnlyAwaitTheirElectionsAreNoOutage) {
  ClusterFacts facts{
      .status = parsed_object(
          R"({"recovery":{"queues_without_leader":5,"elections_under_way":true,"text":"5"}})"),
      .unavailable_queues = 10,
      .unavailable_examples = {Evidence{"", "/", "q"}}};
  EXPECT_EQ(verdict_on(facts).to_json()["level"], "warning");
  ++facts.unavailable_queues;
  EXPECT_EQ(verdict_on(facts).to_json()["level"], "outage");
  EXPECT_THAT(finding_texts(verdict_on(facts)),
              ElementsAre("11 queues serve nobody, such as q (/)"));
}

TEST(ConditionsTest, AStandbyIsAProblemOnlyIfItIsDisconnectedOrFarBehind) {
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
