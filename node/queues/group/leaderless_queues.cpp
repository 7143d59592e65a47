#include "node/queues/group/leaderless_queues.h"

#include <algorithm>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::broker {

bool LeaderlessQueues::note_served(Millis pause, Millis now) {
  // A new queue gets its leader sooner. It says nothing about the queues that wait.
  constexpr Millis kLeastPauseMs = 1'000;
  return pause >= kLeastPauseMs && now - std::exchange(progress_at_, now) >= kPatienceMs;
}

bool LeaderlessQueues::note_members(const std::vector<std::uint64_t>& heard, Millis now) {
  bool returned = false;
  for (const std::uint64_t id : heard) members_.try_emplace(id);
  for (auto& [id, member] : members_) {
    const bool was_heard = std::exchange(member.is_heard, std::ranges::count(heard, id) != 0);
    if (!member.is_heard) continue;
    member.heard_at = now;
    if (was_heard) continue;
    member.returned_at = now;
    returned = true;
  }
  std::erase_if(members_,
                [now](const auto& entry) { return now - entry.second.heard_at >= kPatienceMs; });
  return returned && !all_.empty();
}

Millis LeaderlessQueues::patient_from(const metadata::QueueDef& def, Millis since,
                                      Millis now) const {
  Millis from = std::max(since, progress_at_);
  std::size_t running = 0;
  for (const std::uint64_t id : def.replicas) {
    const auto member = members_.find(id);
    const bool runs = member != members_.end() && now - member->second.heard_at < kPatienceMs;
    if (runs) from = std::max(from, member->second.returned_at);
    if (runs || id == self_) ++running;
  }
  // One of two copies is enough if it has the only vote, or with a witness.
  return raft::is_majority(def.replicas.size() - running, def.replicas.size()) ? since : from;
}

void LeaderlessQueues::log_progress(Logger& log, std::size_t queues, Millis now) {
  constexpr std::size_t kLarge = 1'000;
  constexpr Millis kEveryMs = 5'000;
  if (recovery_since_ == 0 && all_.size() < kLarge) return;
  if (all_.empty()) {
    log.info(LogArea::queue, "all {} replicated queues have a leader, after {} s", queues,
             (now - std::exchange(recovery_since_, 0) + 500) / 1'000);
    return;
  }
  if (recovery_since_ != 0 && (now - logged_at_ < kEveryMs || logged_ == all_.size())) return;
  if (recovery_since_ == 0) recovery_since_ = now;
  logged_at_ = now;
  logged_ = all_.size();
  log.info(LogArea::queue,
           "{} of {} replicated queues are waiting for a leader; queues in use come first",
           all_.size(), queues);
}

}  // namespace warren::broker
