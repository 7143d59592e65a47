// `repair_queue --all` on the node that receives the call.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "node/app/app.h"
#include "node/control/admin_damage.h"
#include "node/control/await_leaders.h"
#include "node/control/repair/local_repairs.h"
#include "node/queues/logs/repair_batch.h"

namespace warren::server {
namespace {

struct ClusterLosses {
  LossRows rows;
  std::vector<std::string> silent;  ///< the nodes that did not answer, each with the reason
};

std::string loss_cell(const boost::json::object& row, std::string_view column) {
  const auto* value = row.if_contains(column);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

std::vector<std::string> other_data_nodes(const AdminCall& call) {
  std::vector<std::string> names;
  for (const auto& [id, member] : call.broker().catalogue().members())
    if (member.holds_copies() && id != call.app->group()->self().value)
      names.push_back(member.name);
  return names;
}

/// Runs the local part on this node, and then on the other data nodes.
void gather_losses(AdminCall call, std::function<void(ClusterLosses)> done) {
  constexpr Millis kLongestMs = 3'600'000;
  call.args["asked"] = true;
  run_local_repairs(call, [call, done = std::move(done)](const LossRows& own) {
    if (!call.goes_on()) return;
    call.node.cluster().ask_members(
        other_data_nodes(call), "repair_queue", call.args, call.within(kLongestMs),
        [call, done, own](const std::vector<transport::NodeAnswer>& answers) {
          ClusterLosses losses{own, {}};
          for (const auto& [node, answer] : answers) {
            if (answer)
              std::ranges::copy(answer->rows, std::back_inserter(losses.rows));
            else
              losses.silent.push_back(fmt::format("{} ({})", node, answer.error().text));
          }
          std::ranges::stable_sort(losses.rows, {},
                                   [](const auto& row) { return loss_cell(row, "name"); });
          if (call.goes_on()) done(std::move(losses));
        });
  });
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

void repair_surveyed(AdminCall call, const std::map<std::string, std::string>& tokens,
                     std::size_t blocked) {
  boost::json::object agreed;
  for (const auto& [name, token] : tokens) agreed[name] = token;
  call.args["tokens"] = std::move(agreed);
  gather_losses(call, [call, damaged = tokens.size() + blocked](const ClusterLosses& losses) {
    std::set<metadata::QueueUid> repaired;
    for (const boost::json::object& row : losses.rows) {
      call.sink->row(row);
      const auto* def = call.broker().catalogue().find_queue(call.vhost(), loss_cell(row, "name"));
      if (def != nullptr && loss_cell(row, "result") == "lost") repaired.insert(def->uid);
    }
    await_leaders(call.node, {repaired.begin(), repaired.end()},
                  [call, damaged, count = repaired.size(), silent = losses.silent] {
                    end_repair_of_all(
                        call, fmt::format("Queues that go on without these messages: {}", count),
                        damaged - count, silent);
                  });
  });
}

void on_survey(const AdminCall& call, ClusterLosses losses) {
  std::map<std::string, std::string> tokens;
  std::set<std::string> blocked;
  for (const boost::json::object& row : losses.rows)
    if (std::string token = loss_cell(row, "token"); !token.empty())
      tokens[loss_cell(row, "name")] = std::move(token);
  for (const boost::json::object& row : losses.rows)
    if (!tokens.contains(loss_cell(row, "name"))) blocked.insert(loss_cell(row, "name"));
  const std::string token = queue_logs::token_of_all(tokens);
  const bool repairs = !call.flag("dry_run") && !tokens.empty();
  if (repairs && call.text("token") != token)
    return call.sink->fail(Errc::conflict,
                           "messages will be lost: type the same command with --dry-run, which "
                           "shows them and prints the token for exactly these messages");
  for (boost::json::object& row : losses.rows) {
    const bool can_go_on = !loss_cell(row, "token").empty();
    if (can_go_on) row["token"] = token;
    if (!can_go_on || !repairs) call.sink->row(row);
  }
  if (repairs) return repair_surveyed(call, tokens, blocked.size());
  std::string message = "No queue has known unreadable messages";
  if (!tokens.empty())
    message = fmt::format(
        "To go on without them, type the same command with --token {} instead of --dry-run", token);
  else if (!blocked.empty())
    message = "No queue was repaired";
  end_repair_of_all(call, std::move(message), blocked.size(), losses.silent);
}

}  // namespace

void repair_all_queues(AdminCall& call) {
  if (!call.flag("asked")) {
    call.args.erase("tokens");
    return gather_losses(call,
                         [call](ClusterLosses losses) { on_survey(call, std::move(losses)); });
  }
  run_local_repairs(call, [sink = call.sink](const LossRows& rows) {
    for (const boost::json::object& row : rows) sink->row(row);
    sink->done(boost::json::object{});
  });
}

}  // namespace warren::server
