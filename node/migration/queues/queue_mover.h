#pragma once
// The part that moves the messages of classic and quorum queues. Pure.

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/migration/queues/queue_poll.h"

namespace warren::migration {

class QueueMover final : public Part {
 public:
  explicit QueueMover(Context& context);

  void tick() override;
  void report(Report& report) const override;
  void retry() override;
  /// Null if the queue has not been observed.
  const QueueMove* find(const ObjectName& queue) const;

 private:
  void follow_vhosts();
  void observe(Side side, const ObjectName& name, Sample sample);
  void recount_next();
  void run_lanes();
  void drop_vanished();
  void store_totals();

  Context& context_;
  std::map<ObjectName, QueueMove> queues_;
  std::map<std::pair<std::string, Side>, QueuePoll> polls_;
  Millis followed_{0};              ///< identifies the estate whose virtual hosts are polled
  std::deque<ObjectName> waiting_;  ///< for a lane
  std::set<ObjectName> is_waiting_;
  std::vector<std::pair<QueueMove*, std::size_t>> running_;  ///< with the weights of their lanes
  ObjectName sweep_;

  /// One for each node that has run the migration, and this node's last. A deposed leader's loads
  /// can therefore never take the positions of its successor's.
  std::vector<std::uint64_t> sources_;
  std::deque<ObjectName> to_recount_;  ///< whose loads from earlier sources are not counted yet
  Counts earlier_;                     ///< of earlier nodes and of deleted queues
  json::object stored_;
  Millis store_at_{0};
  bool recounting_{false}, storing_{false}, source_is_stored_{false};
  Lifetime lifetime_;
};

}  // namespace warren::migration
