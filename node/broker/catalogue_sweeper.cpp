#include "node/broker/catalogue_sweeper.h"

#include <algorithm>
#include <iterator>
#include <variant>

#include "base/bound.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

constexpr WorkUnits kSweptPartCost = 4 * kMicrosecondOfWork;
/// Logged commands have an allowance of their own, so that busy clients cannot starve them.
constexpr Bound<std::int64_t> kAppliedPartsPerTurn{"applied parts", 1'024, 4};

bool adds_objects(const metadata::Command& command) {
  return std::holds_alternative<metadata::DeclareQueue>(command) ||
         std::holds_alternative<metadata::DeclareExchange>(command) ||
         std::holds_alternative<metadata::Bind>(command);
}

}  // namespace

/// A node that is starting has no clients, and carries out no effects.
std::int64_t CatalogueSweeper::parts_at_once() const {
  return broker_.booting_ ? metadata::Allowance().parts : broker_.options().parts_freed_at_once;
}

bool CatalogueSweeper::prepare(std::span<const metadata::Command> commands, bool ours) {
  if (broker_.booting_ || commands.empty()) return true;
  metadata::Catalogue& catalogue = broker_.catalogue_;
  if (std::cmp_greater(catalogue.queue_count(), parts_at_once()))
    metadata::Sweep::anticipate(catalogue, commands.front(),
                                ours ? metadata::Author("") : std::nullopt);
  for (const metadata::Command& command : commands) {
    while (applied_parts_ < kAppliedPartsPerTurn) {
      const auto obstacle = metadata::find_obstacle(catalogue, command);
      if (!obstacle) break;
      applied_parts_ += step(metadata::kPartsOfQueue * 16, *obstacle);
    }
  }
  schedule();
  return applied_parts_ < kAppliedPartsPerTurn;
}

void CatalogueSweeper::before(const metadata::Command& command) {
  const metadata::Catalogue& catalogue = broker_.catalogue();
  // Each new object frees more than it adds, so a sweep ends however fast clients declare.
  if (catalogue.is_sweeping() && adds_objects(command))
    applied_parts_ += step(2 * metadata::kPartsOfQueue);
  while (const auto obstacle = metadata::find_obstacle(catalogue, command))
    applied_parts_ += step(parts_at_once(), *obstacle);
}

void CatalogueSweeper::after(const metadata::Command& command, const metadata::Applied& applied) {
  constexpr std::int64_t kPartsOfRow = 2;
  applied_parts_ += kPartsOfRow * std::ssize(applied.rows);
  if (std::holds_alternative<metadata::DropTransient>(command)) hide_deleted_queues();
  schedule();
}

void CatalogueSweeper::finish() {
  while (broker_.catalogue().is_sweeping()) step(parts_at_once());
}

/// Returns the work that was done, in parts.
std::int64_t CatalogueSweeper::step(std::int64_t parts, metadata::Obstacle first) {
  metadata::SweepStep swept = metadata::Sweep::step(broker_.catalogue_, parts, first);
  std::ranges::move(swept.applied.rows, std::back_inserter(rows_));
  const auto author = broker_.events().act_as(swept.author.value_or(""));
  broker_.carry_out(swept.applied.effects, swept.author.has_value());
  return std::max<std::int64_t>(swept.parts, 1);
}

void CatalogueSweeper::schedule() {
  const bool is_needed =
      broker_.catalogue().is_sweeping() || applied_parts_ >= kAppliedPartsPerTurn / 2;
  if (is_needed && !std::exchange(is_scheduled_, true))
    broker_.work().add([this] { return is_scheduled_ = run_slice(); });
}

bool CatalogueSweeper::run_slice() {
  TurnBudget& budget = broker_.work().budget();
  for (std::int64_t left = parts_at_once();
       left > 0 && budget.has_room() && broker_.catalogue().is_sweeping();) {
    const auto room = static_cast<std::int64_t>(budget.room_for(kSweptPartCost));
    const std::int64_t parts = step(std::min(left, room));
    budget.pay(parts * kSweptPartCost);
    left -= parts;
  }
  applied_parts_ = 0;
  broker_.env().want_turn();  // for the rows, and for the commands and answers that wait
  if (broker_.catalogue().is_sweeping()) return true;
  for (const std::string& name : std::exchange(hiding_, {}))
    if (VhostRuntime* vhost = broker_.vhost(name)) vhost->router.hide_queues({});
  return false;
}

void CatalogueSweeper::hide_deleted_queues() {
  const metadata::Catalogue& catalogue = broker_.catalogue();
  for (const auto& [name, remains] : catalogue.remains()) {
    VhostRuntime* vhost = broker_.vhost(name);
    if (vhost == nullptr || remains.queues.empty()) continue;
    hiding_.insert(name);
    vhost->router.hide_queues([&catalogue, vhost](metadata::QueueUid uid) {
      const auto found = catalogue.remains().find(vhost->name);
      return found != catalogue.remains().end() && found->second.has_queue(uid);
    });
  }
}

}  // namespace warren::broker
