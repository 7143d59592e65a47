#pragma once
// The replicated queues for which this node knows no leader. The class tells a queue that merely
// waits for its turn in a large recovery from one that cannot get a leader, and logs the progress.
// Pure. Owner: the broker's thread.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class LeaderlessQueues {
 public:
  /// Clients wait this long for a leader that nothing promises.
  static constexpr Millis kPatienceMs = 10'000;

  explicit LeaderlessQueues(std::uint64_t self) : self_(self) {}

  const std::set<metadata::QueueUid>& all() const { return all_; }
  void add(metadata::QueueUid uid) { all_.insert(uid); }
  void remove(metadata::QueueUid uid) { all_.erase(uid); }

  /// Notes that a queue is served after it had no leader for `pause`. Returns true if queues that
  /// were given up may be waited for again.
  bool note_served(Millis pause, Millis now);
  /// Notes the members that can be reached. Returns as note_served(). Call it often.
  bool note_members(const std::vector<std::uint64_t>& heard, Millis now);

  /// The time from which the patience with a queue counts, which has had no leader `since` then.
  /// While enough of the queue's nodes run, the time starts again whenever another queue recovers.
  Millis patient_from(const metadata::QueueDef& def, Millis since, Millis now) const;

  /// Logs how far a large recovery has come. `queues` counts all replicated queues. Call it
  /// periodically.
  void log_progress(Logger& log, std::size_t queues, Millis now);

 private:
  struct Member {
    Millis heard_at{0};
    Millis returned_at{0};
    bool is_heard{false};
  };

  const std::uint64_t self_;
  std::set<metadata::QueueUid> all_;
  std::map<std::uint64_t, Member> members_;
  Millis progress_at_{0};
  Millis recovery_since_{0};  ///< 0 = no large recovery is under way
  Millis logged_at_{0};
  std::size_t logged_{0};  ///< the count in the last line
};

}  // namespace warren::broker
