#pragma once
// The holders of a queue and their unsettled deliveries. Owned by UnreadyMessages.

#include <cstddef>
#include <map>
#include <optional>

#include "base/lazy_container.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

/// Invariant: each holder has a consumer or a delivery.
class HolderTable {
 public:
  static constexpr MessageState kState = MessageState::held;

  const std::map<HolderId, Holder>& all() const { return all_; }
  Holder* find(HolderId id) {
    const auto found = all_.find(id);
    return found == all_.end() ? nullptr : &found->second;
  }
  Holder& find_or_add(HolderId id);
  /// The first holder in [first, end), or null.
  Holder* first_in(HolderId first, HolderId end);
  void drop_if_idle(HolderId id);
  /// Returns the deliveries of the holder. Requires: it exists.
  HeldRing remove(HolderId id);
  /// Takes a delivery from whichever holder in [first, end) has it.
  std::optional<Held> take(Position p, HolderId first, HolderId end);
  /// Takes a message from the node that holds it only because it has reported its return.
  std::optional<Held> take_claimed_return(Position p);

  template <class F>
  void each_delivery(Range range, const F& f) const {
    for (const auto& entry : all_) entry.second.held.each_in(range.first, range.end, f);
  }
  template <class F>
  void each_in(Range range, const F& f) const {
    for (const auto& entry : all_)
      entry.second.held.each_in(range.first, range.end, [&](const Held& held) {
        const Position p = held.position;
        f({{p, p + 1}, kState, entry.first});
      });
  }
  /// As HeldRing::set_logged.
  template <class F>
  void set_logged(Range range, const F& f) {
    for (auto& entry : all_) entry.second.held.set_logged(range, f);
  }
  Position lowest() const;
  /// The memory of many holders is estimated, because a walk through them would take too long.
  std::size_t memory_bytes() const;
  void shrink();
  void dispose(Remains& remains);
  void check_invariants() const;

 private:
  LazyContainer<std::map<HolderId, Holder>> all_;
};

}  // namespace warren::broker
