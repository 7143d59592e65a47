#include "node/control/views/queue_problems.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/app/data_repair.h"
#include "node/control/explain/copy_reasons.h"
#include "node/control/listings/row_mergers.h"
#include "node/control/repair/admin_damage.h"
#include "node/control/verdict/conditions.h"
#include "node/control/views/order_warnings.h"
#include "node/control/views/queue_account.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"
#include "node/stats/key_reasons.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace {

/// The routing keys of the messages that are published to a queue: the keys of its bindings, or its
/// name if it has none. Returns no key if there are many, or if a binding takes other keys too.
std::vector<std::string> arrival_keys(const metadata::Catalogue& catalogue,
                                      const metadata::QueueDef& def) {
  constexpr std::size_t kKeysMax = 8;
  std::vector<std::string> keys;
  const auto& bindings = catalogue.find_vhost(def.vhost)->by_destination;
  for (auto at = bindings.lower_bound(metadata::BindingByDestination{def.name, true, "", "", ""});
       at != bindings.end() && at->destination == def.name; ++at) {
    const metadata::ExchangeDef* source = catalogue.find_exchange(def.vhost, at->source);
    if (source == nullptr || keys.size() == kKeysMax) return {};
    const bool is_pattern = at->routing_key.find_first_of("*#") != std::string::npos;
    if (source->type != "direct" && (source->type != "topic" || is_pattern)) return {};
    keys.push_back(at->routing_key);
  }
  if (keys.empty()) keys.push_back(def.name);
  return keys;
}

/// False also if the route depends on more than the key, or takes long to compute.
bool reaches_no_queue(broker::routing::VhostRouter& router, const std::string& exchange,
                      const std::string& key) {
  constexpr std::size_t kStepsMax = 256;
  if (router.depends_on_headers(exchange)) return false;
  std::vector<metadata::QueueUid> queues;
  broker::routing::RouteCost cost{0, kStepsMax};
  router.route(exchange, key, {}, {}, queues, {}, broker::routing::Hold::all, {}, &cost);
  return queues.empty() && !cost.exceeded();
}

/// Says why the queue's dead letters cannot arrive; empty if some of them can.
std::string missing_dead_letter_route(broker::Broker& broker, const metadata::QueueDef& def,
                                      const std::string& name,
                                      const std::optional<std::string>& key) {
  const metadata::Catalogue& catalogue = broker.catalogue();
  if (name.empty())
    return key && catalogue.find_queue(def.vhost, *key) == nullptr
               ? fmt::format("queue '{}' does not exist", *key)
               : "";
  const metadata::ExchangeDef* exchange = catalogue.find_exchange(def.vhost, name);
  if (exchange == nullptr) return fmt::format("exchange '{}' does not exist", name);
  const auto& bindings = catalogue.find_vhost(def.vhost)->bindings;
  const auto first = bindings.lower_bound(metadata::BindingKey{name, "", false, "", ""});
  if ((first == bindings.end() || first->first.source != name) &&
      !broker::effective_alternate_exchange(*exchange, broker.policies_for(*exchange)))
    return fmt::format("exchange '{}' has no bindings", name);
  broker::VhostRuntime* vhost = broker.vhost(def.vhost);
  const auto keys = key ? std::vector{*key} : arrival_keys(catalogue, def);
  if (vhost == nullptr || keys.empty()) return {};
  for (const std::string& one : keys)
    if (!reaches_no_queue(vhost->router, name, one)) return {};
  return fmt::format("exchange '{}' routes the key '{}' to no queue", name, keys.front());
}

/// The length limit that keeps messages out; empty if there is none.
std::string reached_limit(const broker::QueueSettings& settings, const broker::QueueStats& stats) {
  if (settings.overflow == broker::Overflow::drop_head) return {};
  const auto reached = [](const std::optional<std::int64_t>& limit, std::uint64_t now) {
    return limit && *limit >= 0 && now >= static_cast<std::uint64_t>(*limit);
  };
  if (reached(settings.max_length, stats.ready))
    return fmt::format("max-length {}", *settings.max_length);
  if (reached(settings.max_length_bytes, stats.ready_bytes))
    return fmt::format("max-length-bytes {}", *settings.max_length_bytes);
  return {};
}

void put_dead_letter_facts(QueueHealth& out, broker::Broker& broker, const metadata::QueueDef& def,
                           broker::Queue& queue, const broker::QueueStats& stats) {
  const broker::QueueSettings& settings = queue.settings();
  if (!settings.dead_letter_exchange) {
    out.given_up = stats.account.discarded[broker::DeathReason::delivery_limit];
    out.given_up_ms = stats.given_up_ms;
    return;
  }
  out.dead_letter_exchange = *settings.dead_letter_exchange;
  out.dead_letters = queue.dead_letters();
  out.keeps_refused = broker::ServedContents::has_refused_dead_letters(queue);
  const bool may_have_dropped =
      !settings.dead_letter_at_least_once && stats.counters.dead_lettered.sum() != 0;
  if (out.keeps_refused || may_have_dropped)
    out.missing_route = missing_dead_letter_route(broker, def, out.dead_letter_exchange,
                                                  settings.dead_letter_routing_key);
}

std::string missing_group_keys(broker::Broker& broker, metadata::QueueUid uid,
                               broker::Queue& queue) {
  if (!queue.settings().grouping) return {};
  broker::LookAheadReport keys;
  bool has_keys = false;
  broker.queues().faults().guard(uid, [&] { has_keys = queue.browser().report_look_ahead(keys); });
  return has_keys && keys.tally.suggests_mistake() ? missing_key_text(keys) : "";
}

