#pragma once
// Sends wills again to the queues that have refused them, for example for want of a leader. A will
// has no client that could repeat it. Pure. Owner: Outbox.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/broker/log_limiter.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

/// Each queue has a line of its own, so a queue that is down delays no other queue. Invariant: a
/// queue that has taken a will does not get it again from here.
class RefusedWills {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20;
  /// A will waits this long for a queue that cannot be reached.
  static constexpr Millis kPatienceMs = 3'600'000;
  /// A queue that can be reached, such as a full one, gets this many attempts, one for each tick.
  static constexpr std::uint32_t kAttemptsMax = 20;

  struct Will {
    std::string vhost;
    std::string key;  ///< of its entry in the outbox; the will ends when another node erases that
    std::size_t record_bytes;
    /// Makes an attempt. Returns null if the outbox has no room for one.
    std::function<PublishBatchRef(QueueEndpoint&)> send;
    /// Called within tick(), when every queue has taken the will or has been given up.
    std::function<void()> done;
  };

  explicit RefusedWills(Broker& broker) : broker_(broker) {}

  /// Returns false, and logs a warning, if the will does not fit. Requires: `queues` is not empty.
  bool keep(Will will, std::span<const metadata::QueueUid> queues);
  /// Call before a new message goes to the queue. If the queue has just come back, its oldest wills
  /// go first, while it still recognises those that it had stored without an answer.
  void send_first(metadata::QueueUid uid);
  void tick();

 private:
  struct Kept {
    Will will;
    Millis since;
    std::size_t queues_left;
  };
  struct Repetition {
    std::shared_ptr<Kept> kept;
    PublishBatchRef sent{};  ///< the last attempt
    std::uint32_t attempts{0};
  };
  struct Line {
    std::list<Repetition> repetitions;
    bool is_down{true};  ///< nothing has been sent since the queue was last found unreachable
  };

  /// Returns the number of repetitions that it has visited.
  std::size_t advance(metadata::QueueUid uid, Line& line);
  bool is_finished(const Repetition& repetition, const QueueEndpoint* queue);
  static bool try_send(Repetition& repetition, QueueEndpoint& queue);
  void finish(Kept& kept);

  Broker& broker_;
  std::map<metadata::QueueUid, Line> lines_;
  metadata::QueueUid visited_{0};  ///< the next tick continues behind this line
  std::size_t bytes_{0};
  std::vector<std::function<void()>> finished_;  ///< called after the pass, as they may add wills
  LogLimiter warnings_;
};

}  // namespace warren::broker::mqtt_state
