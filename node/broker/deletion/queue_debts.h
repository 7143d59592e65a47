#pragma once
// Lets the deletion of a queue wait until the queue has sent the dead letters that it owes.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "base/clock.h"
#include "base/memory/memory_account.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;
class Queue;

/// A wait has two phases. The queue first carries out its waiting settlements, and then sends the
/// dead letters that it has at that moment. Later deaths of newer messages do not prolong the wait.
/// A letter that has been refused is not awaited, and neither are letters that have stopped moving,
/// because a target that never returns must not make its source undeletable.
/// Owner: the broker's thread.
class QueueDebts {
 public:
  explicit QueueDebts(Broker& broker) : broker_(broker) {}

  /// Whether this node serves the queue, and its deletion would have to wait.
  bool owes_letters(metadata::QueueUid uid) const;
  /// The argument is false if this node has stopped serving the queue.
  using Done = std::function<void(bool is_served)>;
  /// Calls `done` once, and at once unless the queue owes letters.
  void wait(metadata::QueueUid uid, Done done);
  bool is_awaited(metadata::QueueUid uid) const { return awaited_.contains(uid); }
  bool empty() const { return waits_.empty(); }
  /// Logs how many dead letters end with a deleted queue. Requires: Queues::drop() follows.
  void on_deleted(const metadata::QueueDef& def);

  /// Ends the waits that are over. Order: after the queues' pumps in each turn, and at due().
  void review() {
    if (!waits_.empty()) review_some();
  }
  /// A steady time; 0 = nothing waits.
  Millis due() const { return waits_.empty() ? 0 : due_; }

 private:
  struct Wait {
    metadata::QueueUid uid;
    std::weak_ptr<Queue> queue;
    Done done;
    MemoryCharge charge;
    std::optional<std::uint64_t> end{};  ///< of the awaited positions; set in the second phase
    // The state at the last progress.
    std::uint64_t first{0};
    std::uint64_t sent{0};
    Millis progressed_at{0};  ///< by `running_ms_`
  };

  void review_some();
  bool is_over(Wait& wait, Queue& queue);

  Broker& broker_;
  std::deque<Wait> waits_;
  std::multiset<metadata::QueueUid> awaited_;  ///< the queues of `waits_`
  /// Letters that were awaited in vain. A repeated request waits again only if the first of them
  /// has left, or if there are newer ones.
  struct Stuck {
    std::uint64_t first, end;
  };
  std::map<metadata::QueueUid, Stuck> stuck_;
  Millis running_ms_{0};  ///< a clock that stands still while the node is stalled
  Millis reviewed_at_{0}, due_{0};
};

}  // namespace warren::broker
