#pragma once
// The record of a run: the things that the clients did and saw, and the faults. Records refer to
// each other by their indexes, and each list is in the order of time.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/world/world.h"

namespace warren::simulation::combined {

inline constexpr Micros kSecond = 1'000'000;
/// The time of an event that has not happened. A duration can be added to it.
inline constexpr Micros kNever = INT64_MAX / 2;

inline constexpr Micros kTimeToLive = 3 * kSecond;
/// An expiring queue ends this long after its last declaration.
inline constexpr Micros kQueueExpiry = 8 * kSecond;
inline constexpr Micros kConsumerTimeout = 7 * kSecond;
/// A stream with a retention keeps at least its last segment, which ends at this size.
inline constexpr std::size_t kSegmentBytes = 5'000;
inline constexpr std::size_t kRetainedBytes = 4 * kSegmentBytes;
inline constexpr Micros kRetainedAge = 10 * kSecond;
/// Every seventh message has a body of this size, which travels as a reference to a copy.
inline constexpr std::size_t kLargeBodyBytes = 4'000;
inline constexpr std::size_t kLargeBodyInterval = 7;
/// A bulk commit has this many results, whose priorities alternate.
inline constexpr std::size_t kBulkResults = 100;
/// The messages in a second, while a quota slows the publishers.
inline constexpr std::int64_t kPublishRate = 2;

using QueueId = std::size_t;
using MessageId = std::size_t;
using ConnectionId = std::size_t;
using CommitId = std::size_t;

/// The limit of a queue with Queue::Limit::delivery_count.
inline constexpr std::size_t kDeliveryLimit = 1;
/// Whether the message crashes the workers of a queue with Queue::has_crashing_workers.
constexpr bool is_poisonous(MessageId message) { return message % 29 == 7; }

struct Span {
  Micros begin{0}, end{kNever};

  Micros length() const { return end - begin; }
  bool overlaps(Span other) const { return begin <= other.end && other.begin <= end; }
  bool contains(Span other) const { return begin <= other.begin && other.end <= end; }
};

struct Queue {
  enum class Type : std::uint8_t { quorum, classic, stream, non_durable, mqtt_session };
  /// `length` drops the oldest message of a full queue, and `refusal` refuses the new one.
  enum class Limit : std::uint8_t { none, time_to_live, length, delivery_count, refusal };
  enum class Lifetime : std::uint8_t { permanent, auto_delete, exclusive, expiring };
  enum class Retention : std::uint8_t { none, bytes, age };

  std::string name;
  Type type{Type::quorum};
  bool has_message_groups{false}, has_single_active_consumer{false}, has_auto_ack{false};
  Limit limit{Limit::none};  ///< by its arguments
  std::optional<QueueId> dead_letter_queue{};
  std::vector<Span> few_copies{};  ///< the times at which it had fewer than three copies
  int group_window{1};
  bool is_altered{false};  ///< If so, `type` and `limit` are those of its first version.
  std::map<int, std::vector<Span>> only_copy{};  ///< the times at which a node had its only copy
  Lifetime lifetime{Lifetime::permanent};
  bool has_priorities{false};              ///< It is a classic queue with `x-max-priority`.
  Micros retry_delay{0};                   ///< A returned message waits this long.
  std::optional<QueueId> restored_into{};  ///< This queue gets the messages of one of its backups.
  Micros deduplication_window{0};
  Retention retention{Retention::none};  ///< of a stream
  bool has_consumer_timeout{false};
  bool has_crashing_workers{false};
  /// This queue also gets the dead letters whose keys are even.
  std::optional<QueueId> letter_queue_of_even_keys{};
  std::optional<QueueId> shovelled_to{};
  std::optional<QueueId> moved_to{};  ///< The operator moves its messages, and allows no drops.
  std::string vhost{"/"};
  bool is_federated{false};          ///< A federation link brings its messages.
  bool has_foreign_upstream{false};  ///< That link uses confirms, as between two brokers.
  bool sheds_refused{false};         ///< The publishes that its limit refuses become dead letters.
};

/// The limits that a policy or a version of the arguments gives to a queue. 0 means no limit.
struct Limits {
  Queue::Limit limit{Queue::Limit::none};
  std::size_t max_unacked{0};
  int deliveries_per_second{0};

