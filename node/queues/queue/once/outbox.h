#pragma once
// The one exit by which a queue passes messages on to other queues. Owned by the queue's
// QueueState.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/message/transfer_ways.h"
#include "node/queues/queue/delays/target_lines.h"
#include "node/queues/queue/due_index.h"
#include "node/queues/queue/once/letters_by_target.h"
#include "node/queues/queue/once/transfer_numbers.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// The smallest range that holds both. A range that ends at 0 is empty.
inline Range range_around(Range a, Range b) {
  if (a.end == 0 || b.end == 0) return a.end == 0 ? b : a;
  return {std::min(a.first, b.first), std::max(a.end, b.end)};
}

enum class LetterStrategy : std::uint8_t {
  unawaited,  ///< the source has removed the message
  awaited,    ///< the source keeps it until each durable target has accepted it or is full
  kept,       ///< the source keeps it until each target has accepted it
  parcel,     ///< as `kept`, but no length limit applies, and a deleted target is not replaced
};

/// A message that may leave now, as its queue stores it.
struct Outgoing {
  Position position{0};
  TransferId id{};  ///< empty for a message without a number
  BlockRef block{};
  MessageView message{};
  bool is_logged{true};
};

/// Accompanies each Delivery that an outbox gives to the host.
struct TransferTicket {
  const Outgoing& original;
  Outbox& outbox;
};

/// Accompanies a parcel as well.
struct ParcelAttempt {
  /// The host adds the origins of the messages whose target is deleted.
  std::vector<Position>& returned;
  /// The parcel has waited neither for a target nor for a leader.
  bool is_prompt;
};

/// Decides and numbers the transfers of all kinds, gives them to the host, takes the answers, and
/// knows what each target is owed and when it is tried again. DeadLetterSender, DelaySchedule and
/// OpenCommits keep the messages, choose their order, and remove them.
/// Invariant: a message has at most one attempt under way.
class Outbox {
 public:
  /// The routes that the host has found for the dead letters that must be sent again.
  struct LetterRoutes {
    LettersByTarget reached;  ///< by line_of() the target: a queue of this name has accepted them
    LettersByTarget awaited;  ///< by uid: they have been routed to this target
  };
  struct Attempt {
    TransferKind kind;
    Millis due_ms{0};  ///< of a due message that has arrived
  };

  explicit Outbox(QueueState& state);

  // ---- decisions
  /// Returns the number of a dead letter, and logs its death if the number is new. Some dead
  /// letters get no number.
  TransferId decide(const Held& held, DeathReason reason);
  /// Whether a due message must get a number before it leaves, and has none yet.
  bool lacks_decision(Position p) const;
  /// Numbers such a message. Its encoded route is logged in the same mark.
  void decide(Position p, std::string route);
  /// For the decisions that the caller logs together with their messages.
  TransferNumbers& numbers() { return numbers_; }
  /// A former leader has decided these transfers, or a restore has brought them.
  void inherit(const codec::ReturnedRun& run);
  /// Call before the message of a dead letter or a due message is removed.
  void finish(Position p);

  // ---- attempts
  /// Takes the result of Ledger::open. Returns nothing, and makes the queue wait, until the body is
  /// in memory, the decision is committed, and no other member can be the leader.
  std::optional<Outgoing> open(Position p, TransferId id, const Run* run, const Cursor& cursor);
  /// Returns true if an answer will come.
  bool send_letter(const Outgoing& letter, DeathReason reason, LetterStrategy strategy);
  void send_due(const Outgoing& message);
  /// Returns false if the host cannot take the parcel in this turn.
  bool send_parcel(const Outgoing& parcel, const ParcelAttempt& attempt);
  /// Takes the host's answer. Returns nothing if none was awaited.
  std::optional<Attempt> end_attempt(Position p, bool has_arrived);
  std::size_t under_way(TransferKind kind) const;

  // ---- further attempts
  /// Due messages and parcels wait in a line for each target. Requires: `kind` is one of these.
  TargetLines& lines(TransferKind kind);
  /// The steady time of the next attempt of a dead letter that has been refused `earlier` times
  /// before.
  Millis next_attempt(unsigned earlier) const;
  /// Dead letters wait by themselves.
  DueIndex& paused_letters() { return pending().paused_letters; }

  // ---- what is owed to whom
  LetterRoutes& letter_routes() { return pending().letter_routes; }
  /// The number of routed messages that the queue has not accepted yet. A dead letter counts once
  /// the queue has refused it, or is held.
  std::uint64_t owed_to(metadata::QueueUid target) const;
  /// The same for all targets.
  std::map<metadata::QueueUid, std::uint64_t> debts(TransferKind kind) const;
  /// Logs the targets that a dead letter or a due message waits for, if they have changed.
  void log_route(Position p, TransferKind kind);
  /// A range around the dead letters whose latest routes the next leader may lack. It may be empty.
  Range unsaved_routes() const;

  /// Call after the ledger has appended the changes of a turn.
  void end_turn();
  /// Requires: the queue keeps no message for another one.
  void shrink() { pending_.reset(); }
  void dispose(Remains& remains);
  std::size_t memory_bytes() const;
  void check_invariants() const;

 private:
  struct Pending {
    std::array<IntervalSet, kTransferKinds> under_way;
    TargetLines due_lines, parcel_lines;
    DueIndex paused_letters;  ///< by steady time
    LetterRoutes letter_routes;
    Range unlogged_routes{}, uncommitted_routes{};
    LogIndex routes_logged_at{0};  ///< for `uncommitted_routes`
  };

  Pending& pending();
  bool gives_number(const Held& held) const;
  void set_route(codec::Returns& mark, std::string route) const;
  void begin_attempt(Position p, TransferKind kind);

  QueueState& state_;
  TransferNumbers numbers_;
  std::unique_ptr<Pending> pending_;  ///< null: the queue has kept no transfer lately
  bool awaits_commit_{false};         ///< of a decision, during a turn
};

}  // namespace warren::broker
