#pragma once
// Inspects or removes individual messages of a queue. Queue::browser() creates one.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class DelaySchedule;
class Dispatcher;
struct KeySurvey;
struct LookAheadReport;

/// An unsettled delivery and its holder.
struct HeldBy {
  Position position{0};
  HolderId holder{0};
  const ConsumerSpec* consumer{nullptr};  ///< null: a channel that used basic.get
};

/// Waiting consumers are served before the ready messages are inspected. A deleted queue appears
/// empty. Owner: the queue's thread; do not keep a Browser beyond the current turn.
class Browser {
 public:
  using Show = std::function<void(const Delivery&)>;

  /// A browser for a deleted queue.
  Browser() = default;
  /// `gives` permits take(). `after` is called after each call that may have changed the queue.
  Browser(Dispatcher& dispatcher, bool gives, std::function<void()> after)
      : dispatcher_(&dispatcher), gives_(gives), after_(std::move(after)) {}

  /// Shows the n-th ready message in delivery order, counted from 1.
  Peeked peek(std::uint64_t n, const Show& show);
  /// Shows the first ready message at or after `from`, in the order of arrival.
  Peeked look(Position from, const Show& show);
  /// The position of the message that look() would show.
  std::optional<Position> next_ready(Position from) const;
  /// The first `most` unsettled deliveries at or after `from`, by position.
  std::vector<HeldBy> held_from(Position from, std::size_t most) const;
  /// Shows an unsettled delivery. The result is `none` if it has been settled meanwhile.
  Peeked look_at_held(const HeldBy& held, const Show& show);
  /// Delivers a ready message to `holder`, which must settle it. The result is `none` if the
  /// message is not ready.
  Peeked take(HolderId holder, Position p, const Show& taken);
  /// Settles a message that was taken. It leaves as removed by an operator, or returns to its
  /// place.
  void settle(HolderId holder, Position p, bool removes);
  /// Calls `use` if the queue belongs to an exchange, and messages may be taken from it.
  void with_delay_schedule(const std::function<void(DelaySchedule&)>& use);
  /// Whether the queue has lately got the message at `p` of the queue `source`. See Transfers.
  bool has_received(metadata::QueueUid source, Position p) const;
  /// Whether an atomic commit settles the message at `p`, and has not reached all its targets.
  bool is_being_committed(Position p) const;

  // ---- message groups (keys/key_report.h)
  /// Returns false if the queue does not group its messages now.
  bool report_look_ahead(LookAheadReport& report) const;
  /// Lets the queue read the keys of its present messages in its next turns, as far as its
  /// look-ahead reaches. Otherwise it reads only as many as its consumers need.
  void read_keys();
  bool is_reading_keys() const;
  /// Visits a bounded number of the known keys. Returns true when the survey is complete.
  bool survey_keys(KeySurvey& survey) const;

 private:
  Dispatcher* dispatcher_{nullptr};
  bool gives_{false};
  std::function<void()> after_;
};

}  // namespace warren::broker
