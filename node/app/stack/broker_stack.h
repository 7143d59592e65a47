#pragma once
// The broker with the logs of its queues: the part of a node that does not depend on how the
// metadata is agreed. Pure. Owner: NodeCore, or a simulator that scripts the catalogue.

#include <functional>
#include <memory>

#include "base/defaults/node.h"
#include "node/broker/broker.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/logs/stored_queues.h"

namespace warren::server {

/// Order: assemble(), complete the catalogue, bring_up(). The constructor cannot assemble, because
/// a new broker asks its env for stores().
class BrokerStack {
 public:
  struct Links {
    broker::BrokerEnv& env;
    storage::Store& store;
    storage::Committer& committer;
    queue_logs::Turns turns;
    std::function<void(const Error&)> on_failure;
    broker::QueuePages* pages{nullptr};  ///< null: transient messages stay in memory
  };

  void assemble(const Links& links, std::unique_ptr<queue_logs::QueueGroups> groups,
                broker::BrokerOptions options, Millis outage_wait_ms = defaults::kOutageWaitMs);
  /// Destroys the parts without writing anything. Requires: the replica node has been destroyed.
  void dismantle();
  /// Recovers each durable queue from its checkpoint and the later records. Requires: `replica` has
  /// loaded its Raft groups. Errors: those of the store.
  Result<void> bring_up(replica::ReplicaNode& replica,
                        const queue_logs::ConfirmOptions& confirms = {});

  /// Ends a turn of the event loop. `replicate` gives the replica node its turn.
  template <class Replicate>
  void turn(const Replicate& replicate) {
    broker_->end_turn();
    groups_->before_turn();
    replicate();
    groups_->after_turn();
    journal_->flush();
  }
  /// Call twice a second.
  void tick();
  /// Call about every 50 ms while the cluster has other members.
  void tick_members();
  /// Whether records wait to share a write with others. flush_lazy() ends their wait.
  bool has_lazy_records() const { return journal_->lazy_waiting() || groups_->lazy_waiting(); }
  void flush_lazy();

  broker::Broker& broker() const { return *broker_; }
  queue_logs::QueueGroups& groups() const { return *groups_; }
  queue_logs::Journal& journal() const { return *journal_; }
  broker::QueueStores& stores() const { return *stores_; }

 private:
  storage::Store* store_{nullptr};
  std::unique_ptr<queue_logs::Journal> journal_;
  // The broker's queues share their ledgers with the groups, and a ledger uses the groups' options
  // and memory budget to the end.
  std::unique_ptr<queue_logs::QueueGroups> groups_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<queue_logs::StoredQueues> stores_;
};

}  // namespace warren::server
