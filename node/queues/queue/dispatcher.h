#pragma once
// The dispatcher of a queue: who gets which message when, and what leaves without being consumed
// (expiry, length limit, rejection). What must survive it tells the Ledger.
// Owner: the queue's thread. Pure: time comes from the host.

#include <boost/container/deque.hpp>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/dead_letter_backlog.h"
#include "node/queues/queue/due_index.h"
#include "node/queues/queue/ledger.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/ready_index.h"
#include "node/queues/queue/remembered_keys.h"

namespace warren::broker {

/// The timestamp property in encoded properties (flags and values); nothing when absent.
std::optional<std::uint64_t> timestamp_property(std::string_view props);

/// How far a new leader's dispatcher is with what the former one had.
struct TakeOver {
  std::vector<Holding> holdings;
  std::size_t looked_at{0};  ///< of these
  Subscribers subscribers;
  IntervalSet held;
  Position next{0};      ///< from here on nothing is ready yet
  Position returned{0};  ///< up to here it is known what rests
  /// These holders are gone.
  void forget(HolderId first, HolderId end) {
    for (std::size_t i = looked_at; i < holdings.size(); ++i)
      if (holdings[i].holder >= first && holdings[i].holder < end) holdings[i].position = 0;
  }
};

/// Invariants: 1. every live message is in exactly one of: ready, resting, held by one holder,
/// dying;
/// 2. ready_, unacked_ and persistent_ add up what these hold; 3. nothing is delivered whose
/// delivery could be forgotten (Ledger::may_deliver); 4. each dying message is in the backlog, or
/// in dying_ and then with the host, in unsent_.now, or once in unsent_.later (delayed messages: in
/// none of these two).
class Dispatcher final : public LiveSource {
 public:
  Dispatcher(const metadata::QueueDef& def, const KeptSettings& settings, QueueHost& host,
             Ledger& ledger, QueueEndpoint& queue);

  // ---- messages come
  /// Takes the records that the limits admit; rejects the others in the batch. Returns the log
  /// index to wait for, 0 = none.
  LogIndex publish(PublishBatch& batch, std::span<const RecordRef> records);
  struct HeldUp {
    PublishBatchRef batch;
    std::vector<RecordRef> records;
  };
  /// True when it is not known yet whether these are duplicates: they are kept until take_held_up()
  /// gives them.
  bool holds_up(PublishBatch& batch, std::span<const RecordRef> records);
  std::vector<HeldUp> take_held_up(bool all = false);
  void recovered(const IntervalSet& live);
  /// The same of a copy's ledger, and clients hold some of it; a bounded step. False = there is
  /// more.
  bool take_over(TakeOver& rest);

