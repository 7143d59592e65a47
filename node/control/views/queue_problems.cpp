#include "node/control/views/queue_problems.h"

#include <fmt/format.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "cluster/metadata/walk.h"
#include "node/control/copy_reasons.h"
#include "node/control/queue_facts.h"
#include "node/control/row_mergers.h"
#include "node/queues/contents/served_contents.h"

namespace warren::server {

namespace {

/// Says why no dead letter of the queue can arrive, whatever its key is; empty if one can.
std::string missing_dead_letter_route(const broker::Broker& broker, const std::string& vhost,
                                      const std::string& name,
                                      const std::optional<std::string>& key) {
  const metadata::Catalogue& catalogue = broker.catalogue();
  if (name.empty())
    return key && catalogue.find_queue(vhost, *key) == nullptr
               ? fmt::format("queue '{}' does not exist", *key)
               : "";
  const metadata::ExchangeDef* exchange = catalogue.find_exchange(vhost, name);
  if (exchange == nullptr) return fmt::format("exchange '{}' does not exist", name);
  const auto& bindings = catalogue.find_vhost(vhost)->bindings;
  const auto first = bindings.lower_bound(metadata::BindingKey{name, "", false, "", ""});
  if ((first != bindings.end() && first->first.source == name) ||
      broker::effective_alternate_exchange(*exchange, broker.policies_for(*exchange)))
    return {};
  return fmt::format("exchange '{}' has no bindings", name);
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
    for (const auto& [kind, count] : counts_)
      if (count > kNamedPerKind)
        call_.sink->row({{"kind", kind}, {"unnamed", count - kNamedPerKind}});
    return false;
  }

 private:
  static constexpr std::size_t kQueuesPerStep = 32, kNamedPerKind = 20;

  void check(metadata::QueueUid uid) {
    const metadata::QueueDef* def = call_.broker().catalogue().find_queue(uid);
    if (def == nullptr || def->delays || !vhosts_.contains(def->vhost)) return;
    if (def->paused) report(*def, "queue_paused", "");
    if (def->moves()) {
      const auto [one_disc, refusal] = disc_notes(call_, uid);
      if (!refusal.empty()) report(*def, "too_few_discs", refusal);
      if (!one_disc.empty()) report(*def, "one_disc", "");
    }
    const auto queue = call_.broker().queues().queue(uid);
    if (!queue) return;
    check_dead_letters(*def, *queue);
    if (queue->settings().overflow == broker::Overflow::drop_head) return;
    const std::string limit = reached_limit(queue->settings(), queue->stats());
    if (!limit.empty()) report(*def, "queue_full", limit);
  }

  void check_dead_letters(const metadata::QueueDef& def, broker::Queue& queue) {
    const broker::QueueSettings& settings = queue.settings();
    if (!settings.dead_letter_exchange) return;
    const std::string& exchange = *settings.dead_letter_exchange;
    std::string why = missing_dead_letter_route(call_.broker(), def.vhost, exchange,
                                                settings.dead_letter_routing_key);
    if (broker::ServedContents::has_refused_dead_letters(queue)) {
      if (why.empty())
        why = fmt::format("exchange '{}' routes them to no queue, or to one that refuses them",
                          exchange);
      report(def, "dead_letters_kept", fmt::format("{} ({} waiting)", why, queue.dead_letters()));
    } else if (!why.empty() && !settings.dead_letter_at_least_once &&
               queue.stats().counters.dead_lettered.sum() != 0) {
      report(def, "dead_letters_dropped", why);
    }
  }

  void report(const metadata::QueueDef& def, const char* kind, const std::string& reason) {
    if (++counts_[kind] > kNamedPerKind) return;
    call_.sink->row({{"kind", kind}, {"vhost", def.vhost}, {"name", def.name}, {"reason", reason}});
  }

  const AdminCall call_;
  std::set<std::string> vhosts_;
  metadata::Walk<metadata::QueueUid> walk_;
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
