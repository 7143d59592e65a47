#pragma once
// The oracle for dead letters that one queue sends to another with the default strategy. It checks
// the logs of both queues.

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <unordered_set>

#include "node/message/message.h"

namespace warren::simulation {

/// Persistent messages only, by MessageId::value(). Throws a violation when a dead letter comes
/// that must not.
class QueueDeaths {
 public:
  /// A node or a stream ended, or a queue has another leader: dead letters on their way may be
  /// refused, or sent once more.
  void disturbed() {
    due_.clear();
    ++disturbances_;
  }

  /// By a client.
  void rejected(std::uint64_t id) { rejected_.insert(id); }

  // ---- what the logs say
  /// The message has arrived in the queue that it may die in.
  void entered(std::uint64_t id) { letters_.try_emplace(id, Letters{disturbances_}); }
  /// The message is no longer in its queue, and has `died` unless it was acknowledged or purged.
  void left(std::uint64_t id, bool died) {
    left_.insert(id);
    if (died && !came_.contains(id)) due_.insert(id);
  }
  void came(std::uint64_t id, broker::MessageView letter);
  /// A group goes on without a part of its log: messages and dead letters may come again.
  void forget();

  bool has_left(std::uint64_t id) const { return left_.contains(id); }
  /// Nothing can have kept so many dead letters from coming.
  std::size_t due() const { return due_.size(); }

 private:
  std::unordered_set<std::uint64_t> rejected_, left_, came_, due_;
  struct Letters {
    std::uint64_t disturbances_before{0};  ///< when the message arrived
    std::uint64_t count{0};
  };
  std::unordered_map<std::uint64_t, Letters> letters_;
  std::uint64_t disturbances_{0};
};

}  // namespace warren::simulation