  // ---- consumers
  QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink);
  void unsubscribe(HolderId holder);
  void resume(HolderId holder);
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done);
  void settle(HolderId holder, std::span<const Position> positions, Settle how);
  void release_range(HolderId first, HolderId end);
  /// Ready messages are gone at once; what they hold is let go of in the next turns.
  std::uint64_t purge();
  /// Cancels every consumer and answers every waiting get: the queue is gone, or has another
  /// leader.
  void close(QueueError why = QueueError::gone);

  // ---- turns
  /// Expires, delivers, drops; true when it stopped at a bound and wants another turn.
  bool pump();
  /// Gives waiting consumers what came in this turn. With RabbitMQ they have it at once; who looks
  /// at the queue between a publish and the pump must not see the difference.
  void catch_up();
  bool had_its_turn() const { return had_its_turn_; }
  /// Gives a ready message to `holder`, as get() does with the first one. None: it does not wait
  /// here.
  Peeked take(HolderId holder, Position p, const std::function<void(const Delivery&)>& taken);
  /// No deliveries to consumers until resumed (QUE-35); basic.get goes on.
  void set_paused(bool paused) {
    paused_ = paused;
    wants_pump_ = true;
  }
  /// The steady time at which on_timer is due next; 0 = never.
  Millis next_timer();
  void on_timer();
  void touched();
  bool life_is_over() const;
  /// Gives back the memory of what is empty.
  void shrink();
  /// True when a pump would find something to do.
  bool wants_pump() const { return wants_pump_; }
  void ask_pump() { wants_pump_ = true; }
  /// `new_lease`: how long the queue may be unused is another time, and counts from now on.
  void settings_changed(bool new_lease);
  /// A body that was asked for is here, or more may be delivered.
  void on_progress();
  void on_dead_letter(Position p, bool accepted);
  /// Dead letters of refused publishes wait for a record: it goes to the log now.
  void log_departures();
  /// The group has agreed on that record: now these dead letters may go.
  void send_departures(LogIndex durable);

  // ---- looking
  const ReadyIndex& ready() const { return ready_; }
  const std::map<HolderId, Holder>& holders() const { return holders_; }
  /// Shows a message where it is. Requires: it lives.
  Peeked show(Position p, bool returned, const std::function<void(const Delivery&)>& show);
  /// As queue.declare-ok tells it.
  QueueDepth depth() const;
  Consumers& consumers() { return consumers_; }
  void fill(QueueStats& stats);
  std::uint64_t dying_count() const {
    return dying_.size() + (backlog_ ? backlog_->all().count : 0);
  }
  /// Of a queue with several copies.
  const FormerConsumer* former_consumer() const {
    return leading_ && consumers_.empty() ? leading_->former_consumer.get() : nullptr;
  }
  std::vector<ConsumerInfo> consumer_infos() const;
  std::uint64_t reader_run() const { return cursors_[0].run_id; }
  void live_in(Position first, Position end, std::vector<Range>& out) override;
  void check_invariants() const;

 private:
  QueueCounters& counters() {
    if (!counters_) counters_ = std::make_unique<QueueCounters>();
    return *counters_;
  }
  enum class Step { done, waits, bound };
  struct PendingGet {
    HolderId holder;
    bool no_ack;
    std::function<void(const GetResult&)> done;
  };
  struct Dying {
    Held held;
    DeathReason reason;
    bool asked{false};             ///< the host has it and will answer
    std::uint8_t failed_times{0};  ///< saturates
    bool sent_once{false};         ///< it is counted as a dead letter of the default strategy
  };

  /// The dead letter of a publish that a leader in doubt has refused. The next leader may take the
  /// publish.
  struct Departure {
    LogIndex index;  ///< of a record behind the refusal
    BlockRef block;
    MessageView message;
  };

  // dispatcher.cpp
  void add_run(PublishBatch& batch, std::span<const RecordRef> records, LogIndex& index, bool last);
  void die_again(Position p, const codec::Returns& mark);
  void hold_again(IntervalSet& held, const Holding& holding);
  void make_ready(Range range);
  /// To consumers, as far as they take and the store allows.
  bool deliver_ready();
  bool deliver_stretch();
  bool try_get(PendingGet& get);
  void hold(HolderId id, const Held& held);
  void serve_gets();
  Holder& holder_of(HolderId id);
  void drop_holder_if_idle(HolderId id);
  void let_go(const Held& held);
  void release(HolderId holder);
  /// Messages that come back together. A classic queue drops those beyond its limit at once
  /// (QUE-14).
  struct Returning {
    bool limited{false};
    Tally awaited;  ///< consumers would have these already, if the log were faster
    std::vector<Held> messages;
  };
  Returning returning() const;
  void give_back(Returning& together, const Held& held, bool count_failure);
  void drop_beyond_length(Returning& together);
  void consumer_left(const Consumer& consumer, bool cancelled);
  bool expects_exclusive() const {
    return leading_ && leading_->exclusive_expected != 0 &&
           host_.steady_ms() < leading_->active_expected_until;
  }
  bool expects_consumers() const {
    return leading_ && (leading_->consumers_expected != 0 || leading_->consumers_again != 0);
  }
  std::uint64_t consumer_count() const {
    return consumers_.size() + (leading_ ? leading_->consumers_again : 0);
  }
  bool shuts_out(const ConsumerSpec& spec) const;
  void end_if_unused();
  Held held_of(const MessageView& m, Position p, unsigned level) const;
  bool counts_failures() const;
  void let_go_of_purged(std::size_t most);
  // read_again.cpp
  /// Messages that wait for their time.
  struct Delays {
    DueIndex index;
    boost::container::deque<Position> due;  ///< out of the index, in order: their bodies are read
    RememberedKeys remembered;              ///< no messages but keys of former ones
    std::vector<std::string> to_remember;   ///< in this turn
  };
  /// Such a queue knows more of each message than its place: when it is due, or its key.
  struct Reading {
    Range unread;  ///< these were there before, and are read once; end 0 = all is known
    boost::container::deque<Position> loaded;  ///< one of each run that was read last
    std::vector<HeldUp> held_up;
    std::unique_ptr<Delays> delays;  ///< of a queue that delays
  };
  /// A message came, or was there before.
  void note(const MessageView& m, Position p);
  void begin_reading_again();
  bool read_again();
  const Run* open_for_a_while(Position p);
  // delays.cpp
  Delays* delays() const { return reading_ ? reading_->delays.get() : nullptr; }
  bool pump_delays();
  bool send_due(Position p);
  Millis next_due(Millis now) const;
  // duplicates.cpp
  bool came_again(const PublishBatch& batch, std::span<const RecordRef> records) const;
  LogIndex as_safe_as_all();
  std::vector<RecordRef> without_duplicates(const PublishBatch& batch,
                                            std::span<const RecordRef> records);
  void remember(const MessageView& m);
  void log_remembered();
  void forget(Position p);
  // retries.cpp
  /// Returned messages that are not ready again yet. Their bodies count in ready_bytes_.
  struct Resting {
    DueIndex index;
    struct Message {
      Millis until;
      std::uint8_t level;
    };
    std::map<Position, Message> messages;
  };
  void rest(Position p, Millis until, unsigned level);
  void wake();
  void rest_again(Position p, Millis until);
  std::uint64_t resting() const { return resting_ ? resting_->messages.size() : 0; }
  // departures.cpp
  bool ttl_active() const {
    return settings_->message_ttl_ms.has_value() || ledger_.any_expiration();
  }
  /// The wall time at which a message dies; kNever.
  Millis expiry(const MessageView& m) const;
  bool expired(const MessageView& m, Position p) const;
  Step expire_heads();
  bool over_length(std::uint64_t extra_count, std::uint64_t extra_bytes) const;
  Step enforce_length();
  void bury_head(const ReadyIndex::Head& head, const Run& run, const Cursor& cursor,
                 DeathReason reason);
  void bury(const Held& held, DeathReason reason);
  void count_death(DeathReason reason);
  void bury_dying();
  void refill_from_backlog();
  const Run* open_to_send(const Held& held);
  void send_once(Dying dying, const Run& run);
  void bury_waiting();
  void bury_kept();
  void take_out(const Held& held);
  void keep_dying(const Held& held, DeathReason reason);
  void add_dying(const Dying& dying);
  Dying forget_dying(std::map<Position, Dying>::iterator it);
  std::uint64_t dying_bytes() const {
    return dying_bytes_ + (backlog_ ? backlog_->all().bytes : 0);
  }
  bool keeps_dead_letters() const { return settings_->dead_letter_at_least_once; }
  bool may_bury() const {
    return !settings_->dead_letter_exchange || keeps_dead_letters() ||
           (asked_ + unsent_.now.size() < kDepartures && host_.takes_dead_letters(queue_));
  }
  LogIndex log_refusals();
  std::vector<RecordRef> admit(PublishBatch& batch, std::span<const RecordRef> records);

  static constexpr Millis kNever = INT64_MAX;
  static constexpr LogIndex kNotLogged = ~LogIndex{0};
  static constexpr std::size_t kTakeOverStep =
      4096;  ///< holdings, or stretches of messages: a millisecond
  static constexpr std::uint32_t kBuryPerPump = 4096;     ///< dropped in one turn; then others run
  static constexpr std::uint32_t kDeadLetterWindow = 32;  ///< kept and sent, not answered
  static constexpr std::size_t kDepartures =
      4 * kBuryPerPump;                              ///< the same with the default strategy
  static constexpr std::size_t kDyingListed = 1024;  ///< kept one by one; more go into the backlog
  static constexpr Millis kActiveExpected =
      3'000;  ///< so long its node may take to subscribe it again
  static constexpr Millis kDeadLetterRetry = 1'000;  ///< doubled each time, up to 64 s

  const metadata::QueueDef& def_;
  const KeptSettings& settings_;
  QueueHost& host_;
  Ledger& ledger_;
  QueueEndpoint& queue_;
  bool quorum_ : 1;
  bool all_kept_ : 1;  ///< what is logged survives, also when it was published as transient
  bool paused_ : 1 {false};
  bool wants_pump_ : 1 {false};
  bool waits_ : 1 {false};  ///< for a body or for durability; on_progress ends it
  bool had_consumer_ : 1 {false};
  bool had_its_turn_ : 1 {false};
  std::uint8_t top_level_;     ///< highest priority level
  std::uint16_t asked_{0};     ///< of dying_: under way; a delayed exchange has thousands
  std::uint32_t departed_{0};  ///< in this turn, not consumed

  ReadyIndex ready_;
  std::unique_ptr<std::list<ReadyIndex>> purged_;  ///< were ready; null = none
  std::vector<Cursor> cursors_;                    ///< one per level
  Cursor side_;                                    ///< for messages that are not at a head
  Consumers consumers_;
  LazyContainer<std::map<HolderId, Holder>> holders_;
  std::list<PendingGet> gets_;
  LazyContainer<std::map<Position, Dying>>
      dying_;  ///< their dead letters are still to be sent, or have not arrived
  struct Unsent {
    LazyContainer<std::set<Position>> now;
    std::unique_ptr<DueIndex> later;  ///< not before their steady times; null: none
  };
  Unsent unsent_;                               ///< of dying_
  std::unique_ptr<DeadLetterBacklog> backlog_;  ///< further dying messages; null: none
  std::uint64_t dying_bytes_{0};                ///< of dying_

  struct Leading {
    LazyContainer<boost::container::deque<Departure>> departures;
    Millis active_expected_until{0};
    HolderId exclusive_expected{0};  ///< the former leader's exclusive consumer, which comes back
    /// So many are still to come back. Until then the queue drops nothing that they would have
    /// taken, and is not unused.
    std::uint32_t consumers_expected{0};
    std::uint32_t consumers_again{
        0};  ///< of them, those that clients take for subscribed: they count as if they were
    std::unique_ptr<FormerConsumer> former_consumer;
  };
  std::unique_ptr<Leading> leading_;  ///< of a queue with several copies
  std::unique_ptr<Reading> reading_;  ///< of a queue that delays or deduplicates
  std::unique_ptr<Resting> resting_;  ///< null: there are none

  std::uint64_t ready_bytes_{0};
  Tally unacked_;
  Tally unacked_logged_;
  Tally persistent_;
  Tally persistent_unacked_;
  std::unique_ptr<QueueCounters> counters_;  ///< null: nothing has happened
  Position fresh_from_{1};                   ///< below it, messages were there in an earlier turn
  Millis now_wall_{0};                       ///< of this turn
  Millis now_steady_{0};
  Millis head_expiry_{kNever};
  Millis last_used_;       ///< steady
  Millis expiry_told_{0};  ///< steady: when the host heard last that the queue is unused
};

}  // namespace warren::broker
