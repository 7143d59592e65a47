#pragma once
// The state that the parts of a queue share: the ready messages, their sums, and the current turn.
// Owned by the queue's Dispatcher.

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "node/message/ranked_priority.h"
#include "node/message/return_counts.h"
#include "node/queues/queue/accounting/queue_history.h"
#include "node/queues/queue/delivery/delivery_gate.h"
#include "node/queues/queue/delivery/delivery_window.h"
#include "node/queues/queue/held.h"
#include "node/queues/queue/ledger.h"
#include "node/queues/queue/publishing/priority_levels.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/ready_index.h"

namespace warren::broker {

class BacklogLogger;
class MessageGroups;
class Outbox;
class SuspectTrials;
class UnreadyMessages;

struct QueueState;

/// The delivery of a message with the counts of its returns. If consumers have added headers, or
/// the queue marks its deliveries, it owns a copy of the record that has them. The copy of a
/// dead letter lacks a large body (see RecordChanges).
class CountedDelivery : public Delivery {
 public:
  enum class Use : std::uint8_t { consumer, dead_letter, listing };
  CountedDelivery(const Delivery& plain, QueueState& state, Use use = Use::consumer);
  CountedDelivery(const CountedDelivery&) = delete;
  CountedDelivery& operator=(const CountedDelivery&) = delete;

 private:
  BlockRef copy_;
};

/// The time of an event that is not going to happen.
inline constexpr Millis kNeverDue = INT64_MAX;

struct QueueState {
  QueueState(const metadata::QueueDef& def, const KeptSettings& kept_settings,
             QueueHost& queue_host, Ledger& queue_ledger, QueueEndpoint& endpoint,
             UnreadyMessages& unready_messages);
  ~QueueState();

  /// Adds the records to the ledger as one run, and makes them ready. `last`: no later run of the
  /// batch is logged. Returns the log index to wait for, 0 = none. See Ledger::append.
  /// The marks of an annex are those of the last records, which do not become ready.
  LogIndex add_run(PublishBatch& batch, std::span<const RecordRef> records,
                   std::uint64_t deliverable, bool last, const codec::RecordAnnex* annex = nullptr);
  /// Whether the queue may begin another item of a long pass. If not, it gets a later turn.
  bool has_time() {
    if (host.turn_budget().has_room()) return true;
    wants_pump = had_its_turn = true;
    return false;
  }
  void pay(WorkUnits cost) { host.turn_budget().pay(cost); }
  /// Removes a message that is neither ready nor held any more from the ledger.
  void take_out(const Held& held) {
    if (held.persistent) persistent.sub(1, held.body_bytes);
    ledger.remove_range(held.position, held.position + 1, held.body_bytes);
  }
  Held held_of(const MessageView& m, Position p, unsigned level, bool logged) const {
    Held held{};
    held.position = p;
    held.level = level;
    held.body_bytes = static_cast<std::uint32_t>(m.body_size());
    held.logged = logged;
    held.persistent = logged && (m.persistent() || all_kept);
    return held;
  }
  /// The level at which a message waits whose priority the ledger has as `kept`.
  unsigned level_of(unsigned kept) const {
    return PriorityLevels{weighted, ranked, top_level}.level_of(kept);
  }
  /// The level at which a message of the run waits. The record's own priority cannot tell it,
  /// because the queue may have had another type when the message arrived.
  unsigned level_at(const Run& run, Position p) const {
    return level_of(run.level_of(static_cast<std::uint32_t>(p - run.first)));
  }
  unsigned level_at(Position p) const {
    const RunTable& runs = ledger.runs();
    return level_at(runs.at(runs.find(p, runs.end_id())), p);
  }
  /// Returns the priority that the ledger stores for an arriving message.
  std::uint8_t kept_priority(const MessageView& m) const {
    if (ranked) return ranked_priority(m);
    return weighted ? m.priority() : static_cast<std::uint8_t>(level_of(m.priority()));
  }
  ReadyIndex empty_index() const;
  /// The reader of a level. The reference lasts until the next call.
  Cursor& cursor_of(unsigned level) {
    const unsigned slot = ranked ? flip_rank(level) : level;
    if (slot >= cursors.size()) [[unlikely]]
      cursors.resize(slot + 1);
    return cursors[slot];
  }
  /// Whether the ledger has the number of returns of each message.
  bool counts_returns() const {
    return quorum || settings->delivery_limit.has_value() || settings->retry.has_value();
  }
  /// Whether a delivery needs the consent of SuspectTrials::admits.
  bool may_have_suspects(bool is_returned) const {
    return trials || (is_returned && settings->delivery_limit);
  }
  /// Records a failed delivery and the headers that a consumer has added, if the settlement has
  /// any.
  void note_settlement(Position p, Settle how, std::string_view headers);
  struct ReturnVerdict {
    bool beyond_limit{false};  ///< the message dies
    Millis until{0};           ///< the wall time of its next delivery; 0 = at once
  };
  /// Counts a return in the ledger, unless the message dies. Call after note_settlement(), with the
  /// same arguments.
  ReturnVerdict count_return(Position p, Settle how, std::string_view headers);
  /// Logs that a returned message goes behind all others of its level.
  void log_place_at_back(Position p);
  /// Whether the queue has a Raft group. The journal takes no marks, keys or transfers.
  bool logs_marks() const { return ledger.log() != nullptr && ledger.is_copy(); }
  Outbox& outbox();
  /// Whether the messages that leave get the header kDeliveryMarkHeader.
  bool marks_deliveries() const { return settings->deduplication_window_ms != 0; }
  /// Whether the queue has a deduplication window, or its log still has the fingerprints of one.
  bool needs_window() const {
    return settings->deduplication_window_ms != 0 ||
           (leads && ledger.recorded().fingerprints.size() != 0);
  }
  bool is_sealed() const { return ledger.marks().latest().is_sealed; }
  /// Lets the next leaders of an auto-delete queue know that it has had a consumer.
  void log_had_consumer();
  /// Makes an auto-delete queue last as if it had never had a consumer, also under later leaders.
  void forget_consumer();
  /// Whether a node's report of a former consumer counts. The nodes do not learn that a queue has
  /// forgotten its consumer, so the log decides for a queue that may have done so.
  bool accepts_former_consumers() const;
  QueueHistory& history() {
    if (!kept_history) [[unlikely]] {
      kept_history = std::make_unique<QueueHistory>();
      kept_history->progress_ms = host.steady_ms();
    }
    return *kept_history;
  }
  QueueCounters& counters() { return history().counters; }

