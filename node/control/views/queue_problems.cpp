#include "node/control/views/queue_problems.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/control/copy_reasons.h"
#include "node/control/queue_facts.h"
#include "node/control/row_mergers.h"
#include "node/control/views/order_warnings.h"
#include "node/control/views/queue_account.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"
#include "node/stats/key_reasons.h"
#include "node/stats/queue_reasons.h"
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

/// Goes through the queues that this node serves.
class QueueProblemWalk {
 public:
  explicit QueueProblemWalk(AdminCall call) : call_(std::move(call)) {
    for (std::string& vhost : call_.vhosts()) vhosts_.insert(std::move(vhost));
  }

  /// Returns false after the last row.
  bool step() {
    if (walk_.some(call_.broker().queues().served(), kQueuesPerStep,
                   [this](metadata::QueueUid uid, const auto&) { check(uid); }))
      return true;
    if (faults_.some(
            call_.broker().queues().faults().own(), kQueuesPerStep,
            [this](metadata::QueueUid uid, const auto& fault) { report_fault(uid, fault.notice); }))
      return true;
    for (const auto& [kind, count] : counts_)
      if (count > kNamedPerKind)
        call_.sink->row({{"kind", kind}, {"unnamed", count - kNamedPerKind}});
    return false;
  }

 private:
  static constexpr std::size_t kQueuesPerStep = 32, kNamedPerKind = 20;

  /// A queue that is out of service as a whole gets one row, from the node on which it has halted.
  void report_fault(metadata::QueueUid uid, const broker::FaultNotice& fault) {
    const metadata::QueueDef* def = call_.broker().catalogue().find_queue(uid);
    if (def == nullptr || !vhosts_.contains(def->vhost)) return;
    const std::string reason =
        fmt::format("on {}: {}", call_.node.settings().node_name, fault.cause);
    if (fault.state == broker::FaultState::halted)
      report(*def, "queue_out_of_service", reason);
    else if (!call_.broker().queues().faults().is_out_of_service(uid))
      report(*def, "copy_out_of_service", reason);
  }

  void check(metadata::QueueUid uid) {
    const metadata::QueueDef* def = call_.broker().catalogue().find_queue(uid);
    if (def == nullptr || def->delays || !vhosts_.contains(def->vhost)) return;
    if (is_deleted(call_.broker().catalogue(), *def)) return;
    if (def->paused) report(*def, "queue_paused", "");
    if (def->moves()) {
      const auto [one_disc, refusal] = disc_notes(call_, uid);
      if (!refusal.empty()) report(*def, "too_few_discs", refusal);
      if (!one_disc.empty()) report(*def, "one_disc", "");
    }
    const auto queue = call_.broker().queues().queue(uid);
    if (!queue || queue->has_failed()) return;
    const broker::QueueStats stats = queue->stats();
    check_dead_letters(*def, *queue, stats);
    // Abandoned queues can be many, and must not hide the others.
    if (const broker::Stall stall = stats.progress.stall; stall != broker::Stall::none)
      report(*def, stall == broker::Stall::no_consumer ? "queue_unconsumed" : "queue_stuck",
             stall_text(*def, stats));
    else if (call_.flag("growing"))
      check_growth(*def, stats);
    const std::string limit = reached_limit(queue->settings(), stats);
    if (!limit.empty()) report(*def, "queue_full", limit);
    if (stats.consumers != 0)
      if (const auto reason = unordered_consumer_reason(call_.broker(), *queue); !reason.empty())
        report(*def, kUnorderedConsumerKind, reason);
    if (!queue->settings().grouping) return;
    broker::LookAheadReport keys;
    bool has_keys = false;
    call_.broker().queues().faults().guard(
        uid, [&] { has_keys = queue->browser().report_look_ahead(keys); });
    if (has_keys && keys.tally.suggests_mistake())
      report(*def, "group_key_missing", missing_key_text(keys));
  }

  /// A stream or a parked queue keeps its messages on purpose.
  void check_growth(const metadata::QueueDef& def, const broker::QueueStats& stats) {
    const std::uint64_t messages = stats.ready + stats.unacked;
    if (messages == 0 || !call_.node.sampler || stats.progress.parking != broker::Parking::none)
      return;
    const Track* track = call_.node.sampler->queues().past(def.uid).track;
    if (track == nullptr || track->rate(QueueColumns::messages) <= 0) return;
    std::string cause;
    if (stats.consumers == 0)
      cause = "it has no consumer";
    else if (stats.progress.limit != broker::PaceLimit::none)
      cause = fmt::format("it is limited by {}", broker::pace_limit_name(stats.progress.limit));
    else if (stats.unacked != 0 && (stats.ready != 0 || track->rate(QueueColumns::ack) <= 0))
      cause = fmt::format("its consumers hold {} unacknowledged", stats.unacked);
    else
      return;
    report(def, "queue_growing",
           fmt::format("it holds {} {} and gains {:.1f}/s, and {}", messages,
                       messages == 1 ? "message" : "messages", track->rate(QueueColumns::messages),
                       cause));
  }

  /// Requires: the queue has no dead letter exchange.
  void check_given_up(const metadata::QueueDef& def, const broker::QueueStats& stats) {
    constexpr Millis kReportedForMs = 3'600'000;
    const Millis age_ms = std::max<Millis>(0, call_.broker().wall_ms() - stats.given_up_ms);
    if (stats.given_up_ms == 0 || age_ms > kReportedForMs) return;
    report(def, "messages_given_up",
           fmt::format("it has dropped {}, the last one {} ago; a dead letter exchange would keep "
                       "them",
                       stats.account.discarded[broker::DeathReason::delivery_limit],
                       span_text(age_ms)));
  }

  void check_dead_letters(const metadata::QueueDef& def, broker::Queue& queue,
                          const broker::QueueStats& stats) {
    const broker::QueueSettings& settings = queue.settings();
    if (!settings.dead_letter_exchange) return check_given_up(def, stats);
    const bool keeps = broker::ServedContents::has_refused_dead_letters(queue);
    const bool may_have_dropped =
        !settings.dead_letter_at_least_once && stats.counters.dead_lettered.sum() != 0;
    if (!keeps && !may_have_dropped) return;
    const std::string& exchange = *settings.dead_letter_exchange;
    std::string why =
        missing_dead_letter_route(call_.broker(), def, exchange, settings.dead_letter_routing_key);
    if (keeps) {
      if (why.empty())
        why = fmt::format("exchange '{}' routes them to no queue, or to one that refuses them",
                          exchange);
      report(def, "dead_letters_kept", fmt::format("{} ({} waiting)", why, queue.dead_letters()));
    } else if (!why.empty()) {
      report(def, "dead_letters_dropped", why);
    }
  }

  void report(const metadata::QueueDef& def, const char* kind, const std::string& reason) {
    if (++counts_[kind] > kNamedPerKind) return;
    call_.sink->row({{"kind", kind}, {"vhost", def.vhost}, {"name", def.name}, {"reason", reason}});
  }

  const AdminCall call_;
  std::set<std::string> vhosts_;
  metadata::Walk<metadata::QueueUid> walk_, faults_;
  std::map<std::string, std::size_t> counts_;
};

void list_queue_problems(AdminCall& call) {
  const auto walk = std::make_shared<QueueProblemWalk>(call);
  call.in_slices("list_queue_problems", [walk](const AdminCall&) { return walk->step(); });
}

}  // namespace

void add_queue_problem_methods(AdminTable& table) {
  table["list_queue_problems"] = cluster_list(Needs::app, list_queue_problems, concatenate_rows);
}

}  // namespace warren::server
