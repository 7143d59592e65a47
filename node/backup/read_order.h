#pragma once
// Decides which queue a backup reads next, so that no message escapes it by moving from a queue
// that is not yet read into one that is. Pure.
//
// A queue is pending while it may hold a message that is not saved. All queues begin as pending. A
// visit reads a queue from where the last visit ended to its present end. If the visit finds that
// messages have left unread, the queue's targets become pending again.
//
// A worker or an operator can carry a message to any queue, and no definition shows that way. If
// messages have left some queue unread, all queues are therefore read again, in a further round.

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "node/backup/saved_queue.h"

namespace warren::backup {

class ReadOrder {
 public:
  /// A cycle in which messages keep leaving every queue unread ends after so many in a round.
  static constexpr unsigned kMostVisits = 32;
  /// A busy cluster always has such messages. Each round follows at least one further step.
  static constexpr unsigned kFurtherRounds = 5;
  using TargetsOf = std::function<std::set<QueueName>(const QueueName&)>;

  /// Adds the queues that are new as pending, and takes the routes from `targets_of` from now on.
  /// A target that the routes did not have before becomes pending if its source lost messages.
  void update(const std::vector<QueueName>& queues, TargetsOf targets_of);
  /// The queues to visit next, in any order or at once: either one queue that `is_large`, or up to
  /// `most` others. The result is empty when no queue is pending.
  std::vector<QueueName> next(std::size_t most,
                              const std::function<bool(const QueueName&)>& is_large);
  void visited(const QueueName& queue, bool messages_left_unread);
  unsigned visits(const QueueName& queue) const { return queues_.at(queue).visits; }
  /// The queues that were still pending after kMostVisits.
  const std::set<QueueName>& unsettled() const { return unsettled_; }

 private:
  struct State {
    std::size_t rank{0};
    unsigned visits{0};
    unsigned visits_in_round{0};
    bool lost_messages{false};
  };
  void rank_sources_first(const std::vector<QueueName>& fresh);
  void begin_round();
  void make_pending(const QueueName& queue);

  TargetsOf targets_of_;
  std::map<QueueName, State> queues_;
  std::vector<QueueName> ranked_;
  std::set<std::size_t> pending_;  ///< ranks
  std::size_t cursor_{0};
  unsigned rounds_left_{0};
  bool has_round_lost_messages_{false};
  std::set<QueueName> unsettled_;
};

}  // namespace warren::backup
