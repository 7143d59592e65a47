#include "node/queues/queue/dead_letter_backlog.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/once/outbox.h"

namespace warren::broker {

bool DeadLetterBacklog::is_empty(const ByReason& sets) {
  return std::ranges::all_of(sets, [](const IntervalSet& set) { return set.empty(); });
}

void DeadLetterBacklog::insert(ByReason& sets, const Held& held, DeathReason reason) {
  const Position p = held.position;
  sets[static_cast<std::size_t>(reason)].insert(p, p + 1);
  all_.add(1, held.body_bytes);
  if (held.logged) logged_.add(1, held.body_bytes);
  if (held.persistent) persistent_.add(1, held.body_bytes);
}

void DeadLetterBacklog::add(const Held& held, DeathReason reason) { insert(unsent_, held, reason); }

void DeadLetterBacklog::add_refused(const Held& held, DeathReason reason, std::uint8_t failed_times,
                                    Millis retry_at) {
  if (retry_at_ == 0) retry_at_ = retry_at;
  failed_times_ = std::max(failed_times_, failed_times);
  insert(refused_, held, reason);
}

void DeadLetterBacklog::advance(Millis now) {
  if (retry_at() == 0 || now < retry_at_) return;
  std::swap(retrying_, refused_);
  retry_at_ = 0;
}

std::optional<DeadLetterBacklog::Entry> DeadLetterBacklog::next() const {
  const bool unsent = has_unsent();
  const ByReason& sets = unsent ? unsent_ : retrying_;
  std::optional<Entry> oldest;
  for (std::size_t i = 0; i < sets.size(); ++i) {
    if (sets[i].empty() || (oldest && oldest->position < sets[i].front().first)) continue;
    oldest = Entry{sets[i].front().first, static_cast<DeathReason>(i),
                   unsent ? std::uint8_t{0} : failed_times_};
  }
  return oldest;
}

Range DeadLetterBacklog::unsent_span() const {
  Range span;
  for (const IntervalSet& set : unsent_)
    if (!set.empty())
      span = range_around(span, {set.front().first, set.last_below(~Position{0}) + 1});
  return span;
}

void DeadLetterBacklog::take(const Entry& entry, const Held& held) {
  ByReason& sets = entry.failed_times == 0 ? unsent_ : retrying_;
  sets[static_cast<std::size_t>(entry.reason)].pop_front(1);
  // The subtraction is clamped, because the size that was added may have come from another node
  // while this size comes from the message.
  const auto subtract = [&held](Tally& tally) {
    tally.sub(1, std::min<std::uint64_t>(tally.bytes, held.body_bytes));
  };
  subtract(all_);
  if (held.logged) subtract(logged_);
  if (held.persistent) subtract(persistent_);
}

std::size_t DeadLetterBacklog::memory_bytes() const {
  constexpr std::size_t kRangeBytes = sizeof(Range) + 4 * sizeof(void*);
  std::size_t bytes = sizeof *this;
  for (const ByReason* sets : {&unsent_, &retrying_, &refused_})
    for (const IntervalSet& set : *sets) bytes += set.range_count() * kRangeBytes;
  return bytes;
}

}  // namespace warren::broker
