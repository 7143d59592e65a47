// The plans of the requests that destroy messages, copies, bindings or connections.

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/clients/rights.h"
#include "node/http/handlers/cluster_sums.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

namespace {

using PlannedCount = std::optional<std::uint64_t>;

/// An estimate counts as unknown, because the request may destroy more.
PlannedCount exact_count_in(const json::array& rows, std::string_view column) {
  const json::object* row = rows.empty() ? nullptr : rows[0].if_object();
  if (row == nullptr || row->contains("counts")) return std::nullopt;
  const json::value* count = row->if_contains(column);
  if (count == nullptr || !count->is_number()) return std::nullopt;
  return number_in(*row, column);
}

void add_planned_count(Plan& plan, const std::string& kind, PlannedCount more) {
  PlannedCount& sum = plan.counts.try_emplace(kind, 0).first->second;
  sum = sum && more ? PlannedCount(*sum + *more) : std::nullopt;
  plan.is_destructive = plan.is_destructive || more != 0U;
}

json::object object_of_path(const CallRef& call) {
  return {{"vhost", call->at("vhost")}, {"name", call->at("name")}};
}

/// The plan of a request for the ready messages of a queue; nothing after a refusal.
std::optional<Plan> begin_message_plan(const CallRef& call) {
  const auto queue = open_queue(call);
  if (!queue ||
      !permitted(call, access::Permission::read, access::ResourceKind::queue, call->at("name")))
    return std::nullopt;
  Plan plan;
  plan.basis.emplace_back(queue->def().uid);
  return plan;
}

std::string describe_chosen_message(const std::string& id, const json::array& rows) {
  const json::object* row = rows.empty() ? nullptr : rows[0].if_object();
  if (row == nullptr || text_view_in(*row, "id") != id)
    return fmt::format("Message {} is no longer ready.", id);
  return fmt::format("Message {} has the key '{}' and {} bytes: {}", id,
                     text_view_in(*row, "routing_key"), number_in(*row, "payload_bytes"),
                     text_view_in(*row, "payload_encoding") == "string"
                         ? text_view_in(*row, "payload")
                         : "(binary)");
}

/// Looks up one message after the other. The plan has one effect for each.
void describe_chosen_messages(const CallRef& call, const std::shared_ptr<const json::array>& ids,
                              const std::shared_ptr<Plan>& plan, const PlanDone& done) {
  constexpr int kPayloadBytesShown = 80;
  if (plan->effects.size() == ids->size()) return done(*plan);
  const json::value& given = (*ids)[plan->effects.size()];
  const std::string id = given.is_string() ? std::string(given.get_string()) : json_text(given);
  json::object args = object_of_path(call);
  args.insert({{"from", id}, {"limit", 1}, {"truncate", kPayloadBytesShown}});
  call->attempt("browse_messages", args, [=](const Call::Outcome& outcome) {
    if (outcome.error) return call->fail(*outcome.error);
    plan->effects.push_back(describe_chosen_message(id, outcome.rows));
    call->work("http plan", [=] {
      describe_chosen_messages(call, ids, plan, done);
      return false;
    });
  });
}

void finish_exchange_plan(const CallRef& call, std::uint64_t bindings, const PlanDone& done) {
  call->gather({"list_exchanges", object_of_path(call)}, [=](const json::array& rows) {
    if (rows.empty()) return call->not_found();
    Plan plan;
    add_planned_count(plan, "bindings", bindings);
    if (const auto* delay =
            call->broker().catalogue().find_delay(call->at("vhost"), call->at("name"))) {
      plan.basis.emplace_back(delay->uid);
      add_planned_count(plan, "messages", exact_count_in(rows, "messages_delayed"));
    }
    done(plan);
  });
}

}  // namespace

void add_queue_losses(const CallRef& call, std::vector<std::string> queues, Plan plan,
                      const PlanDone& done) {
  for (const char* kind : {"messages", "consumers"}) add_planned_count(plan, kind, 0);
  const metadata::QueueDef* queue = nullptr;
  for (; queue == nullptr && !queues.empty(); queues.pop_back())
    queue = call->broker().catalogue().find_queue(call->at("vhost"), queues.back());
  if (queue == nullptr) return done(plan);
  plan.basis.emplace_back(queue->uid);
  call->gather({"list_queues", {{"vhost", queue->vhost}, {"name", queue->name}}},
               [=](const json::array& rows) mutable {
                 for (const char* kind : {"messages", "consumers"})
                   add_planned_count(plan, kind, exact_count_in(rows, kind));
                 add_queue_losses(call, std::move(queues), std::move(plan), done);
               });
}

