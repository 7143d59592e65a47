#pragma once
// The purges that arrive while a new leader withholds messages. Each removes the ready messages at
// once, and is answered when the withheld ones are decided. Pure. Owner: AwaitedNodes.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

/// A purge logs the bytes that it removes, so the withheld messages are read and measured first.
/// Invariant: every measured message is withheld, and arrived before a purge.
class PendingPurges {
 public:
  /// Gets nothing if the caller had gone before the purge could act.
  using Done = std::function<void(std::optional<std::uint64_t> removed)>;

  explicit PendingPurges(Dispatcher& queue) : queue_(queue), state_(queue.state()) {}

  bool empty() const { return purges_.empty(); }
  void add(const PendingRequest& request, Done done);
  /// Measures, purges and answers as far as possible.
  void advance();
  void answer_all();
  /// The withheld messages, if a purge knows the sizes of all of them.
  std::optional<Tally> withheld_tally() const;

  /// Call when a node has claimed these deliveries.
  void note_claims(std::span<const Holding> holdings);
  /// A node has not said which messages its workers held, so all withheld messages stay.
  void spare_withheld() { spares_withheld_ = true; }
  /// Call before the withheld messages become ready. No node has claimed them.
  void remove_withheld();

 private:
  struct Purge {
    Origin id;
    Requester caller;
    Done done;
    std::optional<std::uint64_t> removed{};
  };

  /// Returns false if it has to be called again in a later turn.
  bool measure();

  Dispatcher& queue_;
  QueueState& state_;
  std::vector<Purge> purges_;
  std::optional<std::size_t> last_acted_;  ///< in `purges_`; the withheld messages count for it
  IntervalSet measured_;
  std::uint64_t measured_bytes_{0};
  bool spares_withheld_{false};
};

/// Removes the ready messages, unless the purge with this id has done so. Returns their number.
std::uint64_t purge_once(Dispatcher& queue, const Origin& id);

}  // namespace warren::broker
