#pragma once
// Finds the message that makes consumers vanish, so that only this one reaches the delivery limit.
// README.md describes the method. Pure. Owned by a QueueState while the queue has suspects.

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "node/queues/queue/consumers.h"
#include "node/queues/queue/delivery/checkout.h"

namespace warren::broker {

class Dispatcher;

/// Invariants: 1. only the end of a client that holds one message counts against a message;
/// 2. no client waits for longer than the patience after its last settlement.
class SuspectTrials {
 public:
  explicit SuspectTrials(Dispatcher& queue);

  /// Returns the way in which the messages of a holder go back when its client has gone.
  static Settle judge_end(Dispatcher& queue, const Holder& holder);
  /// Whether the holder may have this message now. If so, the caller must deliver it.
  /// Requires: QueueState::may_have_suspects().
  static bool admits(Dispatcher& queue, const Holder& holder, Position p);
  /// The same for a consumer. One that is refused gets no further turn until end_deliveries().
  static bool admits(Dispatcher& queue, Consumer& consumer, Position p);
  /// Gives the refused consumers their turns back, and destroys trials that are over.
  /// Requires: the queue has trials.
  static void end_deliveries(Dispatcher& queue);

  /// Notes that the deliveries of a holder go back without an answer of their client.
  void note_release(const HeldRing& held);
  /// Chooses the prime suspect if it has to go ahead of the other messages to be alone.
  Choice choose_prime_suspect(const Holder& holder);
  /// Delivers that message to a consumer. Returns true if the delivery waits for its body.
  bool deliver_prime_suspect();

  void begin_turn() { due_ = kNeverDue; }
  /// The steady time at which a refused consumer has waited long enough, or kNeverDue.
  Millis next_due() const { return due_; }
  std::size_t memory_bytes() const;

 private:
  /// A connection and its node's session, or 0 and a holder.
  using ClientKey = std::pair<std::uint64_t, HolderId>;

  /// The holders that are expected to vanish together.
  struct Client {
    std::vector<Position> round;  ///< the suspects of its current round
    std::size_t round_size{1};
    std::size_t primes{0};        ///< the prime suspects in `round`
    Millis waits_since{0};        ///< its last suspect, or a later event that restarts its wait
    Millis lone_until{0};         ///< its rounds do not grow earlier; 0 before its first suspect
    HolderId failed_through{0};   ///< the highest holder of its node when it first failed
    HolderId last_served{0};      ///< the holder that got its last message
    bool is_round_closed{false};  ///< the round has one suspect, and takes nothing else
    bool holds_earlier{false};    ///< the round began while it held other messages
    bool defers_settling{false};  ///< it has outlasted the patience
  };
  struct Load {
    std::uint64_t held{0};
    Millis idle_since{0};
  };
  /// A suspect that has failed before, and is being tried again.
  struct Retrial {
    HolderId holder{0};
    Position position{0};
    Millis until{0};
  };

  static SuspectTrials& of(Dispatcher& queue);
  ClientKey key_of(const Holder& holder) const;
  template <class F>
  void each_holder(const Holder& holder, ClientKey key, int neighbours, const F& visit) const;
  Load load_of(const Holder& holder, ClientKey key, int neighbours) const;
  bool is_prime(Position p) const;
  Millis patience_with(const Client& client) const;

  bool screen(const Holder& holder, Position p);
  bool awaits_retrial(const Holder& holder, Position p);
  bool fits_round(const Client& client, Position p, bool is_suspected) const;
  bool must_be_alone(const Client& client, Position p) const;
  void begin_round(Client& client, bool holds_earlier) const;
  void add_to_round(Client& client, const Holder& holder, Position p);

  void note_lone_failure(const Holder& holder, ClientKey key, const Load& load);
  void note_shared_failure(const Holder& holder, ClientKey key, const Load& load);
  std::vector<Position> suspects_of_round(const Client& client) const;
  void learn_patience(Millis least, Millis quiet_ms);
  void restore_order();
  bool is_over();

  Dispatcher& queue_;
  QueueState& state_;
  std::map<ClientKey, Client> clients_;
  std::vector<Position> primes_;  ///< the likeliest causes of the last failure, ascending
  std::vector<HolderId> refused_;
  Retrial retrial_;
  Millis patience_ms_;
  Millis active_at_;  ///< the time of the last failure, or of the last delivery of a suspect
  Millis due_{kNeverDue};
  bool is_prime_ahead_{false};  ///< the only prime suspect goes ahead of the other messages
  bool has_disorder_{false};    ///< suspects may have gone back behind later ones
};

}  // namespace warren::broker
