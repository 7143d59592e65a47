#pragma once
// The layout, the features and the kinds of fault that a seed draws.

#include <boost/json/object.hpp>
#include <initializer_list>
#include <string>
#include <vector>

#include "cluster/metadata/compat_level.h"
#include "tests/simulation/combined/checker/history.h"

namespace warren::simulation::combined {

template <class Value>
Value pick(Prng& prng, std::initializer_list<Value> values) {
  return values.begin()[prng.below(values.size())];
}
template <class Value>
Value pick(Prng& prng, const std::vector<Value>& values) {
  return values.at(prng.below(values.size()));
}

/// The generator of one feature. It leaves `original` alone, so a seed that does not draw the
/// feature runs as if the feature did not exist.
Prng generator_for(std::string_view feature, Prng original);

struct Layout {
  int nodes{3};
  int spares{0};  ///< The operator adds these nodes during the run.
  bool has_witness{false};
  bool has_ram_node{false};  ///< The last spare is one.
};

/// The way by which a client reaches the broker. The flags of its plan may replace `amqp` with
/// AMQP 1.0 or MQTT.
enum class Access : std::uint8_t { amqp, stomp, stream_protocol, http };

struct WorkerPlan {
  std::uint16_t prefetch{1};
  Micros job_time{0};  ///< the upper bound of an ordinary job
  bool has_long_jobs{false};
  Micros starts_after{0};
  bool polls{false};           ///< It uses `basic.get`, and does not subscribe.
  bool closes_at_once{false};  ///< It often leaves right behind a settlement of all its jobs.
  bool uses_amqp10{false};
  bool uses_transactions{false};  ///< It commits results together with its answers.
  Access access{Access::amqp};
  std::uint64_t jobs_per_failure{8};
  bool crashes{false};      ///< It vanishes at each poisonous message, and fails at no other.
  Micros answer_period{0};  ///< A crashing worker acknowledges at this interval, or else at once.
  bool deletes_letter_exchange{false};  ///< It sometimes does so right behind a rejection.
  bool republishes{false};  ///< It publishes some jobs again, and then acknowledges them.
};

/// A change of the metadata that the operator makes again and again.
enum class Chore : std::uint8_t {
  change_level,
  trace,
  change_retention,
  delete_shovel,  ///< The operator then defines it again.
  restart_shovel,
  activate,  ///< The source is activated whenever it is inert.
  restart_link,
};

/// The thing of a flow that the operator discards again and again, and then lets come back.
enum class Discard : std::uint8_t {
  nothing,
  vhost,
  super_stream,
  mqtt_session,
  retained_messages,
  stored_offset,
};

struct QueuePlan {
  /// The way back after a deletion. An import brings the bindings back too.
  enum class Return : std::uint8_t { declared, imported, imported_inert };
  /// The way back after the operator has taken the queue out of service.
  enum class Failure : std::uint8_t { never, retried, rescued };

  QueueId id{0};
  std::vector<int> keys{};  ///< Its bindings match these keys. A dead letter queue has none.
  std::vector<WorkerPlan> workers{};
  std::vector<Request::Kind> requests{};  ///< Its owner sends these now and then.
  std::vector<Limits> policy_limits{};    ///< The operator gives it one of these now and then.
  bool is_backed_up{false};
  bool has_stream_publishers{false};  ///< Two clients of the stream protocol write to it directly.
  bool has_owner_with_http{false};    ///< Half of its purges and deletions use the HTTP API.
  bool is_paused{false};              ///< The operator pauses and resumes it now and then.
  /// The operator removes single messages, moves them, or sends them back.
  bool loses_messages_to_operator{false};
  bool has_window_in_policy{false};   ///< Otherwise an argument sets its deduplication window.
  bool ends_former_arguments{false};  ///< Some of its alterations do so.
  /// Each argument that has a policy key is given by the queue's policy instead.
  bool has_arguments_in_policy{false};
  /// An operator policy has all keys of the queue's policy that it may have.
  bool has_operator_policy{false};
  /// Settings that must change no guarantee. An altered queue has those that its type accepts.
  boost::json::object neutral_arguments{}, neutral_policy{};
  std::vector<int> letter_keys{};  ///< Its bindings to Flow::letter_exchange match these keys.
  bool is_deleted_if_empty{false};
  Failure failure{Failure::never};
  Return returns{Return::declared};
};

struct PublisherPlan {
  std::vector<int> keys;
  bool uses_mqtt{false}, wants_confirms{true};
  std::uint64_t transient_percent{0};
  Micros longest_gap{0};
  bool closes_at_once{false};     ///< It often leaves right behind a publish.
  bool uses_transactions{false};  ///< A commit is its confirm.
  std::vector<std::optional<std::uint8_t>> priorities{std::nullopt};
  bool uses_amqp10{false};
  bool sets_message_ids{false};  ///< It also repeats some confirmed messages on purpose.
  Access access{Access::amqp};
  bool is_named{false};  ///< Its stream drops the publishing ids that it repeats.
  int burst{0};          ///< Now and then it sends this many messages at once.
  bool sends_huge_messages{false};
  bool stamps_attempts{false};        ///< A tracer gives each of its attempts another header.
  bool binds_without_waiting{false};  ///< Some of its publishes follow a binding with `nowait`.
  bool sends_oversized_message{
      false};  ///< One message is too large for a publish to a quorum queue.
};

/// An exchange with its publishers and queues.
struct Flow {
  /// The way from the exchange that the publishers use to the one that has the bindings.
  enum class Entry : std::uint8_t {
    same_exchange,
    exchange_binding,
    alternate_exchange,
    federation_link
  };