  bool drops() const { return limit != Queue::Limit::none && !refuses(); }
  bool refuses() const { return limit == Queue::Limit::refusal; }
};

struct Connection {
  int node{0};
  Span open{};  ///< as the client sees it
  std::optional<QueueId> consumes{};
  Micros subscribed_at{kNever};
  std::size_t prefetch{SIZE_MAX};
  bool has_link_credit{false};  ///< It may use up the credit of its AMQP 1.0 link in an alarm.
};

/// One attempt to publish a message.
struct Publish {
  ConnectionId connection{0};
  Micros sent_at{0}, confirmed_at{kNever}, refused_at{kNever};
};

/// A key has one publisher. If that uses confirms, it sends the key's next message only when the
/// previous one is confirmed. The results of commits have keys of their own.
struct Message {
  std::vector<QueueId> queues;  ///< those whose bindings match; none after a rollback
  std::vector<Publish> publishes{};
  int key{0};
  bool goes_to_one_queue{false};  ///< The exchange chooses among `queues`.
  bool is_persistent{true}, wants_confirm{true}, is_from_mqtt{false};
  bool is_deduplicated{false};  ///< by its exchange
  Micros delay{0};
  std::optional<std::uint8_t> priority{};
  std::string
      message_id{};  ///< Other messages may have the same one. It is empty if it is not set.
  std::optional<CommitId> commit{};  ///< The message is a result of this commit.
  bool has_named_publisher{false};   ///< in the stream protocol
  Micros released_at{kNever};        ///< The operator may have cut its delay short from then on.
  bool is_huge{false};               ///< Its body arrives in parts, and may need several entries.
  std::size_t body_bytes{0};         ///< The body has this size instead of its usual one.

  Micros sent_at() const { return publishes.front().sent_at; }
  Micros confirmed_at() const { return publishes.back().confirmed_at; }
};

struct Delivery {
  enum class Answer : std::uint8_t { none, acknowledged, requeued, rejected };

  MessageId message{0};
  QueueId queue{0};
  ConnectionId connection{0};
  Micros at{0};
  Answer answer{Answer::none};
  Micros answered_at{kNever};
  bool is_redelivered{false};
  Micros work_began_at{kNever};      ///< Until then, the message was in the worker's buffer.
  std::optional<CommitId> commit{};  ///< The answer is a part of this commit.

  /// Whether the worker has asked for the removal of the message from its queue.
  bool is_final() const { return answer == Answer::acknowledged || answer == Answer::rejected; }
};

/// A transaction that must be atomic. Its results are new messages, and no client repeats them.
struct Commit {
  enum class Effect : std::uint8_t { unknown, whole, nothing };

  ConnectionId connection{0};
  Micros sent_at{0}, succeeded_at{kNever};
  std::vector<std::size_t> settled{};  ///< the indexes of deliveries
  std::vector<MessageId> results{};
  std::string failure{};  ///< the error that ended the wait for its answer

  // The checker derives the remaining members.
  Effect effect{Effect::unknown};
  Micros decided_by{kNever};  ///< If its effect is whole, a client has seen that by this time.
  bool may_meet_full_queue{false};

  bool is_refused() const { return failure.starts_with("PRECONDITION_FAILED"); }
};

struct Request {
  /// `declare` stands for the declaration of the queue and of all its bindings.
  /// `delete_exchange` deletes the dead letter exchange that the queue is bound to.
  enum class Kind : std::uint8_t { declare, purge, delete_queue, unbind, delete_exchange };

  Kind kind{Kind::declare};
  QueueId queue{0};
  ConnectionId connection{0};
  Micros sent_at{0}, succeeded_at{kNever};
  std::size_t count{0};  ///< in the answer to a purge or a deletion
  bool if_empty{false}, is_refused{false};
  bool is_rescue{false};  ///< It deletes a failed queue between its backup and its restore.
  /// It deletes the queue with its virtual host, super stream or MQTT session, and counts nothing.
  bool is_wholesale{false};
};

/// The time from `fail_queue` until the queue is back, or its successor has been restored.
struct Outage {
  QueueId queue{0};
  Span span{};
};

/// The time at which the first node has noticed the end of a queue.
struct Ending {
  QueueId queue{0};
  Micros at{0};
};

/// The broker's counters of a queue, for the time during which one node has served it.
struct Account {
  struct Level {
    Span span{};
    std::uint64_t count{0};
  };

