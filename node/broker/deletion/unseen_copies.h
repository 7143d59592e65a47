#pragma once
// Keeps a queue from being deleted while copies that are cut off may still confirm its messages.
// Owner: the broker's thread.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/audit.h"
#include "base/clock.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// The queues and virtual hosts whose deletion was about to be proposed when this node was last
/// asked. They take no messages while the node may have missed that deletion. An earlier notice
/// says that a deletion is about to count a queue, which then takes no moved messages.
class DeletionNotices {
 public:
  explicit DeletionNotices(Broker& broker) : broker_(broker) {}

  /// Tells all nodes with copies of the queue that a deletion counts it. A later question through
  /// the same pipe arrives after that notice.
  void announce_count(const metadata::QueueDef& queue);
  /// Returns false if the command is no notice.
  bool note(const metadata::Command& deletion);
  void forget(metadata::QueueUid uid) {
    queues_.erase(uid);
    counted_.erase(uid);
  }
  bool is_counted(metadata::QueueUid uid) const { return counted_.contains(uid); }
  /// Whether the notice of a count will last long enough for a proposal.
  bool is_count_recent(metadata::QueueUid uid) const;
  bool may_have_missed(const metadata::QueueDef& queue) const {
    return (queues_.contains(queue.uid) || vhosts_.contains(queue.vhost)) && is_cut_off();
  }
  /// Forgets the deletions that have failed. Call periodically.
  void tick();

 private:
  bool is_cut_off() const;

  Broker& broker_;
  /// The steady times of the notices.
  std::map<metadata::QueueUid, Millis> queues_, counted_;
  std::map<std::string, Millis> vhosts_;
};

/// BrokerEnv::propose, once enough copies of the queues that the commands delete have answered.
/// Errors: unavailable, naming a queue and its silent nodes.
void propose_unless_copies_are_unseen(Broker& broker, std::vector<metadata::Command> commands,
                                      std::function<void(std::vector<Result<void>>)> done,
                                      const Requester& requester);

/// Whether the deletion of the queue would be refused now, because copies of it are silent.
bool has_unseen_copies(Broker& broker, const metadata::QueueDef& queue);

/// Proposes deletions in the actor's name, without that check.
/// Protected queues and virtual hosts are still refused.
void force_deletions(Broker& broker, const Actor& actor, std::vector<metadata::Command> commands,
                     std::function<void(Result<void>)> done);

}  // namespace warren::broker
