// `repair_queue --all` on the node that receives the call.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/app/app.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/repair/admin_damage.h"
#include "node/control/repair/local_repairs.h"
#include "node/queues/logs/repair_batch.h"

namespace warren::server {
namespace {

using OnSurvey = std::function<void(const LossSurvey&)>;

/// A repair of all queues, from the operator's consent on.
struct AgreedRepair : RepairProgress {
  AdminCall call;
  int attempts{0};
};

std::vector<std::string> other_data_nodes(const AdminCall& call) {
  std::vector<std::string> names;
  for (const auto& [id, member] : call.broker().catalogue().members())
    if (member.holds_copies() && id != call.app->group()->self().value)
      names.push_back(member.name);
  return names;
}

/// Runs the local part on this node, and then on the other data nodes.
void gather_losses(AdminCall call, OnSurvey done) {
  constexpr Millis kLongestMs = 3'600'000;
  call.args["asked"] = true;
  run_local_repairs(call, [call, done = std::move(done)](const LossRows& own) {
    if (!call.goes_on()) return;
    call.node.cluster().ask_members(
        other_data_nodes(call), "repair_queue", call.args, call.within(kLongestMs),
        [call, done, own](const std::vector<transport::NodeAnswer>& answers) {
          LossSurvey survey;
          survey.add(call.node.settings().node_name, own);
          for (const auto& [node, answer] : answers) {
            if (answer)
              survey.add(node, answer->rows);
            else
              survey.add_silent(fmt::format("{} ({})", node, answer.error().text));
          }
          if (call.goes_on()) done(survey);
        });
  });
}

void survey_until_settled(const AdminCall& call, Millis deadline, const OnSurvey& done) {
  constexpr Millis kAgainMs = 250;
  gather_losses(call, [call, deadline, done](const LossSurvey& survey) {
    if (survey.is_settled() || call.node.loop().steady_ms() >= deadline) return done(survey);
    later(call.node, call.sink, kAgainMs, [call, deadline, done] {
      if (call.goes_on()) survey_until_settled(call, deadline, done);
    });
  });
}

/// Waits for elections, and for new leaders to ask the other copies for their unreadable entries.
void survey_losses(const AdminCall& call, const OnSurvey& done) {
  constexpr Millis kSettleMs = 15'000;  // three times as long as a copy waits for the others
  survey_until_settled(call, call.node.loop().steady_ms() + call.within(kSettleMs), done);
}

/// Ends the call. It fails if a queue stays damaged, or if a node may have further damaged queues.
void end_repair_of_all(const AdminCall& call, std::string message, std::size_t still_damaged,
                       const std::vector<std::string>& silent) {
  if (still_damaged != 0) message += fmt::format(". Queues that cannot go on: {}", still_damaged);
  if (!silent.empty())
    message +=
        fmt::format(". These nodes did not list their damaged queues: {}", fmt::join(silent, ", "));
  if (still_damaged != 0 || !silent.empty()) return call.sink->fail(Errc::unavailable, message);
  call.sink->done({{"message", message}});
}

void report_repair(const AgreedRepair& repair) {
  const AdminCall& call = repair.call;
  std::vector<metadata::QueueUid> uids;
  std::size_t repaired = 0, damaged = 0;
  for (const auto& [name, rows] : repair.results) {
    for (const boost::json::object& row : rows) call.sink->row(row);
    const std::string result = text_in(rows.front(), "result");
    if (result == kDeletedResult) continue;
    if (result != "lost" && result != kUncertainResult) {
      ++damaged;
      continue;
    }
    ++repaired;
    if (const auto* def = call.broker().catalogue().find_queue(call.vhost(), name))
      uids.push_back(def->uid);
  }
  await_leaders(call.node, std::move(uids), [call, repaired, damaged, silent = repair.silent] {
    end_repair_of_all(call, fmt::format("Queues that go on without these messages: {}", repaired),
                      damaged, silent);
  });
}

/// Gives each open queue to one node. A queue whose leader changes meanwhile is tried again.
void repair_open_queues(const std::shared_ptr<AgreedRepair>& repair) {
  constexpr int kAttemptsMax = 5;
  if (repair->open.empty()) return report_repair(*repair);
  boost::json::object tokens;
  for (const auto& [name, queue] : repair->open) {
    boost::json::value& of_node = tokens[queue.node];
    (of_node.is_object() ? of_node.get_object() : of_node.emplace_object())[name] = queue.token;
    repair->results[name] =
        with_result(queue.rows, fmt::format("unreadable: {} has not repaired it", queue.node));
  }
  AdminCall call = repair->call;
  call.args["tokens"] = std::move(tokens);
  gather_losses(call, [repair](const LossSurvey& outcome) {
    repair->silent = outcome.silent();
    for (const auto& [name, queue] : outcome.queues()) {
      repair->results[name] = queue.rows;
      if (!queue.has_conflict) repair->open.erase(name);
    }
    if (repair->open.empty() || ++repair->attempts == kAttemptsMax) return report_repair(*repair);
    survey_losses(repair->call, [repair](const LossSurvey& survey) {
      repair->follow_leaders(survey, [&asking = repair->call](const std::string& name) {
        return asking.broker().catalogue().find_queue(asking.vhost(), name) != nullptr;
      });
      repair_open_queues(repair);
    });
  });
}

void repair_surveyed(const AdminCall& call, const LossSurvey& survey) {
  const auto repair = std::make_shared<AgreedRepair>(AgreedRepair{{}, call});
  for (const auto& [name, queue] : survey.queues()) {
    repair->results[name] = queue.rows;
    if (!queue.token.empty()) repair->open[name] = queue;
  }
  repair_open_queues(repair);
}

void on_survey(const AdminCall& call, const LossSurvey& survey) {
  std::map<std::string, std::string> tokens;
  for (const auto& [name, queue] : survey.queues())
    if (!queue.token.empty()) tokens[name] = queue.token;
  const std::string token = queue_logs::token_of_all(tokens);
  if (!call.flag("dry_run") && !tokens.empty()) {
    if (call.text("token") == token) return repair_surveyed(call, survey);
    return call.sink->fail(Errc::conflict,
                           "messages will be lost: type the same command with --dry-run, which "
                           "shows them and prints the token for exactly these messages");
  }
  for (const auto& [name, queue] : survey.queues())
    for (boost::json::object row : queue.rows) {
      if (!queue.token.empty()) row["token"] = token;
      call.sink->row(row);
    }
  const std::size_t blocked = survey.queues().size() - tokens.size();
  std::string message = "No queue has known unreadable messages";
  if (!tokens.empty())
    message = fmt::format(
        "To go on without them, type the same command with --token {} instead of --dry-run", token);
  else if (blocked != 0)
    message = "No queue was repaired";
  end_repair_of_all(call, std::move(message), blocked, survey.silent());
}

}  // namespace

void repair_all_queues(AdminCall& call) {
  if (!call.flag("asked")) {
    call.args.erase("tokens");
    return survey_losses(call, [call](const LossSurvey& survey) { on_survey(call, survey); });
  }
  run_local_repairs(call, [sink = call.sink](const LossRows& rows) {
    for (const boost::json::object& row : rows) sink->row(row);
    sink->done(boost::json::object{});
  });
}

}  // namespace warren::server
