#pragma once
// Returned messages that wait for their next delivery. Owned by a queue's QueueState.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "node/queues/queue/due_index.h"
#include "node/queues/queue/ready_index.h"

namespace warren::broker {

/// Takes one pointer while no message waits. All times are wall times.
class RetryDelays {
 public:
  bool empty() const { return !waiting_; }
  std::uint64_t size() const { return waiting_ ? waiting_->messages.size() : 0; }
  void add(Position p, Millis until, unsigned level);
  /// Makes a bounded number of due messages ready. Returns false when more are due.
  /// Requires: !empty().
  bool wake(Millis now, ReadyIndex& ready);
  /// Makes all messages ready, whatever their time.
  void wake_all(ReadyIndex& ready);
  void clear() { waiting_.reset(); }
  /// Requires: !empty().
  Millis next_due() const { return waiting_->index.front().at; }
  /// Calls `f(Position)` for each message in [first, end), ascending.
  template <class F>
  void each_in(Position first, Position end, const F& f) const {
    if (!waiting_) return;
    const auto& all = waiting_->messages;
    for (auto it = all.lower_bound(first); it != all.end() && it->first < end; ++it) f(it->first);
  }
  std::size_t memory_bytes() const;

 private:
  struct Message {
    Millis until;
    std::uint8_t level;
  };
  struct Waiting {
    DueIndex index;
    std::map<Position, Message> messages;
  };
  std::unique_ptr<Waiting> waiting_;
};

}  // namespace warren::broker
