#pragma once
// Copies of the delayed messages that leave next. With unequal delays, the messages of one log
// entry leave far apart, and each would have the whole entry read again. Owned by a DelaySchedule.

#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// Invariant: a copy is of a message that has not been sent yet, and whose log entry is durable.
class DueBodies {
 public:
  struct Body {
    const Run* run{nullptr};  ///< null: it is being read
    Cursor cursor{};
    bool is_copy{false};

    MessageView message() const {
      return MessageView(run->block->data() + run->base + cursor.offset);
    }
  };

  explicit DueBodies(QueueState& state) : state_(state) {}

  /// Returns a message that has not been sent yet; the result is valid until the next call.
  /// The message's run may leave memory, after those of its messages that are due soon are copied.
  Body open(Position p);
  bool contains(Position p) const { return copies_.contains(p); }
  /// Call when the message has been sent or cancelled.
  void drop(Position p);
  std::size_t memory_bytes() const { return bytes_; }
  void dispose(Remains& remains);

 private:
  /// The due time and the position.
  using Turn = std::pair<Millis, Position>;
  struct Copy {
    Millis due_ms{0};
    BlockRef record;
  };

  bool is_worth_copying(const Run& run) const;
  std::size_t byte_limit() const;
  void copy_from(const Run& run, Turn first);
  bool make_room(Turn turn, std::size_t bytes, std::size_t limit);

  QueueState& state_;
  std::map<Position, Copy> copies_;
  std::set<Turn> turns_;  ///< of the copies
  std::size_t bytes_{0};
  Run opened_;  ///< presents one copy as a run of its own
};

}  // namespace warren::broker
