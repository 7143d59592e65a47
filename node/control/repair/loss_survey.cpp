#include "node/control/repair/loss_survey.h"

#include <algorithm>
#include <boost/json/value.hpp>
#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::server {

void LossSurvey::add(const std::string& node, const LossRows& rows) {
  for (boost::json::object row : rows) {
    Queue report{node, Standing::ready, text_in(row, "token"), row.erase(kConflictColumn) != 0, {}};
    if (report.token.empty()) report.standing = Standing::blocked;
    if (row.erase(kFollowsColumn) != 0) report.standing = Standing::follows;
    Queue& queue = queues_[text_in(row, "name")];
    if (queue.rows.empty() || report.standing > queue.standing) queue = std::move(report);
    if (queue.node == node) queue.rows.push_back(std::move(row));
  }
}

bool LossSurvey::is_settled() const {
  return std::ranges::none_of(
      queues_, [](const auto& entry) { return entry.second.standing == Standing::follows; });
}

LossRows with_result(LossRows rows, std::string_view result) {
  for (boost::json::object& row : rows) {
    row["result"] = result;
    row["token"] = "";
  }
  return rows;
}

void RepairProgress::follow_leaders(const LossSurvey& survey,
                                    const std::function<bool(const std::string&)>& exists) {
  silent = survey.silent();
  for (auto at = open.begin(); at != open.end();) {
    const auto now = survey.queues().find(at->first);
    LossRows& rows = results[at->first];
    if (!exists(at->first)) {
      rows = with_result(at->second.rows, kDeletedResult);
    } else if (now == survey.queues().end()) {
      // The deposed leader's removal was committed, or the new leader has fetched the entries.
      if (silent.empty()) rows = with_result(at->second.rows, kUncertainResult);
    } else if (now->second.token == at->second.token) {
      (at++)->second.node = now->second.node;
      continue;
    } else if (now->second.token.empty()) {
      rows = now->second.rows;
    }
    at = open.erase(at);
  }
}

}  // namespace warren::server
