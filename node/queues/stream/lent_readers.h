#pragma once
// The leader's record of the readers that their own nodes serve. The leader lists these readers,
// but reads nothing for them. Owner: a StreamQueue. Pure.

#include <cstdint>
#include <map>
#include <set>
#include <span>

#include "node/queues/stream/place_loans.h"
#include "node/queues/stream/stream_readers.h"

namespace warren::broker {

/// Invariant: a reader is either here or among the served readers.
class LentReaders {
 public:
  /// A reader as its node has last reported it.
  struct Lent {
    StreamReader reader;
    std::uint64_t unacknowledged{0};
  };

  /// Both references outlive this object.
  LentReaders(StreamReaders& served, QueueCounters& counters)
      : served_(served), counters_(counters) {}

  const std::map<HolderId, Lent>& all() const { return lent_; }
  bool has_reader_on(std::uint64_t node) const { return nodes_.contains(node); }

  /// `held` are the further positions of the report's settlement.
  void on_report(HolderId holder, const LoanReport& report, std::span<const Position> held);
  /// The reader's sink has room again.
  void resume(HolderId holder);
  /// Lends the places that were requested. `end` follows the last committed message.
  void lend(Position end);
  /// Sends each node the stream's state, if that has changed and a notice is due.
  void notify(Position end, bool is_paused, Millis now);
  /// The time at which notify() must be called again; 0 if no notice waits for its time.
  Millis due() const { return due_; }

  void release_range(HolderId first, HolderId end);
  void cancel_all();

 private:
  struct Node {
    std::size_t readers{0};
    /// The readers whose places have arrived. A notice for one of them waits behind no message.
    std::set<HolderId> listeners;
    Position told_end{0};
    bool told_paused{false};
    Millis quiet_until{0};
  };

  void leave_node(std::uint64_t node, HolderId holder);

  StreamReaders& served_;
  QueueCounters& counters_;
  std::set<HolderId> requested_;
  std::set<HolderId> blocked_;  ///< requested, but their sinks had no room for the notice
  std::map<HolderId, Lent> lent_;
  std::map<std::uint64_t, Node> nodes_;
  Millis due_{0};
};

}  // namespace warren::broker
