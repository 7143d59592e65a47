#include "node/queues/wide_runs.h"

#include "base/bound.h"
#include "node/queues/letter_run.h"
#include "node/queues/queues.h"

namespace warren::broker {

/// The journal must write a removal and its dead letters in one batch.
bool WideRuns::may_wait(const LetterRun& run) const {
  static constexpr Bound<std::size_t> kNarrowRun{"narrow run", 1'024, 1};
  static constexpr Bound<std::size_t> kNarrowParcel{"narrow parcel", 64, 1};
  static constexpr Bound<std::size_t> kMostParts{"waiting parts of runs", 100'000, 4};
  if (run.strategy() == LetterStrategy::parcel) return run.parts().size() > kNarrowParcel;
  if (run.is_copying() && run.strategy() != LetterStrategy::unawaited) return true;
  if (!run.is_copying() && (run.parts().size() <= kNarrowRun || parts_ >= kMostParts)) return false;
  const auto source = queues_.served(run.source());
  return source && (source->def().moves() || !source->def().outlasts_clients());
}

void WideRuns::publish(const std::shared_ptr<LetterRun>& run) {
  constexpr WorkUnits kPartCost = 4 * kMicrosecondOfWork;
  while (has_run_of(run->source())) publish_next_of(run->source());
  if (!may_wait(*run)) {
    while (run->is_copying()) copy_some(*run);
    for (; run->next_part() != nullptr; work_.budget().pay(kPartCost)) run->publish_next();
    return;
  }
  runs_.emplace(run->source(), run);
  parts_ += run->parts().size();
  work_.add([this, waiting = std::weak_ptr(run)] {
    const auto rest = waiting.lock();
    if (!rest) return false;
    while (rest->next_part() != nullptr && work_.budget().has_room())
      publish_next_of(rest->source());
    return rest->next_part() != nullptr;
  });
}

void WideRuns::copy_some(LetterRun& run) {
  constexpr WorkUnits kCopiedBytesPerUnit = 2;
  work_.budget().pay(static_cast<WorkUnits>(run.copy_some()) / kCopiedBytesPerUnit);
}

/// A target may have dead letters of its own, so publish() can be called from here.
void WideRuns::publish_next_of(metadata::QueueUid source) {
  // At this cost, a slice wakes fewer Raft groups than ReplicaNode serves in a turn.
  constexpr WorkUnits kLatePartCost = 10 * kMicrosecondOfWork;
  const std::shared_ptr<LetterRun> run = runs_.at(source);
  if (run->is_copying()) return copy_some(*run);
  const metadata::QueueUid target = run->next_target();
  LetterRun::Part& part = *run->next_part();
  if (&part == &run->parts().rbegin()->second) {
    runs_.erase(source);
    parts_ -= run->parts().size();
  }
  const TransferHost& host = queues_;
  part.target = part.batch->withdrawn ? nullptr : host.find_target(target);
  if (!part.target && run->strategy() >= LetterStrategy::kept)  // The source routes them again.
    part.batch->reject(part.records, target, RefusalReason::unavailable);
  work_.budget().pay(kLatePartCost);
  run->publish_next();
}

}  // namespace warren::broker
