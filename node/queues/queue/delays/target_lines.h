#pragma once
// Keeps the order of a source's due messages, or of its parcels, for each queue that has refused
// one of them. Pure. Owned by an Outbox. All times are steady times, except
// for the due times, which only give the order.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/queues/queue/disposal/remains.h"
#include "node/queues/queue/due_index.h"

namespace warren::broker {

/// A target has a line from a refusal until it has caught up. Later messages join the line, and
/// still go to their other targets. After a pause, only the first message is sent, and each
/// accepted message allows one more to be under way.
class TargetLines {
 public:
  /// The complement of a target names the line of the messages that are too large for it.
  using Target = std::uint64_t;
  struct Stop {
    Target target;
    std::uint64_t queue_uid;  ///< a queue that is declared again is the same target
    bool has_accepted{false};
    std::uint32_t messages{1};  ///< a parcel may have several for the target
  };
  enum class Verdict : std::uint8_t {
    send,
    wait,
    skip,  ///< the target was bound after the message became due
  };
  enum class Answer : std::uint8_t {
    accepted,
    refused,
    unavailable,
    too_large,
    unknown,  ///< this node has no such queue, but may not have applied its declaration yet
  };

  // ---- for the owner
  /// `stored_route` is what route_to_store() returned to a former leader, or empty.
  void add(Position p, Millis due_ms, std::string_view stored_route);
  /// Limits the first attempt to the queues of that route, unless it is empty.
  void adopt_route(Position p, std::string_view stored_route);
  void begin_attempt(Position p) { messages_.at(p).is_under_way = true; }
  /// The message has not reached all its targets.
  void end_attempt(Position p);
  /// Returns the encoded StoredRoute that the log should have, or no bytes if no queue is awaited.
  std::string route_to_store(Position p) const;
  /// The time from which take_slow() may be called.
  std::optional<Millis> next_slow_time() const;
  /// Returns a message whose attempt takes so long that its route should be stored before the end.
  Position take_slow();
  /// The message has reached all its targets. Returns its due time.
  Millis remove(Position p);
  /// Up to `most` messages at the front of a line that may go on now.
  std::vector<Position> next(Millis now, std::size_t most);
  /// The earliest time at which next() may return a message.
  std::optional<Millis> next_time() const;
  /// Whether the message waits in the line of a target that is unavailable.
  bool awaits_unavailable(Position p) const;
  /// The number of routed messages that the queue has not accepted yet.
  std::uint64_t owed_to(std::uint64_t queue_uid) const;
  const std::map<std::uint64_t, std::uint64_t>& owed() const { return owed_; }
  std::size_t memory_bytes() const;
  void check_invariants() const;
  void dispose(Remains& remains);

  // ---- for the host, during an attempt
  /// The queues that the last attempt has left without the message.
  std::span<const Stop> awaited_by(Position p) const { return messages_.at(p).route; }
  /// Whether the target may still need the message.
  bool lacks(Position p, Target target) const;
  /// The time since which the target has been unknown. Nothing if this node has ever known it.
  std::optional<Millis> unknown_since(Target target, Millis now) const;
  /// Ends the pause of a target that was unavailable.
  void note_available(Target target);
  /// Names the queues that lack the message. It leaves the lines of all others. If it is then in no
  /// line and `may_start_over` is set, the attempt counts as its first.
  void set_route(Position p, std::vector<Stop> route, bool may_start_over);
  Verdict offer(Position p, Target target, Millis now);
  /// The target lacks only the last `messages` of its part. Progress shortens its next pause.
  void note_rest(Position p, Target target, std::uint32_t messages);
  /// Requires: the verdict was `send`.
  void on_answer(Position p, Target target, Answer answer, Millis now);

 private:
  struct Message {
    Millis due_ms{0};
    Millis slow_at{0};          ///< its key in `watched_`, or 0
    std::vector<Target> lines;  ///< ascending
    std::vector<Stop> route;    ///< by ascending target
    bool is_under_way{false};
    bool takes_new_targets{true};
    bool has_arrived{false};   ///< in some queue
    bool is_inherited{false};  ///< `route` is from the log, and no attempt has used it yet
  };
  struct Line {
    std::set<DueIndex::Entry> waiting;
    std::set<Position> sent;
    std::size_t window{1};
    Millis paused_until{0}, pause{0};
    std::optional<Millis> unknown_since;
    bool is_unavailable{false};
  };

  static bool is_in(const Message& message, Target target);
  Line& enter(Position p, Target target);
  void leave(Position p, Target target);
  static bool awaits(const Message& message, const Stop& stop);
  void watch(Position p, Message& message, Millis now);
  void unwatch(Position p, Message& message);
  void count_owed(const Stop& stop, bool adds);
  void replace_route(Message& message, std::vector<Stop> route);

  std::map<Position, Message> messages_;
  std::map<Target, Line> lines_;
  std::map<std::uint64_t, std::uint64_t> owed_;  ///< see owed_to(); no entry is 0
  std::set<std::pair<Millis, Target>> agenda_;   ///< by `paused_until`; lines that await no answer
  std::set<std::pair<Millis, Position>> watched_;  ///< attempts whose route may have changed
  std::size_t places_{0};                          ///< of all messages in all lines
};

}  // namespace warren::broker
