#pragma once
// Deletes local queues. This node checks the condition, and the cluster commits the deletion.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/broker/deletion/debt_inquiries.h"
#include "node/broker/deletion/deletion_proposer.h"
#include "node/broker/deletion/queue_debts.h"
#include "node/broker/deletion/unseen_copies.h"
#include "node/broker/deletion/vacancies.h"
#include "node/queues/pipe/host.h"

namespace warren::broker {

class Broker;

/// Returns in_use, not_empty or none.
QueueError check_condition(const DeleteIf& condition, const QueueDepth& depth);

/// The condition of a deletion is checked twice, because the cluster may lack a majority for hours
/// while the queue is used again. A command without effect is committed first, to prove that there
/// is a majority. The condition is then rechecked. A queue that still meets it is closed (it
/// accepts no message, consumer or get) until the deletion is applied, so the condition also holds
/// at that moment. A replicated queue is then sealed, and one that owes messages leaves a
/// remainder. Without the feature flag `lasting_transfers`, a wait for those messages precedes the
/// last check instead. Owner: the broker's thread. Invariants: 1. the deletion of a closed queue is
/// proposed until the queue is gone or another member leads it; 2. every `done` is called once,
/// possibly at once.
class QueueDeleter {
 public:
  explicit QueueDeleter(Broker& broker);

  QueueDebts& debts() { return debts_; }
  const QueueDebts& debts() const { return debts_; }
  DebtInquiries& inquiries() { return inquiries_; }
  DeletionNotices& notices() { return notices_; }
  const DeletionNotices& notices() const { return notices_; }
  Vacancies& vacancies() { return vacancies_; }
  /// The messages for which deletions wait. A queue whose condition has yet to be checked counts as
  /// one.
  std::uint64_t awaited_messages() const;

  /// Deletes a queue unconditionally, and without a wait for its dead letters.
  void end(metadata::QueueUid uid);
  /// Deletes all exclusive queues of a closed connection. They count as closed at once, and are
  /// deleted in portions, one after the other. Calls `done` when they are gone or cannot be deleted
  /// now.
  void end_exclusive(std::uint64_t connection, std::set<metadata::QueueUid> uids,
                     std::function<void()> done);
  /// Deletes an auto-delete or expired queue, unless a client uses it again first.
  void end_unused(metadata::QueueUid uid);
  using Done = std::function<void(const QueueDeletion&)>;
  void end_if(metadata::QueueUid uid, const DeleteIf& condition, Done done);

  enum class State : std::uint8_t {
    open,
    closed,  ///< will be gone soon
    stuck,   ///< will be deleted, but the last proposal was not committed
  };
  State state(metadata::QueueUid uid) const;
  /// Whether a decision about the queue's deletion is imminent.
  bool judges(metadata::QueueUid uid) const {
    return (unused_.contains(uid) && again_at_ == 0) || lingers(uid) || is_orphan(uid);
  }
  /// Whether the queue is unused or deleted, and will be gone as soon as it has paid its debts.
  bool lingers(metadata::QueueUid uid) const;
  /// Calls `done` when a pending deletion of the queue completes, or at once if none is pending.
  /// The wait is bounded, but lasts while the queue lingers.
  void when_gone(metadata::QueueUid uid, std::function<void()> done);

  /// Called when the queue has left the catalogue, or has become a remainder.
  void gone(metadata::QueueUid uid);
  /// Called when another member takes over the queue, and with it the decision.
  void left(metadata::QueueUid uid);
  /// When on_timer() has something to do; 0 = nothing waits.
  Millis due() const { return due_; }
  void on_timer(Millis now);

 private:
  struct Asked {
    metadata::QueueUid uid;
    DeleteIf condition;
    Done done;
    bool has_awaited_letters{false};
  };

  struct ClosedConnection {
    std::set<metadata::QueueUid> uids;  ///< not proposed yet
    std::function<void()> done;
    State state{State::closed};
  };

  void end_portion(std::uint64_t connection);
  void end_portion_soon(std::uint64_t connection);
  void propose_stuck(Millis now);
  std::vector<metadata::QueueUid> take_unused(bool agreed,
                                              const std::function<bool(metadata::QueueUid)>& waits);
  /// Whether the queue ends with its node, and that node is not responding.
  bool is_orphan(metadata::QueueUid uid) const;
  void ask_majority();
  void judge(bool agreed);
  void judge_after_letters(Asked asked);
  void hide(metadata::QueueUid uid);
  using Proposed = DeletionProposer::Done;
  void propose(const std::vector<metadata::QueueUid>& uids, Proposed done);
  void propose_plain(metadata::QueueUid uid, Figure messages, Done done);
  void on_proposed(const std::vector<metadata::QueueUid>& uids, const Result<void>& result);
  void wind_up(metadata::QueueUid uid);
  void renew_waiters(metadata::QueueUid uid);
  void end_after_letters(std::vector<metadata::QueueUid> uids, Proposed done);
  bool has_sent_letters(metadata::QueueUid uid);
  bool is_sending(metadata::QueueUid uid) const;
  void tell(metadata::QueueUid uid);
  Millis syncs_ms(metadata::QueueUid uid) const;
  void arm();

  Broker& broker_;
  QueueDebts debts_;
  DeletionProposer proposer_;
  DebtInquiries inquiries_{broker_};
  DeletionNotices notices_{broker_};
  Vacancies vacancies_{broker_};
  std::set<metadata::QueueUid> unused_;  ///< possibly unused; to be checked
  std::vector<Asked> asked_;             ///< clients' deletions; to be checked
  bool asking_{false};                   ///< the majority check is in flight
  std::map<metadata::QueueUid, State>
      ending_;  ///< deletion proposed, or to be proposed again; none is open
  /// The wait of an unused queue for its dead letters. It is outdated once another consumer has
  /// left.
  enum class Sending : std::uint8_t { running, outdated, done };
  std::map<metadata::QueueUid, Sending> sending_;
  std::set<metadata::QueueUid> winding_up_;  ///< present or future remainders whose messages move
  std::map<std::uint64_t, ClosedConnection> connections_;
  struct Waiter {
    Millis until;
    std::function<void()> done;
  };
  std::multimap<metadata::QueueUid, Waiter> waiters_;
  std::vector<metadata::QueueUid> gone_;  ///< their waiters are called in the next turn
  Millis again_at_{0}, due_{0};           ///< 0 = not set
};

}  // namespace warren::broker
