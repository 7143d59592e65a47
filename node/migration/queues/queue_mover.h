#pragma once
// The part that moves the messages of classic and quorum queues. Pure.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/migration/queues/queue_digest.h"
#include "node/migration/queues/queue_poll.h"
#include "node/migration/queues/stored_totals.h"

namespace warren::migration {

class QueueMover final : public Part {
 public:
  explicit QueueMover(Context& context) : context_(context) {}

  void tick() override;
  void report(Report& report) const override;
  void retry() override;
  /// Null if the queue has not been observed.
  const QueueMove* find(const ObjectName& queue) const;

 private:
  void follow_vhosts();
  void observe(Side side, const ObjectName& name, Sample sample);
  void recount_all();
  void recount_next();
  void hurry(const ObjectName& name, Side side);
  void open_lanes();
  void run_lanes();
  void drop_vanished();
  void wake(const ObjectName& name, QueueMove& queue);
  void store_totals();
  /// The time at which the oldest of the last complete rounds began.
  Millis polled_since() const;

  Context& context_;
  LaneBudgets budgets_;
  std::map<std::string, std::shared_ptr<LaneLinks>> links_;  ///< by virtual host
  std::map<ObjectName, QueueMove> queues_;
  std::map<std::pair<std::string, Side>, QueuePoll> polls_;
  Millis followed_{0};              ///< identifies the estate whose virtual hosts are polled
  std::deque<ObjectName> waiting_;  ///< for a lane
  std::set<ObjectName> is_waiting_;
  std::vector<QueueMove*> running_;     ///< the queues with a lane
  std::size_t steered_{0}, ticked_{0};  ///< positions in `running_`
  QueueMove::Shortage shortage_;
  ObjectName sweep_;
  QueueDigest digest_{queues_};

  StoredTotals stored_{context_.env};
  std::deque<ObjectName> to_recount_;  ///< whose loads by other leaders are not counted yet
  Counts deleted_;                     ///< of the queues that have vanished under this leader
  /// The queues with a lane or with messages in doubt. Only their totals can change.
  std::map<ObjectName, QueueMove*> awake_;
  Counts resting_;  ///< the returned messages and the duplicates of all other queues
  Millis store_at_{0};
  bool recounting_{false}, was_stopping_{false};
  bool is_final_stored_{false};  ///< the totals were stored while stopping, after the last lane
  Lifetime lifetime_;
};

}  // namespace warren::migration
