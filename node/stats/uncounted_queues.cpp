#include "node/stats/uncounted_queues.h"

#include <cstddef>

namespace warren::server {

namespace {

constexpr std::size_t kUncountedStep = 128;  // queues or leader changes examined in one step

}  // namespace

UncountedQueues::UncountedQueues(const broker::Broker& broker, const Reports& reports)
    : new_from_(reports.new_from) {
  const auto& catalogue = broker.catalogue();
  for (const std::string& name : reports.absent)
    if (const auto* member = catalogue.find_member(std::string_view(name)))
      absent_.insert(member->id);
  for (const auto* changes : {&broker.failovers().last(), &broker.failovers().seen()})
    for (std::size_t i = 0; i < changes->size() && !all_moved_; ++i) {
      // A change that lies in the future took place before the clock was set back.
      const Millis changed_ms = (*changes)[i].wall_ms;
      if (changed_ms < reports.oldest_wall_ms || changed_ms > broker.wall_ms()) break;
      moved_.insert((*changes)[i].vhost);
      all_moved_ = i == kUncountedStep;
    }
  // While all members answer, only queues without a leader are missing, and the broker lists those.
  const auto& leaderless = broker.queues().leaderless();
  if (!absent_.empty() || leaderless.size() > kUncountedStep) {
    walk_.emplace(catalogue);
    return;
  }
  for (const metadata::QueueUid uid : leaderless)
    if (const auto* def = catalogue.find_queue(uid); def != nullptr && !def->delays)
      look(broker, *def);
}

bool UncountedQueues::step(const broker::Broker& broker) {
  return walk_ && walk_->some(broker.catalogue(), &metadata::Vhost::queues, kUncountedStep,
                              [&](const auto&, const auto& def) { look(broker, def); });
}

void UncountedQueues::look(const broker::Broker& broker, const metadata::QueueDef& def) {
  const std::uint64_t node = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  const bool leaderless = def.moves() && node == 0;
  if (leaderless && absent_.empty() && def.uid >= new_from_) return;
  if (!leaderless && !absent_.contains(node)) return;
  ++unavailable_[def.vhost];
  if (def.moves()) replicated_.push_back(def.uid);
}

}  // namespace warren::server
