#include "node/queues/queue/unready/holder_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace warren::broker {

Holder& HolderTable::find_or_add(HolderId id) {
  Holder& holder = all_[id];
  holder.id = id;
  return holder;
}

Holder* HolderTable::first_in(HolderId first, HolderId end) {
  const auto found = all_.lower_bound(first);
  return found == all_.end() || found->first >= end ? nullptr : &found->second;
}

void HolderTable::drop_if_idle(HolderId id) {
  const auto found = all_.find(id);
  if (found != all_.end() && found->second.consumer == nullptr && found->second.held.empty())
    all_.erase(found);
}

HeldRing HolderTable::remove(HolderId id) {
  const auto found = all_.find(id);
  HeldRing held = std::move(found->second.held);
  all_.erase(found);
  all_.rest();
  return held;
}

std::optional<Held> HolderTable::take(Position p, HolderId first, HolderId end) {
  for (auto at = all_.lower_bound(first); at != all_.end() && at->first < end; ++at)
    if (const auto held = at->second.held.take(p)) {
      drop_if_idle(at->first);
      return held;
    }
  return std::nullopt;
}

/// Claimed returns are kept by node holders, so only the first holder of each session is searched.
std::optional<Held> HolderTable::take_claimed_return(Position p) {
  const auto next_session = [this](auto at) {
    const HolderId last = at->first | (kHoldersPerSession - 1);
    return at->first == last ? std::next(at) : all_.lower_bound(last);
  };
  for (auto at = all_.begin(); at != all_.end(); at = next_session(at)) {
    bool is_claimed = false;
    at->second.held.each_in(p, p + 1,
                            [&](const Held& held) { is_claimed = held.is_claimed_return; });
    if (is_claimed) return take(p, at->first, at->first + 1);
  }
  return std::nullopt;
}

Position HolderTable::lowest() const {
  Position lowest = ~Position{0};
  for (const auto& [id, holder] : all_)
    if (!holder.held.empty()) lowest = std::min(lowest, holder.held.lowest());
  return lowest;
}

std::size_t HolderTable::memory_bytes() const {
  constexpr std::size_t kMeasuredMax = 64;
  std::size_t measured = 0, bytes = 0;
  for (auto at = all_.begin(); at != all_.end() && measured < kMeasuredMax; ++at, ++measured)
    bytes += sizeof(Holder) + at->second.held.memory_bytes();
  return measured == 0 ? 0 : bytes * all_.size() / measured;
}

void HolderTable::shrink() {
  for (auto& [id, holder] : all_) holder.held.shrink();
  all_.rest();
}

void HolderTable::dispose(Remains& remains) {
  if (all_.empty()) return;
  for (auto& [id, holder] : all_)
    if (!holder.held.empty()) holder.held.dispose(remains);
  remains.take(all_.own());
}

void HolderTable::check_invariants() const {
  for (const auto& [id, holder] : all_) {
    holder.held.check_invariants();
    WARREN_ASSERT(holder.consumer != nullptr ? holder.consumer->holder == &holder
                                             : !holder.held.empty());
  }
}

}  // namespace warren::broker
