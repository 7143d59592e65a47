#pragma once
// Delays the answer to an alteration that takes effect with its queue's next term.
// Pure. Owner: the broker.

#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;

class NewTermWaits {
 public:
  /// The leader logs its transient messages first, which may take long or be impossible.
  static constexpr Millis kLimitMs = 10'000;
  /// The argument is false if the limit has ended the wait.
  using Done = std::function<void(bool is_in_effect)>;

  explicit NewTermWaits(Broker& broker) : broker_(broker) {}

  /// Calls `done` from review(), when the queue has left `term` or has been deleted.
  void add(metadata::QueueUid uid, std::uint64_t term, Done done);
  /// Call with each turn and each tick.
  void review();

 private:
  struct Wait {
    metadata::QueueUid uid;
    std::uint64_t term;
    Millis until;
    Done done;
  };

  Broker& broker_;
  std::vector<Wait> waits_;
};

}  // namespace warren::broker