/// Goes through the queues that this node serves, and through its failed and damaged copies.
class QueueProblemWalk {
 public:
  explicit QueueProblemWalk(AdminCall call) : call_(std::move(call)) {
    for (std::string& vhost : call_.vhosts()) vhosts_.insert(std::move(vhost));
    damaged_ = call_.app->group()->repair().copies().damaged();
  }

  /// Returns false after the last row.
  bool step() {
    if (walk_.some(call_.broker().queues().served(), kQueuesPerStep,
                   [this](metadata::QueueUid uid, const auto&) { check_served(uid); }))
      return true;
    if (faults_.some(
            call_.broker().queues().faults().own(), kQueuesPerStep,
            [this](metadata::QueueUid uid, const auto& fault) { check_fault(uid, fault.notice); }))
      return true;
    for (std::size_t done = 0; !damaged_.empty(); damaged_.pop_back()) {
      if (++done > kQueuesPerStep) return true;
      check_damage(damaged_.back());
    }
    for (const auto& [kind, count] : counts_)
      if (count > kNamedPerKind)
        call_.sink->row({{"kind", kind}, {"unnamed", count - kNamedPerKind}});
    return false;
  }

 private:
  static constexpr std::size_t kQueuesPerStep = 32, kNamedPerKind = 20;

  /// Null if the call does not cover the queue.
  const metadata::QueueDef* covered(metadata::QueueUid uid) const {
    const metadata::QueueDef* def = call_.broker().catalogue().find_queue(uid);
    return def != nullptr && vhosts_.contains(def->vhost) ? def : nullptr;
  }

  std::string on_this_node(std::string_view reason) const {
    return fmt::format("on {}: {}", call_.node.settings().node_name, reason);
  }

  void check_served(metadata::QueueUid uid) {
    const metadata::QueueDef* def = covered(uid);
    if (def == nullptr || def->delays || is_deleted(call_.broker().catalogue(), *def)) return;
    QueueHealth health = health_of_queue(call_, *def);
    if (!call_.flag("growing")) health.gain = 0;
    if (is_damaged_here(call_.node, *def)) health.is_unreadable = false;  // check_damage() has it
    report(*def, health);
  }

  /// A queue that is out of service as a whole gets one row, from the node on which it has halted.
  void check_fault(metadata::QueueUid uid, const broker::FaultNotice& fault) {
    const metadata::QueueDef* def = covered(uid);
    const bool has_halted = fault.state == broker::FaultState::halted;
    if (def != nullptr && (has_halted || !call_.broker().queues().faults().is_out_of_service(uid)))
      report(*def, {.faults = {on_this_node(fault.cause)}, .is_out_of_service = has_halted});
  }

  /// The loss is not counted here, because that takes a pass over the queue.
  void check_damage(metadata::QueueUid uid) {
    if (const metadata::QueueDef* def = covered(uid);
        def != nullptr && is_damaged_here(call_.node, *def))
      report(*def, {.damage = {on_this_node(
                        "some of its data cannot be read, and no copy that answers has it")}});
  }

  void report(const metadata::QueueDef& def, const QueueHealth& health) {
    for (const auto& [row, lines] : conditions_of(health))
      if (++counts_[row->name] <= kNamedPerKind)
        call_.sink->row({{"kind", row->name},
                         {"vhost", def.vhost},
                         {"name", def.name},
                         {"reason", fmt::format("{}", fmt::join(lines, "; "))}});
  }

  const AdminCall call_;
  std::set<std::string> vhosts_;
  metadata::Walk<metadata::QueueUid> walk_, faults_;
  std::vector<metadata::QueueUid> damaged_;
  std::map<std::string_view, std::size_t> counts_;
};

void list_queue_problems(AdminCall& call) {
  const auto walk = std::make_shared<QueueProblemWalk>(call);
  call.in_slices("list_queue_problems", [walk](const AdminCall&) { return walk->step(); });
}

}  // namespace

QueueHealth health_of_queue(const AdminCall& call, const metadata::QueueDef& def) {
  broker::Broker& broker = call.broker();
  QueueHealth out{.is_paused = def.paused, .now_ms = broker.wall_ms()};
  if (def.moves()) {
    DiscNotes discs = disc_notes(call, def.uid);
    out.is_on_one_disc = discs.is_on_one_disc;
    out.disc_refusal = std::move(discs.refusal);
  }
  const auto served = broker.queues().served(def.uid);
  const auto queue = broker.queues().queue(def.uid);
  if (!served || broker.queues().faults().own().contains(def.uid) || (queue && queue->has_failed()))
    return out;
  const broker::QueueStats stats = served->stats();
  out.is_unreadable = stats.state == "crashed";
  if (!queue) return out;  // A stream keeps its messages on purpose.
  out.ready = stats.ready;
  out.unacked = stats.unacked;
  out.consumers = stats.consumers;
  out.progress = stats.progress;
  out.stall = stall_text(def, stats);
  out.reached_limit = reached_limit(queue->settings(), stats);
  put_dead_letter_facts(out, broker, def, *queue, stats);
  if (stats.consumers != 0) out.unordered_consumer = unordered_consumer_reason(broker, *queue);
  out.missing_keys = missing_group_keys(broker, def.uid, *queue);
  if (call.node.sampler && stats.ready + stats.unacked != 0)
    if (const Track* track = call.node.sampler->queues().past(def.uid).track)
      out.gain = track->rate(QueueColumns::messages);
  return out;
}

void add_queue_problem_methods(AdminTable& table) {
  table["list_queue_problems"] = cluster_list(Needs::app, list_queue_problems, concatenate_rows);
}

}  // namespace warren::server
