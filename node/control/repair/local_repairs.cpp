#include "node/control/repair/local_repairs.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <memory>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/app/app.h"
#include "node/app/data_repair.h"
#include "node/control/repair/admin_damage.h"
#include "node/queues/logs/repair_batch.h"

namespace warren::server {
namespace {

using queue_logs::RepairBatch;

struct LocalRepairs {
  AdminCall call;
  std::function<void(LossRows)> done;
  std::vector<storage::GroupUid> unseen;
  std::vector<RepairBatch::Item> items{};
  std::vector<queue_logs::RepairPlan> plans{};  ///< of the items
  LossRows rows{};

  /// `mark` is a column that is set to true, or empty.
  void add_rows(const std::string& queue, const queue_logs::RepairPlan& plan,
                const std::string& result, const std::string& token, std::string_view mark = {}) {
    LossRows more = loss_rows(queue, plan, result, token);
    if (more.empty()) more.push_back({{"name", queue}, {"result", result}, {"token", token}});
    for (boost::json::object& row : more) {
      if (!mark.empty()) row[mark] = true;
      rows.push_back(std::move(row));
    }
  }
};

/// A copy that does not decide is listed too, or a queue would be missed while its leader changes.
void list_damaged_queue(LocalRepairs& work, const metadata::QueueDef& def,
                        const queue_logs::RepairPlan& plan) {
  const AdminCall& call = work.call;
  if (!plan.token.empty()) return work.add_rows(def.name, plan, expected_loss(plan), plan.token);
  if (!plan.needs_leader && node_to_repair(call, def) == nullptr)
    return work.add_rows(def.name, plan, "unreadable: " + obstacle_text(call, plan), {});
  if (plan.needs_leader && plan.messages.empty()) return;  // they have been removed
  work.add_rows(def.name, plan,
                fmt::format("unreadable: the copy on {} is damaged, and the queue has no leader "
                            "that reports this damage",
                            call.node.settings().node_name),
                {}, kFollowsColumn);
}

void survey_queue(LocalRepairs& work, const metadata::QueueDef& def) {
  const AdminCall& call = work.call;
  const auto* agreed = call.args.if_contains("tokens");
  const auto* token = member_in(member_in(agreed, call.node.settings().node_name), def.name);
  if (agreed != nullptr && (token == nullptr || !token->is_string())) return;
  auto plan = call.app->group()->repair().queues().plan(def);
  if (!plan) return;
  if (token == nullptr) return list_damaged_queue(work, def, *plan);
  work.items.push_back({def, std::string(token->get_string())});
  work.plans.push_back(std::move(*plan));
}

void survey_some_queues(const std::shared_ptr<LocalRepairs>& work) {
  constexpr int kQueuesPerTurn = 32;
  const AdminCall& call = work->call;
  if (!call.goes_on()) return;
  for (int seen = 0; seen < kQueuesPerTurn && !work->unseen.empty(); ++seen) {
    const auto* def = call.broker().catalogue().find_queue(work->unseen.back());
    work->unseen.pop_back();
    if (def != nullptr && def->vhost == call.vhost()) survey_queue(*work, *def);
  }
  if (!work->unseen.empty())
    return later(call.node, call.sink, 0, [work] { survey_some_queues(work); });
  const auto ended = [work](std::size_t number, const Result<void>& result) {
    const bool has_conflict = !result && result.error().code == Errc::conflict;
    work->add_rows(work->items[number].def.name, work->plans[number],
                   result ? "lost" : "unreadable: " + result.error().text, {},
                   has_conflict ? kConflictColumn : std::string_view());
  };
  RepairBatch::run(call.app->group()->repair().queues(), work->items, ended,
                   [work] { work->done(std::move(work->rows)); });
}

}  // namespace

void run_local_repairs(const AdminCall& call, std::function<void(LossRows)> done) {
  survey_some_queues(std::make_shared<LocalRepairs>(
      LocalRepairs{call, std::move(done), call.app->group()->repair().copies().damaged()}));
}

}  // namespace warren::server