  const KeptSettings& settings;
  QueueHost& host;
  Ledger& ledger;
  QueueEndpoint& queue;
  UnreadyMessages& unready;
  bool quorum : 1;
  bool weighted : 1;        ///< a quorum queue of level 4.2, which has a normal and a high priority
  bool ranked : 1;          ///< a quorum queue of level 4.3, which has 32 strict priorities
  bool tells_failures : 1;  ///< a queue of level 4.3, in which not every return is a failure
  bool auto_delete : 1;
  bool all_kept : 1;       ///< a logged message survives, also when it was published as transient
  bool leads : 1 {false};  ///< the queue was taken over from a copy's ledger
  bool had_consumer : 1 {false};
  bool wants_pump : 1 {false};
  bool waits : 1 {false};         ///< for a body or for durability; Dispatcher::on_progress ends it
  bool had_its_turn : 1 {false};  ///< the last pump stopped at a bound
  bool departures_behind : 1 {false};  ///< the last pump may have left expired or excess messages
  bool has_unflushed_letters : 1 {false};  ///< see QueueHost::flush_dead_letters
  bool awaits_new_term : 1 {false};        ///< see Redefinition
  bool is_expiring : 1 {false};            ///< Departures::expire_heads has not finished
  bool withholds : 1 {false};              ///< a node that has not reported may hold messages
  std::uint8_t top_level;                  ///< the highest priority level
  std::uint32_t late_arrivals{0};          ///< see Departures::note_arrivals
  Millis now_wall{0};                      ///< of this turn
  Millis now_steady{0};

  ReadyIndex ready;
  std::unique_ptr<MessageGroups> groups;          ///< null unless the queue groups its messages
  std::unique_ptr<BacklogLogger> backlog_logger;  ///< null unless a backlog is being logged
  std::unique_ptr<Outbox> kept_outbox;            ///< null until the first transfer
  std::unique_ptr<SuspectTrials> trials;          ///< null unless a consumer has vanished lately
  DeliveryGate gate{settings->paused};
  DeliveryWindow window;
  std::vector<Cursor> cursors;   ///< see cursor_of()
  Cursor side;                   ///< for messages that are not at a head
  std::uint64_t ready_bytes{0};  ///< of the ready, retrying and withheld messages
  Tally persistent;
  const Millis served_since{host.wall_ms()};
  std::unique_ptr<QueueHistory> kept_history;  ///< null: nothing has happened
};

}  // namespace warren::broker
