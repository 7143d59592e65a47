#include "node/control/verdict/verdict.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace warren::server {

namespace json = boost::json;

namespace {

json::object finding_json(const Finding& finding) {
  json::object out{{"level", finding.level == Finding::Level::outage ? "outage" : "warning"},
                   {"kind", finding.kind},
                   {"about", finding.about},
                   {"text", printable(finding.text)}};
  if (!finding.vhost.empty()) out["vhost"] = finding.vhost;
  if (!finding.name.empty()) out["name"] = finding.name;
  if (!finding.advice.empty()) out["advice"] = printable(finding.advice);
  if (!finding.last_resort.empty()) out["last_resort"] = printable(finding.last_resort);
  return out;
}

}  // namespace

void Verdict::add_gap(std::string what) {
  has_gap_ = true;
  add_omission(std::move(what));
}

void Verdict::add_omission(std::string what) {
  if (std::ranges::count(unexamined_, what) == 0) unexamined_.push_back(std::move(what));
}

void Verdict::set_fault_tolerance(std::int64_t nodes, const std::string& text) {
  can_lose_ = nodes;
  fault_tolerance_ = text;
}

json::object Verdict::to_json() const {
  json::array findings, unexamined;
  for (const Finding::Level level : {Finding::Level::outage, Finding::Level::warning})
    for (const Finding& finding : findings_)
      if (finding.level == level) findings.push_back(finding_json(finding));
  for (const std::string& what : unexamined_) unexamined.emplace_back(printable(what));
  json::value level = has_gap_ ? "unknown" : "good";
  std::string text = has_gap_ ? "No problem was found, but the check is incomplete." : good_text_;
  if (!findings.empty()) {
    level = findings.front().at("level");
    text = fmt::format("{}{} {} you", level == "outage" ? "Outage: " : "", findings.size(),
                       findings.size() == 1 ? "thing needs" : "things need");
  }
  return {{"level", std::move(level)},       {"text", text},
          {"can_lose", can_lose_},           {"fault_tolerance", fault_tolerance_},
          {"findings", std::move(findings)}, {"unexamined", std::move(unexamined)}};
}

}  // namespace warren::server
