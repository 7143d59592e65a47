#include "tests/simulation/combined/account_watch.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "node/queues/queue/queue.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::combined {
namespace {

void report_failed_audit(const char* condition, const char* file, int line) {
  on_failed_assertion = nullptr;
  throw Violation{"queue-is-consistent", fmt::format("{} at {}:{}", condition, file, line)};
}

/// Compares the queue's ledger, indexes and counters with each other.
void audit_queue(const broker::Queue& queue) {
  const auto outer = std::exchange(on_failed_assertion, &report_failed_audit);
  queue.check_invariants();
  on_failed_assertion = outer;
}

}  // namespace

void AccountWatch::on_assembled(const whole_nodes::Machine& machine, whole_nodes::App& app) {
  nodes_[machine.slot] = {&app};
}

void AccountWatch::on_store_failed(const whole_nodes::Machine& machine, const Error& why) {
  throw Violation{"no-silent-shrink",
                  fmt::format("the store of {} fails: {}", machine.name, why.text)};
}

void AccountWatch::after_turn(const whole_nodes::Machine& machine) {
  const Micros now = machine.site.world.now();
  Node& node = nodes_.at(machine.slot);
  broker::Broker& broker = node.app->broker();
  const bool is_audit_due = now >= node.audit_at;
  if (is_audit_due) node.audit_at = now + kSecond / 4;
  for (QueueId queue = 0; queue < history_.queues.size(); ++queue) {
    View& view = node.views[queue];
    const auto* def =
        broker.catalogue().find_queue(history_.queues[queue].vhost, history_.queues[queue].name);
    const metadata::QueueUid uid = def == nullptr ? 0 : def->uid;
    if (view.uid != 0 && view.uid != uid && ended_.insert(view.uid).second)
      history_.endings.push_back({queue, now});
    view.uid = uid;
    if (const auto served = def == nullptr ? nullptr : broker.queues().served(uid);
        served && !served->has_failed())
      record(queue, view, served, now);
    if (const auto led = is_audit_due ? broker.queues().queue(uid) : nullptr;
        led && !led->has_failed())
      audit_queue(*led);
  }
}

void AccountWatch::record(QueueId queue, View& view,
                          const std::shared_ptr<broker::ServedQueue>& served, Micros now) {
  if (view.served.lock() != served) {
    view.served = served;
    view.account = history_.accounts.size();
    history_.accounts.push_back({.queue = queue});
  }
  const broker::QueueStats stats = served->stats();
  Account& account = history_.accounts[view.account];
  account.settled = stats.account.acknowledged + stats.account.removed;
  account.purged = stats.account.purged;
  account.discarded = stats.account.discarded.sum();
  account.dead_lettered = stats.account.dead_lettered.sum();
  if (account.unacknowledged.empty() || account.unacknowledged.back().count != stats.unacked)
    account.unacknowledged.push_back({{now}, stats.unacked});
  account.unacknowledged.back().span.end = now;
}

}  // namespace warren::simulation::combined