  QueueId queue{0};
  std::uint64_t settled{0};  ///< by consumers and by the operator
  std::uint64_t purged{0}, discarded{0}, dead_lettered{0};
  std::vector<Level> unacknowledged{};
};

/// The operator's request to give a queue the type and the arguments of a version.
struct Alteration {
  QueueId queue{0};
  int version{0};
  Micros sent_at{0}, succeeded_at{kNever};
  std::uint32_t revision{0};  ///< of the queue after a success
  bool lifts_limit{false};
  bool ends_former{false};  ///< Declarations in other versions fail from then on.
};

/// The operator's request to replace or clear the policy of a queue.
struct PolicyChange {
  QueueId queue{0};
  Limits limits{};
  Micros sent_at{0}, succeeded_at{kNever};
};

/// A `basic.get` that has found no message.
struct EmptyPoll {
  QueueId queue{0};
  Span span{};
};

/// One use of an auto-delete or exclusive queue, from its declaration until its consumer leaves.
struct Tenure {
  QueueId queue{0};
  ConnectionId connection{0};
  bool follows_answer{false};  ///< The broker has answered the close or cancel of the last tenure.
  Micros declared_at{0}, bound_at{kNever}, subscribed_at{kNever}, left_at{kNever};
  std::string failure{};  ///< the error or cancellation that ended it
};

/// The definition that one node had of an altered queue.
struct Sighting {
  QueueId queue{0};
  Span span{};
  std::uint32_t revision{0};
  std::optional<int> version{};  ///< none if the type and the arguments match no version
  bool is_quorum{false};
};

/// A declaration of an altered queue, in a version that the queue has or has had. In an operated
/// run, it is a worker's declaration of its auto-delete queue.
struct Declaration {
  QueueId queue{0};
  ConnectionId connection{0};
  Span span{};
  std::string refusal{};
  int version{0};
};

/// A finished backup of one queue.
struct Backup {
  QueueId queue{0};
  Span span{};
  std::multiset<MessageId> messages{};
  bool is_restored{false};
};

/// A finished backup of several queues, between which messages move.
struct FlowBackup {
  std::vector<QueueId> queues{};
  Span span{};
  std::set<MessageId> messages{};
};

/// The operator's attempt to take a message out of a queue, or out of a delayed exchange.
struct Removal {
  std::optional<QueueId> queue{};  ///< none for a delayed message that is cancelled
  MessageId message{0};
  Micros succeeded_at{kNever};
  /// The message in the target of a move. It has a number of its own, so a delivery shows which
  /// attempt has taken effect.
  std::optional<MessageId> copy{};
  bool is_atomic{false};
};

/// The time from the operator's request to pause a queue until the answer to its resumption.
struct Pause {
  QueueId queue{0};
  Span possible{};
  Span certain{kNever};  ///< from the answer to the pause until the first request to resume
};

/// The answer to a question about a queue. It has one of the three results.
struct Observation {
  QueueId queue{0};
  Span span{};
  std::optional<std::set<MessageId>> listed{};  ///< the ready and the unacknowledged messages
  std::optional<std::size_t> messages{};        ///< their number
  std::optional<std::size_t> consumers{};
};

/// An access to a value that replaces its predecessor: a stored offset or a retained message.
struct ValueAccess {
  enum class Kind : std::uint8_t { read, write };

  Kind kind{Kind::read};
  std::string name;
  std::optional<std::uint64_t> value{};  ///< A write without one clears the value.
  ConnectionId connection{0};
  Span span{};  ///< It has no end without a successful answer.
};

struct Fault {
  enum class Kind : std::uint8_t {
    stall,
    isolation,
    deafness,  ///< The node hears no other node, but its own frames arrive.
    muteness,  ///< No other node hears the node, but their frames reach it.
    cut_link,
    hung_disc,
    crash,
    power_loss,
    stop,
    drain,
    alarm,  ///< Publishers must wait.
  };

  /// The reason for which an `alarm` makes publishers wait.
  enum class Brake : std::uint8_t {
    memory,
    disc,
    memory_of_one_node,  ///< The setting `warren.alarm_scope` is `node`.
    stored_bytes,        ///< The virtual host may store next to nothing.
    publish_rate,        ///< The virtual host has the rate kPublishRate.
  };

  Kind kind{Kind::stall};
  std::set<int> nodes;
  Span span{};
  std::string given_up{};  ///< the work for which a stop has said that messages may be lost
  Brake brake{Brake::memory};

  bool is_clean_stop() const { return kind == Kind::stop && given_up.empty(); }
  bool is_quota() const { return kind == Kind::alarm && brake >= Brake::stored_bytes; }
  bool cuts_node_off() const {
    return kind == Kind::isolation || kind == Kind::deafness || kind == Kind::muteness;
  }
  bool ends_process() const {
    return kind == Kind::crash || kind == Kind::power_loss || kind == Kind::stop;
  }
};

struct History {
  std::vector<Queue> queues;
  std::vector<Connection> connections;
  std::vector<Message> messages;
  std::vector<Delivery> deliveries;
  std::vector<Request> requests;
  std::vector<Fault> faults;
  std::vector<Alteration> alterations;
  std::vector<Sighting> sightings;
  std::vector<Declaration> declarations;
  std::vector<PolicyChange> policy_changes;
  std::vector<EmptyPoll> empty_polls;
  std::vector<Tenure> tenures;
  std::vector<Backup> backups;
  std::vector<Commit> commits;
  std::vector<Removal> removals;
  std::vector<Pause> pauses;
  std::vector<Observation> observations;
  std::vector<Outage> outages;
  std::vector<FlowBackup> flow_backups;
  std::vector<Account> accounts;  ///< Only an operated run records them, and the endings.
  std::vector<Ending> endings;
  std::vector<ValueAccess> value_accesses;
  std::vector<Micros> link_starts;       ///< the times at which a federation link has connected
  std::set<std::uint32_t> amqp_methods;  ///< the ids of those that clients have sent
  std::set<std::string> stomp_commands;  ///< likewise
  std::set<std::uint16_t> stream_keys;   ///< likewise
  Micros full_turn{0};                   ///< the length of a turn that leaves work for the next one
  bool has_quorum_priorities{false};     ///< by the compatibility level
  bool began_with_one_node{false};
  bool is_operated{false};  ///< See Plan::is_operated.
  /// A node keeps the waiting input of this many publishers that have left.
  std::size_t most_departed_publishers{SIZE_MAX};
};

}  // namespace warren::simulation::combined