void plan_purge(const CallRef& call, const PlanDone& done) {
  if (const auto begun = begin_message_plan(call))
    call->gather({"list_queues", object_of_path(call)},
                 [plan = *begun, done](const json::array& rows) mutable {
                   add_planned_count(plan, "messages", exact_count_in(rows, "messages_ready"));
                   done(plan);
                 });
}

void plan_queue_deletion(const CallRef& call, const PlanDone& done) {
  const auto queue =
      broker::may_delete_queue(call->broker(), {call->user}, call->at("vhost"), call->at("name"));
  if (!queue) return call->fail(queue.error());
  if (!*queue) return call->not_found();
  add_queue_losses(call, {call->at("name")}, {}, done);
}

void plan_chosen_messages(const CallRef& call, const PlanDone& done) {
  json::object body, choice;
  if (!read_message_choice(call, body, choice)) return;
  if (choice.contains("all")) return plan_purge(call, done);
  auto plan = begin_message_plan(call);
  if (!plan) return;
  plan->is_destructive = true;
  describe_chosen_messages(call, std::make_shared<const json::array>(choice["ids"].get_array()),
                           std::make_shared<Plan>(std::move(*plan)), done);
}

void plan_copy_deletion(const CallRef& call, const PlanDone& done) {
  const auto queue = open_queue(call, true);
  if (!queue) return;
  const metadata::QueueDef& def = queue->def();
  const std::size_t copies = std::max<std::size_t>(def.replicas.size(), 1);
  Plan plan;
  plan.basis = {def.uid, json::value_from(def.replicas)};
  plan.effects.push_back(
      fmt::format("The number of copies falls from {} to {}.", copies, copies - 1));
  done(plan);
}

void plan_exchange_deletion(const CallRef& call, const PlanDone& done) {
  const std::string name = call->at("name");
  if (!permitted(call, access::Permission::configure, access::ResourceKind::exchange, name)) return;
  using metadata::BindingWalk;
  call->work("http plan", [call, done, name, bindings = std::uint64_t{0},
                           outgoing = BindingWalk::from(call->at("vhost"), name),
                           incoming = BindingWalk::to(call->at("vhost"), {name, false})]() mutable {
    constexpr std::size_t kCountedPerStep = 32;
    const metadata::Catalogue& catalogue = call->broker().catalogue();
    if (outgoing.some(catalogue, kCountedPerStep, [&](const auto&) { ++bindings; }) ||
        incoming.some(catalogue, kCountedPerStep,
                      [&](const auto& binding) { bindings += binding.source != name ? 1 : 0; }))
      return true;
    finish_exchange_plan(call, bindings, done);
    return false;
  });
}

void plan_vhost_deletion(const CallRef& call, const PlanDone& done) {
  const std::string name = call->at("name");
  const auto is_meant = [name](std::string_view vhost) { return vhost == name; };
  const json::object parts{{"for", "vhosts"}, {"vhost", name}};
  ClusterSums::gather(call, parts, is_meant, [call, name, done](const auto& cluster) {
    const metadata::Vhost* vhost = call->broker().catalogue().find_vhost(name);
    if (vhost == nullptr) return call->not_found();
    const ClusterSums::Totals totals = cluster->of(name);
    Plan plan;
    plan.is_destructive = true;
    plan.counts["queues"] = vhost->queues.size();
    const bool is_known = totals.is_exact && totals.lengths.contains("messages");
    if (!vhost->queues.empty())
      plan.counts["messages"] =
          is_known ? PlannedCount(number_in(totals.lengths, "messages")) : std::nullopt;
    plan.effects.emplace_back(
        "Its exchanges, delayed messages, policies, shovels and permissions are deleted too.");
    done(plan);
  });
}

void plan_closing(const CallRef& call, const PlanDone& done) {
  const auto connections = std::make_shared<std::uint64_t>(0);
  json::object args;
  args["select"].emplace_object()["user"] = call->at("user");
  call->each(
      {"list_connections", args},
      [connections, user = call->at("user")](const json::object& row) {
        if (text_view_in(row, "user") == user) ++*connections;
      },
      [connections, done] {
        Plan plan;
        add_planned_count(plan, "connections", *connections);
        done(plan);
      });
}

}  // namespace warren::http
