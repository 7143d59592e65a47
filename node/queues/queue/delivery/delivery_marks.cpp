#include "node/queues/queue/delivery/delivery_marks.h"

#include <algorithm>

namespace warren::broker {

bool DeliveryMarks::raise(unsigned scope, Position to) {
  if (to <= of(scope)) return false;
  if (scope != kAll) {
    higher[scope] = to;
    return true;
  }
  all = to;
  if (higher.erase_if([to](const auto& mark) { return mark.second <= to; }) != 0) higher.rest();
  return true;
}

Position DeliveryMarks::delivered_below() const {
  Position highest = all;
  for (const auto& [scope, position] : higher)
    if (scope != kPositions) highest = std::max(highest, position);
  return highest;
}

Position DeliveryMarks::reserved_below() const {
  return std::max(delivered_below(), of(kPositions));
}

void AppendedMarks::reset(const DeliveryMarks& recorded) {
  latest_ = durable_ = recorded;
  pending_.clear();
}

Position AppendedMarks::safe_with(LogIndex index, unsigned scope) const {
  const Position durable = durable_.of(scope);
  if (pending_.empty() || index < pending_.front().index) return durable;
  std::uint64_t low = pending_.front_id(), high = pending_.end_id();
  while (low < high) {
    const std::uint64_t middle = low + (high - low) / 2;
    if (pending_.at(middle).index <= index)
      low = middle + 1;
    else
      high = middle;
  }
  // An earlier raise may be higher, but the last one is usually that of the record itself.
  const Raise& last = pending_.at(low - 1);
  const bool applies = last.scope == scope || last.scope == DeliveryMarks::kAll;
  return applies ? std::max(durable, Position{last.to}) : durable;
}

void AppendedMarks::raise(LogIndex index, unsigned scope, Position to) {
  if (latest_.raise(scope, to)) pending_.push_back({index, to, scope});
}

void AppendedMarks::replace(LogIndex index, const DeliveryMarks& marks) {
  const auto is_lowered = [&marks](const auto& mark) { return marks.of(mark.first) < mark.second; };
  const auto gains_rights = [this](const auto& node) {
    return (node.second & ~latest_.roles_of(node.first) & ~kHasConsumers) != 0;
  };
  if (marks.all < latest_.all || std::ranges::any_of(*latest_.higher, is_lowered) ||
      std::ranges::any_of(*marks.roster, gains_rights))
    reset({});
  raise(index, DeliveryMarks::kAll, marks.all);
  for (const auto& [scope, position] : marks.higher) raise(index, scope, position);
  latest_.had_consumer = marks.had_consumer;
  latest_.was_kept = marks.was_kept;
  latest_.is_sealed = marks.is_sealed;
  latest_.roster = marks.roster;
}

void AppendedMarks::on_durable(LogIndex up_to) {
  for (; !pending_.empty() && pending_.front().index <= up_to; pending_.pop_front())
    durable_.raise(static_cast<unsigned>(pending_.front().scope), pending_.front().to);
}

std::size_t AppendedMarks::memory_bytes() const {
  constexpr std::size_t kMapNodeBytes = 48;
  return pending_.memory_bytes() +
         (latest_.higher.size() + durable_.higher.size() + latest_.roster.size()) * kMapNodeBytes;
}

}  // namespace warren::broker
