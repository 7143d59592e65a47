#include "node/control/repair/local_repairs.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "node/app/app.h"
#include "node/app/data_repair.h"
#include "node/control/admin_damage.h"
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

  void add_rows(const std::string& queue, const queue_logs::RepairPlan& plan,
                const std::string& result, const std::string& token) {
    LossRows more = loss_rows(queue, plan, result, token);
    if (more.empty()) more.push_back({{"name", queue}, {"result", result}, {"token", token}});
    std::ranges::move(more, std::back_inserter(rows));
  }
};

void survey_queue(LocalRepairs& work, const metadata::QueueDef& def) {
  const AdminCall& call = work.call;
  const auto* agreed = call.args.if_contains("tokens");
  const auto* token = agreed != nullptr && agreed->is_object()
                          ? agreed->get_object().if_contains(def.name)
                          : nullptr;
  if (agreed != nullptr && (token == nullptr || !token->is_string())) return;
  auto plan = call.app->group()->repair().queues().plan(def);
  if (!plan || node_to_repair(call, def) != nullptr) return;
  if (token != nullptr) {
    work.items.push_back({def, std::string(token->get_string())});
    work.plans.push_back(std::move(*plan));
  } else {
    const bool can_go_on = plan->obstacle.empty();
    work.add_rows(def.name, *plan,
                  can_go_on ? expected_loss(*plan) : "unreadable: " + obstacle_text(call, *plan),
                  plan->token);
  }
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
    work->add_rows(work->items[number].def.name, work->plans[number],
                   result ? "lost" : "unreadable: " + result.error().text, {});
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
