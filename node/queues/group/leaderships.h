#pragma once
// The queues with several copies that this node leads: before it serves one, it hears from every member it can reach
// what that member's clients hold of the former leader's deliveries. Pure. Owner: the broker's thread.

#include "base/lazy_container.h"
#include "base/turn/work_line.h"
#include "node/queues/pipe/host.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/served_queue.h"

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace warren::broker {

class LeadershipHost {
 public:
  virtual ~LeadershipHost() = default;
  virtual Millis steady_ms() const = 0;
  /// Members with whom a session stands, and that are not suspected of being dead.
  virtual std::vector<pipe::MemberId> heard() const = 0;
  /// The members, except for those whose processes are known to have ended.
  virtual std::vector<pipe::MemberId> possibly_alive() const { return heard(); }
  virtual void tell_leads(metadata::QueueUid uid, std::uint64_t term) = 0;
  virtual void tell_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) = 0;
  /// The queue on the ledger of this member's copy, before ServedQueue::take_over; null when this node leads no longer.
  /// Takes out those of `holdings` that may be of other messages than the queue's.
  virtual std::shared_ptr<ServedQueue> make_queue(metadata::QueueUid uid, std::uint64_t term,
                                                  std::vector<Holding>& holdings) = 0;
  /// ServedQueue::take_over is done.
  virtual void served(ServedQueue& queue, std::uint64_t term) = 0;
};

/// Applies a report that says nothing about publishes, and gets no answer.
void apply_report(ServedQueue& queue, pipe::MemberId member, Attachment report);

/// Invariants: a member in `awaited` has not attached; a queue is taken over when nobody is awaited any more, or after
/// `holders_wait_ms`: the queue keeps the messages of a member that is not heard by then for the grace.
/// A member that is still attaching to
/// other queues gets more time. The queue is served when the take-over is done, step by step.
class Leaderships {
 public:
  Leaderships(LeadershipHost& host, WorkLine& work, std::uint64_t self, const QueueOptions& options)
      : host_(host), work_(work), self_(self), options_(options) {}

  /// This member leads the queue's group since `term`. It attaches by itself as the others do.
  void won(metadata::QueueUid uid, std::uint64_t term);
  /// It does so no longer, or the queue is gone.
  void lost(metadata::QueueUid uid) { led_.erase(uid); }
  void deleted(metadata::QueueUid uid) { disputed_.erase(uid); }
  /// Takes out the holdings that may be of other messages than the queue's. A copy that went on alone may hold other messages
  /// at the positions `now` than the lost copy has delivered, and the lost copy may have used many positions behind them.
  /// `now.first` is QueueStores::LedLog::disputed.
  void void_disputed(metadata::QueueUid uid, Range now, std::vector<Holding>& holdings);
  void on_attach(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term, Attachment attachment);
  void on_session_lost(pipe::MemberId member);
  /// Every 50 ms or so.
  void tick();

  /// As pipe::LocalQueues::led.
  std::vector<std::pair<metadata::QueueUid, std::uint64_t>> led(metadata::QueueUid behind, std::size_t most) const;
  /// 0 = not led here.
  std::uint64_t term(metadata::QueueUid uid) const;
  std::uint64_t count_won() const { return count_won_; }

 private:
  struct Led {
    std::uint64_t term{0};
    Millis until{0};
    LazyContainer<std::set<pipe::MemberId>> awaited;
    LazyContainer<std::map<pipe::MemberId, Attachment>> attached;
    LazyContainer<std::map<pipe::MemberId, std::size_t>> late;  ///< of those, the ones that missed the take-over, and their applied holdings
    std::shared_ptr<ServedQueue> queue;  ///< once nobody is awaited
    bool served{false};
  };
  void go_on_later(metadata::QueueUid uid);
  void take_next_step();
  void serve_if_ready(metadata::QueueUid uid);
  void serve(metadata::QueueUid uid, Led& led);
  void admit_attached(metadata::QueueUid uid, Led& led);

  LeadershipHost& host_;
  WorkLine& work_;
  const std::uint64_t self_;
  const QueueOptions& options_;
  std::map<metadata::QueueUid, Led> led_;
  std::map<metadata::QueueUid, Range> disputed_;
  std::map<pipe::MemberId, Millis> attached_at_;  ///< when each member last attached to any queue
  std::set<metadata::QueueUid> unserved_;  ///< of led_, and perhaps a few that are served by now
  std::set<metadata::QueueUid> taken_over_;  ///< the same, while a take-over or a late attachment needs further steps
  std::uint64_t count_won_{0};
  bool is_in_line_{false};
};

}  // namespace warren::broker
