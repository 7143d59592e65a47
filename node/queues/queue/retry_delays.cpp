#include "node/queues/queue/retry_delays.h"

#include <iterator>

#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

void RetryDelays::add(Position p, Millis until, unsigned level) {
  if (!waiting_) waiting_ = std::make_unique<Waiting>();
  auto& [index, stretches, messages] = *waiting_;
  ++messages;
  const auto next = stretches.upper_bound(p);
  if (next != stretches.begin()) {
    Stretch& previous = std::prev(next)->second;
    if (previous.end == p && previous.until == until && previous.level == level) {
      ++previous.end;
      return;
    }
  }
  index.push({until, p});
  stretches.emplace_hint(next, p, Stretch{p + 1, until, static_cast<std::uint8_t>(level)});
}

void RetryDelays::take(Range range) {
  auto& [index, stretches, messages] = *waiting_;
  messages -= range.end - range.first;
  if (messages == 0) return waiting_.reset();
  const auto found = std::prev(stretches.upper_bound(range.first));
  if (range.end < found->second.end) {
    index.push({found->second.until, range.end});
    stretches.emplace(range.end, found->second);
  }
  found->second.end = range.first;
  if (found->first == range.first) stretches.erase(found);
}

bool RetryDelays::wake(Millis now, ReadyIndex& ready, TurnBudget& budget, MessageGroups* groups) {
  constexpr WorkUnits kWakeCost = 500;
  auto& [index, stretches, messages] = *waiting_;
  for (; !index.empty() && index.front().at <= now; budget.pay(kWakeCost)) {
    if (!budget.has_room()) return false;
    const DueIndex::Entry entry = index.pop();
    const auto found = stretches.find(entry.position);
    if (found == stretches.end() || found->second.until != entry.at) continue;
    const auto due = stretches.extract(found);
    ready.put_back(due.mapped().level, Range{due.key(), due.mapped().end});
    if (groups != nullptr) groups->note_ready({due.key(), due.mapped().end});
    messages -= due.mapped().end - due.key();
  }
  if (messages == 0) waiting_.reset();
  return true;
}

std::size_t RetryDelays::memory_bytes() const {
  if (!waiting_) return 0;
  return sizeof(Waiting) + waiting_->index.memory_bytes() +
         waiting_->stretches.size() * 10 * sizeof(void*);
}

}  // namespace warren::broker
