#pragma once
// The one place in which a caller waits for the work that a queue still owes.

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// A wait begins with the commits that the queue has decided, and then has two phases. The queue
/// first carries out its waiting settlements, and removes the messages that have expired or exceed
/// its length limit. It then sends the dead letters that it has at that moment. Later deaths of
/// newer messages do not prolong the wait.
/// Work that has been refused or has stopped moving is not awaited, because a target that never
/// returns must not block its caller. With the feature flag `lasting_transfers`, such work stays
/// with the queue or its remainder.
/// Owner: the broker's thread.
class QueueDebts {
 public:
  explicit QueueDebts(Broker& broker);
  ~QueueDebts();

  enum class Cause : std::uint8_t {
    requested,
    unused,   ///< also waits for the dead letters that a hold of their target keeps back
    routing,  ///< waits only for the dead letters of the messages that have died already
  };

  /// Whether this node serves the queue, and wait() would have to wait.
  bool owes_letters(metadata::QueueUid uid, Cause cause = Cause::requested) const;
  /// The argument is false if this node has stopped serving the queue.
  using Done = std::function<void(bool is_served)>;
  /// Calls `done` once, and at once unless the queue owes letters.
  void wait(metadata::QueueUid uid, Done done, Cause cause = Cause::requested);
  /// Whether the queue is about to end. A wait for a hold does not count, since it can take hours.
  bool is_awaited(metadata::QueueUid uid) const { return awaited_.contains(uid); }
  bool empty() const { return waits_.empty(); }
  /// The most messages that the awaited queues may still turn into dead letters.
  std::uint64_t awaited_messages() const { return awaited_messages_; }
  /// The dead letters that a wait has given up before their first attempt had ended.
  std::uint64_t stuck_letters(metadata::QueueUid uid) const;

  /// Whether the deletion of the queue may have to leave a remainder.
  bool may_remain(const metadata::QueueDef& def) const;
  /// Whether a deletion that is proposed now must leave a remainder.
  bool must_remain(const metadata::QueueDef& def, bool is_sealed) const;
  /// The command that deletes the queue. A remainder keeps the settings that make its dead letters.
  metadata::DeleteQueue deletion_of(const metadata::QueueDef& def, bool leaves_remainder) const;
  /// The commands that delete the queues, of which those that `remains` picks leave remainders.
  std::vector<metadata::Command> deletions_of(
      std::vector<metadata::QueueUid> uids,
      const std::function<bool(const metadata::QueueDef&)>& remains) const;
  /// The same for a caller that cannot ask the queues. Each queue that may owe messages leaves a
  /// remainder, which decides by itself whether it does.
  std::vector<metadata::Command> unsealed_deletions_of(
      const std::vector<metadata::QueueUid>& uids) const;
  /// Logs the beginning of a remainder.
  void on_remainder(const metadata::QueueDef& def);
  /// Logs how many dead letters end with a deleted queue. Requires: Queues::drop() follows.
  void on_deleted(const metadata::QueueDef& def);

  /// Ends the waits that are over. Order: after the queues' pumps in each turn, and at due().
  void review() {
    if (!waits_.empty()) review_some();
  }
  /// A steady time; 0 = nothing waits.
  Millis due() const { return waits_.empty() ? 0 : due_; }

 private:
  class Wait;

  bool has_debts(metadata::QueueUid uid) const;
  void review_some();
  void count_awaited(Wait& wait, std::uint64_t messages);

  Broker& broker_;
  std::list<std::unique_ptr<Wait>> waits_;
  std::multiset<metadata::QueueUid> awaited_;
  std::uint64_t awaited_messages_{0};
  /// Letters that were awaited in vain. A repeated request waits again only if the first of them
  /// has left, or if there are newer ones.
  struct Stuck {
    std::uint64_t first, end;
  };
  std::map<metadata::QueueUid, Stuck> stuck_;
  Millis due_{0};
};

}  // namespace warren::broker