  std::string name;
  std::string exchange, exchange_type;  ///< empty for the default exchange
  Entry entry{Entry::same_exchange};
  std::vector<QueuePlan> queues;
  std::vector<PublisherPlan> publishers;
  /// Commits publish to these queues, and seldom to the first queue of the flow, which has their
  /// jobs. The first of them has no limit.
  std::vector<QueueId> result_queues{};
  /// The operator cancels and releases its delayed messages, some of which are due after the run.
  bool has_delay_operator{false};
  /// Half of its commits have many results with mixed priorities, and so need several parcels.
  bool has_large_commits{false};
  std::string letter_exchange{};        ///< Without it, dead letters use the default exchange.
  bool is_backed_up{false};             ///< The operator backs all its queues up together.
  std::vector<std::string> switches{};  ///< the names of those that an operated run has drawn
  std::vector<Chore> chores{};
  bool has_bulk_commits{false};    ///< Some of its commits have kBulkResults results.
  bool has_binary_headers{false};  ///< The header `key` is not valid UTF-8.
  Discard discards{Discard::nothing};

  bool chooses_one_queue() const {
    return exchange_type.ends_with("-hash") || exchange_type.ends_with("-random");
  }
  bool prefers_local_queues() const { return exchange_type == "x-local-random"; }
  bool is_delayed() const { return exchange_type == "x-delayed-message"; }
  bool deduplicates() const { return exchange_type == "x-message-deduplication"; }
  std::string entry_exchange() const {
    return entry == Entry::same_exchange ? exchange : name + "-entry";
  }
  std::string routing_key(int key) const { return fmt::format("{}.k{}", name, key); }
  std::string mqtt_topic(int key) const { return fmt::format("{}/k{}", name, key); }
  std::string vhost() const { return discards == Discard::vhost ? name : "/"; }
  std::string key_header(int key) const {
    return routing_key(key) + (has_binary_headers ? "\x9f\xff" : "");
  }
};

struct Plan {
  /// An operator acts on any queue at any moment. The checker then holds only the law, but in its
  /// strict form, and compares it with the broker's counters.
  bool is_operated{false};
  Layout layout;
  std::vector<Queue> queues;
  std::vector<Flow> flows;
  std::vector<Fault::Kind> faults;
  bool has_library_defaults{false};  ///< Queues are classic, and messages are transient.
  bool has_multiple_faults{false};   ///< A fault may hit several nodes, or coincide with another.
  Fault::Brake brake{Fault::Brake::memory};  ///< of its alarms
  bool compares_copies{false};
  bool has_observer{false};
  bool changes_policies{false}, empties_a_node{false};
  std::uint64_t alteration_seed{0};
  std::uint64_t bounds_seed{0};  ///< 0 keeps the shipped bounds
  Micros full_turn{0};           ///< the length of a turn that leaves work for the next one
  Micros sync_time{0};           ///< Each sync of each disc takes about this much longer.
  int idle_queues{0};            ///< No client uses them, but they prolong the work on all queues.
  bool has_little_memory{false};
  bool has_shipped_store{false};  ///< Huge bodies then go through growing tables.
  bool has_slow_stops{false};     ///< The disc of a stopping node needs 0.3 s for a sync.
  metadata::CompatLevel level{metadata::CompatLevel::v3_10};

  const QueuePlan& plan_of(QueueId queue) const;
  const Flow& flow_of(QueueId queue) const;
};

/// Adds a queue that takes the dead letters of the flow's last queue.
void add_dead_letter_queue(Flow& flow, Plan& plan);
Plan draw_plan(Prng& prng);
std::string describe(const Plan& plan);
const char* name_of(Fault::Kind kind);
const char* name_of(Request::Kind kind);

}  // namespace warren::simulation::combined
