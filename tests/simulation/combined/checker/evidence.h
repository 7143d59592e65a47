#pragma once
// The conclusions from a history that several of the checker's rules need.

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/combined/checker/history.h"

namespace warren::simulation::combined {

/// A passage of the guarantees that allows a loss or a repetition, or null if there is none.
using Reason = const char*;
using Deliveries = std::vector<const Delivery*>;

/// A healthy cluster carries out anything that it is sent within this time.
inline constexpr Micros kTransit = kSecond;
/// A cluster is healthy again this long after a fault.
inline constexpr Micros kRecovery = 5 * kSecond;
/// A calm cluster serves a client within this time.
inline constexpr Micros kLongestWait = 4 * kSecond;
/// A client's frame reaches its node within this time.
inline constexpr Micros kClientLatency = 10'000;
/// A cut has broken the simulated connections between nodes after this time.
inline constexpr Micros kLinksBroken = 4'600'000;

/// The time during which one answer of the operator, or the declaration, decides a queue's limits.
struct LimitPeriod {
  Limits limits;
  Span possible;  ///< from the request until a later request is answered
  Span certain;   ///< from the answer until the next request; it may end before it begins
};

/// The history must not change while this object exists.
class Evidence {
 public:
  explicit Evidence(const History& recorded);

  const Deliveries& deliveries(QueueId queue) const { return by_queue_.at(queue); }
  Deliveries deliveries(QueueId queue, MessageId message) const;
  /// The queue whose dead letters go to this one.
  std::optional<QueueId> dead_letter_source(QueueId queue) const;
  /// The backup that was restored into this queue, or null.
  const Backup* restored_backup(QueueId queue) const;
  /// The time at which the worker answered the delivery or lost its connection.
  Micros released_at(const Delivery& delivery) const;
  /// The same, except that an answer in a transaction counts only when its commit has ended.
  Micros settled_at(const Delivery& delivery) const;
  /// The time at which the client got the answer to the commit or lost its connection.
  Micros ended_at(const Commit& commit) const;

  /// The faults that last into the span, or from which the cluster is still recovering.
  std::vector<const Fault*> faults_during(Span span) const;
  bool is_calm(Span span) const { return faults_during(span).empty(); }
  /// The longest part of the span that is calm.
  Micros longest_calm(Span span) const;
  /// The time during which a frame that a client sends at `sent_at` can take effect.
  Span in_flight(Micros sent_at) const;
  /// The time by which the queue has done the work that became due at `time`.
  Micros done_by(QueueId queue, Micros time) const;
  /// The first outage of the queue that lasts into the span, or null.
  const Outage* outage_during(QueueId queue, Span span) const;
  /// The sum of one counter over all nodes that have served the queue.
  std::size_t counted(QueueId queue, std::uint64_t Account::*counter) const;
  /// The highest number of unacknowledged messages that the broker has counted during the span.
  std::size_t most_unacknowledged(QueueId queue, Span span) const;
  /// Whether the connection's node was stalled or without links from before `sent_at` until the
  /// client had left. Such a node knows of the end before it can pass the frame on.
  bool was_stranded(ConnectionId connection, Micros sent_at) const;
  /// The time during which the request can take effect, if it can.
  std::optional<Span> effect_of(const Request& request) const;
  /// The end of the first successful declaration that began after `time`.
  Micros declared_again_at(QueueId queue, Micros time) const;
  /// The times during which the queue may have been missing.
  std::vector<Span> absences(QueueId queue) const;
  bool may_be_absent(QueueId queue, Span span) const;
  bool had_few_copies(QueueId queue, Span span) const;
  /// Whether one of the fault's nodes had the queue's only copy during the span.
  bool hits_only_copy(const Fault& fault, QueueId queue, Span span) const;
  bool may_cost_majority(const Fault& fault, QueueId queue) const;
  /// Whether the message is transient, and may have met the queue while that had only one copy.
  bool may_be_unlogged(QueueId queue, const Message& message) const;
  /// Whether the queue drops repetitions of the message within a window.
  bool has_window_for(QueueId queue, const Message& message) const;
  /// The time during which the message was routed and stored.
  Span arrival_of(const Message& message) const;
  /// The periods of the queue's arguments, and those of its policies.
  const std::vector<LimitPeriod>& limit_periods(QueueId queue) const { return periods_.at(queue); }
  bool may_drop(QueueId queue, Span span) const;
  bool may_refuse(QueueId queue, Span span) const;
  /// Whether a stream can have removed the message by this time.
  bool may_pass_retention(QueueId queue, const Message& message, Micros time) const;
  /// The reason why the delivery's message may be back in its queue at `time`.
  Reason reason_for_return(const Delivery& delivery, Micros time) const;

  /// Tells the message's story, for the text of a violation.
  std::string describe(QueueId queue, MessageId message) const;
  std::string describe(const Commit& commit) const;

  const History& history;

 private:
  void add_periods(const std::vector<PolicyChange>& changes);

  std::vector<std::vector<LimitPeriod>> periods_;
  std::vector<Deliveries> by_queue_;
  std::map<std::pair<QueueId, MessageId>, Deliveries> by_message_;
};

/// The time in the milliseconds of the trace.
std::string time_text(Micros time);

}  // namespace warren::simulation::combined
