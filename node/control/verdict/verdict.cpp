#include "node/control/verdict/verdict.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::size_t kExamplesOfKindMax = 20;
/// More objects of one kind than this share a finding, so that they do not hide the other kinds.
constexpr std::size_t kNamedInVerdict = 3;

std::string object_title(const Evidence& one) {
  return one.vhost.empty() ? one.name : fmt::format("{} ({})", one.name, one.vhost);
}

std::string finding_sentence(const Condition& row, const Evidence& one) {
  if (row.one.empty()) return one.reason;
  std::string text(row.one);
  text.replace(text.find('%'), 1, object_title(one));
  return one.reason.empty() ? text : text + ": " + one.reason;
}

json::object finding_json(const Condition& row, const Evidence& one, const std::string& text) {
  json::object out{
      {"level", one.severity.value_or(row.severity) == Severity::outage ? "outage" : "warning"},
      {"kind", row.name},
      {"about", one.about.empty() ? row.about : one.about},
      {"text", printable(text)}};
  if (!one.vhost.empty()) out["vhost"] = one.vhost;
  if (!one.name.empty()) out["name"] = one.name;
  if (!row.remedy.empty()) out["advice"] = printable(one.remedy.empty() ? row.remedy : one.remedy);
  if (!one.last_resort.empty()) out["last_resort"] = printable(one.last_resort);
  return out;
}

void put_findings(json::array& out, const Condition& row, std::uint64_t count,
                  const std::vector<Evidence>& examples) {
  if (count <= kNamedInVerdict || row.several.empty()) {
    for (const Evidence& one : examples)
      out.push_back(finding_json(row, one, finding_sentence(row, one)));
    return;
  }
  std::vector<std::string> titles;
  for (const Evidence& one : examples)
    if (titles.size() < kNamedInVerdict) titles.push_back(object_title(one));
  out.push_back(finding_json(
      row, {}, fmt::format("{} {}, such as {}", count, row.several, fmt::join(titles, ", "))));
}

}  // namespace

void Verdict::add(std::string_view kind, Evidence evidence) {
  Tally& tally = kinds_[std::string(kind)];
  ++tally.count;
  if (tally.examples.size() < kExamplesOfKindMax) tally.examples.push_back(std::move(evidence));
}

void Verdict::add_unnamed(std::string_view kind, std::uint64_t count) {
  kinds_[std::string(kind)].count += count;
}

void Verdict::judge(const ClusterFacts& facts) {
  for (const Condition& row : conditions())
    if (const auto* check = std::get_if<ClusterCheck>(&row.check))
      for (Evidence& one : (*check)(facts)) add(row.name, std::move(one));
  if (const auto found = kinds_.find("queue_unavailable"); found != kinds_.end())
    found->second.count = facts.unavailable_queues;
  for (const std::string& name : absent_members(facts.status)) add_silent_member(name);
  is_standby_ = text_in(facts.standby, "role") == "standby";
  if (!facts.status.contains("can_lose")) return;
  const json::object& can_lose = object_in(facts.status, "can_lose");
  can_lose_ = std::min(integer_in(can_lose, "metadata"), integer_in(can_lose, "queues"));
  fault_tolerance_ = text_in(can_lose, "summary");
}

void Verdict::add_gap(const std::string& what, const std::string& node) {
  if (std::ranges::count(unexamined_, what) != 0) return;
  add(kNotExamined, {what, "", node});
  add_omission(what);
}

void Verdict::add_silent_member(const std::string& node) {
  add_gap("the queues and alarms of " + node, node);
}

void Verdict::add_omission(const std::string& what) { unexamined_.push_back(what); }

json::array Verdict::problems(bool with_nodes) const {
  json::array rows;
  for (const auto& [kind, tally] : kinds_) {
    if (const Condition* row = find_condition(kind);
        !with_nodes && row != nullptr && row->about == "node")
      continue;
    json::array examples;
    for (const Evidence& one : tally.examples)
      examples.push_back(
          json::object{{"vhost", one.vhost}, {"name", one.name}, {"reason", one.reason}});
    rows.push_back(
        json::object{{"kind", kind}, {"count", tally.count}, {"examples", std::move(examples)}});
  }
  return rows;
}

json::array Verdict::findings() const {
  json::array out;
  for (const Condition& row : conditions())
    if (const auto found = kinds_.find(row.name); found != kinds_.end())
      put_findings(out, row, found->second.count, found->second.examples);
  for (const auto& [kind, tally] : kinds_) {
    if (kind == kNotExamined || find_condition(kind) != nullptr) continue;
    const std::string one = "% has the problem " + kind, several = "times " + kind;
    put_findings(out, {.name = kind, .about = "queue", .one = one, .several = several}, tally.count,
                 tally.examples);
  }
  std::stable_partition(out.begin(), out.end(),
                        [](const json::value& one) { return one.at("level") == "outage"; });
  return out;
}

json::object Verdict::to_json() const {
  json::array found = findings(), unexamined;
  for (const std::string& what : unexamined_) unexamined.emplace_back(printable(what));
  std::string level = "good";
  std::string text = is_standby_
                         ? "This cluster is a standby. It refuses clients until it is promoted."
                         : "All is well: every node answers, no alarm, no queue is stuck.";
  if (!found.empty()) {
    level = text_in(found.front(), "level");
    text = fmt::format("{}{} {} you", level == "outage" ? "Outage: " : "", found.size(),
                       found.size() == 1 ? "thing needs" : "things need");
  } else if (kinds_.contains(kNotExamined)) {
    level = "unknown";
    text = "No problem was found, but the check is incomplete.";
  }
  return {{"level", level},
          {"text", text},
          {"can_lose", can_lose_},
          {"fault_tolerance", fault_tolerance_},
          {"findings", std::move(found)},
          {"unexamined", std::move(unexamined)}};
}

std::uint64_t count_of_problem(const json::array& problems, std::string_view kind) {
  for (const json::value& row : problems)
    if (text_view_in(row, "kind") == kind) return number_in(row, "count");
  return 0;
}

std::string failure_of_check(const json::array& problems, const Condition& condition) {
  if (const std::uint64_t count = count_of_problem(problems, condition.name); count != 0)
    return fmt::format("{} has {} {}. {}", condition.name, count, count == 1 ? "case" : "cases",
                       condition.remedy);
  return count_of_problem(problems, kNotExamined) == 0 ? ""
                                                       : "a part of the cluster was not examined";
}

}  // namespace warren::server
