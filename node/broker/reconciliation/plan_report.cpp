#include "node/broker/reconciliation/plan_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json/value_from.hpp>
#include <utility>

#include "node/broker/reconciliation/differences.h"

namespace warren::broker {

namespace json = boost::json;

namespace {

constexpr std::array<const char*, 3> kStepActionNames{"create", "change", "remove"};

bool is_refused_step(const PlanStep& step) { return !step.refusal.empty(); }
bool is_risky_step(const PlanStep& step) { return !step.risks.empty(); }

json::object plan_step_json(const PlanStep& step) {
  json::object row{{"action", kStepActionNames.at(static_cast<std::size_t>(step.action))},
                   {"kind", step.kind},
                   {"name", step.name}};
  if (!step.vhost.empty()) row["vhost"] = step.vhost;
  json::array fields;
  for (const FieldChange& field : step.fields) {
    json::object one{{"name", field.name}};
    if (!field.before.is_null()) one["before"] = field.before;
    if (!field.after.is_null()) one["after"] = field.after;
    fields.push_back(std::move(one));
  }
  if (!fields.empty()) row["fields"] = std::move(fields);
  if (is_risky_step(step)) row["risks"] = json::value_from(step.risks);
  if (is_refused_step(step)) row["refusal"] = step.refusal;
  return row;
}

}  // namespace

json::object plan_report(const DefinitionsPlan& plan, std::size_t most) {
  std::vector<const PlanStep*> listed;
  listed.reserve(plan.steps.size());
  for (const PlanStep& step : plan.steps) listed.push_back(&step);
  if (listed.size() > most) {
    std::ranges::stable_sort(listed, std::greater(), [](const PlanStep* step) {
      return std::tuple(is_refused_step(*step), is_risky_step(*step), step->action);
    });
    listed.resize(most);
  }
  json::array changes;
  for (const PlanStep* step : listed) changes.push_back(plan_step_json(*step));
  json::object report{{"ok", true}, {"total", plan.steps.size()}, {"changes", std::move(changes)}};
  json::array kept;
  for (const std::string& line : std::span(plan.kept).first(std::min(most, plan.kept.size())))
    kept.emplace_back(line);
  if (plan.kept.size() > most)
    kept.emplace_back(fmt::format("{} more objects differ", plan.kept.size() - most));
  if (!kept.empty()) report["kept"] = std::move(kept);
  if (!plan.warnings.empty()) report["warnings"] = json::value_from(plan.warnings);
  if (plan.defines_nothing) report["defines_nothing"] = true;
  return report;
}

void add_plan_verdict(const DefinitionsPlan& plan, json::object& report) {
  json::object counts;
  for (std::size_t action = 0; action < kStepActionNames.size(); ++action)
    counts[kStepActionNames.at(action)] =
        std::ranges::count(plan.steps, static_cast<PlanStep::Action>(action), &PlanStep::action);
  report["counts"] = std::move(counts);
  const char* verdict = plan.steps.empty() ? "unchanged" : "allowed";
  if (std::ranges::any_of(plan.steps, is_risky_step)) verdict = "needs_force";
  if (std::ranges::any_of(plan.steps, is_refused_step)) verdict = "refused";
  report["verdict"] = verdict;
}

Result<void> check_plan(const DefinitionsPlan& plan, bool force) {
  constexpr std::size_t kNamedObstaclesMax = 10;
  const bool is_refused = std::ranges::any_of(plan.steps, is_refused_step);
  std::size_t obstacles = 0;
  std::string named;
  for (const PlanStep& step : plan.steps) {
    if (is_refused ? !is_refused_step(step) : force || !is_risky_step(step)) continue;
    if (++obstacles > kNamedObstaclesMax) continue;
    named +=
        fmt::format(" To {} {}: {}", kStepActionNames.at(static_cast<std::size_t>(step.action)),
                    subject_of(step),
                    is_refused ? step.refusal : fmt::format("{}", fmt::join(step.risks, " ")));
  }
  if (obstacles == 0) return {};
  if (obstacles > kNamedObstaclesMax)
    named += fmt::format(" There are {} more such steps.", obstacles - kNamedObstaclesMax);
  const bool may_pass = !is_refused && obstacles == plan.unknown_queues.size();
  return make_error(may_pass ? Errc::unavailable : Errc::conflict,
                    fmt::format("nothing was changed, because the plan {}.{}",
                                is_refused ? "cannot be carried out" : "needs force", named));
}

}  // namespace warren::broker
