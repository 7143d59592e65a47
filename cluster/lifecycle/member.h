#pragma once
// A node whose store is open, as the decisions of this folder see it: its replica groups, its
// catalogue and its queues. Owner: the host, until the app stops.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/membership/duties.h"
#include "cluster/membership/member_table.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/replica/replica_node.h"
#include "cluster/replica/rollback_guard.h"

namespace warren::lifecycle {

using replica::kMetadataGroup;
using Completion = std::function<void(Result<void>)>;

class Member {
 public:
  virtual ~Member() = default;

  virtual raft::NodeId self() const = 0;
  virtual const metadata::Catalogue& catalogue() const = 0;
  virtual replica::ReplicaNode& replica() const = 0;
  virtual replica::RollbackGuard& guard() const = 0;
  virtual const membership::MemberTable& table() const = 0;

  /// Proposes a change of the catalogue.
  virtual void apply(const metadata::Command& command, Completion done) = 0;
  /// Proposes several changes in order. `done` gets the first error.
  virtual void apply_all(std::vector<metadata::Command> commands, Completion done) = 0;
  /// Changes the members of the metadata group. Errors: as raft::Core::change_config.
  virtual Result<void> change_config(const raft::Config& target) = 0;
  /// How long the metadata group has had no majority; 0 while it has one.
  virtual Millis without_majority_ms() const = 0;

  /// Announces that this node will stop soon.
  virtual void rest() = 0;
  virtual bool has_disc_alarm() const = 0;

  /// Has the queues check again which of their members should vote.
  virtual void members_changed() = 0;
  /// Begins to transfer this node's leaderships to the nodes that `may_lead` accepts, or to any
  /// node if it is empty. Returns whether there was one to transfer.
  virtual bool hand_leaders_over(const std::function<bool(raft::NodeId)>& may_lead) = 0;
  /// The number of queues in which the other nodes still need this resting node's vote.
  virtual std::size_t queue_votes_to_give() const = 0;
  /// The number of queues for which this stopping node waits until another node has a copy.
  virtual std::size_t copies_to_fill() const = 0;
  /// Whether queues are logging transient messages, for which the votes of their new copies wait.
  virtual bool is_logging_backlogs() const = 0;
  /// The queue's leader as far as this node knows, also if it has no copy.
  virtual raft::NodeId leader_of(metadata::QueueUid queue) const = 0;
  virtual std::size_t dead_letters_under_way() const = 0;
  /// The time that `count` syncs take at present.
  virtual Millis syncs_ms(int count) const = 0;
  /// Whether the leader of a queue may have taken this copy's vote without its knowledge.
  virtual bool may_have_lost_its_vote(const metadata::QueueDef& queue, bool has_rested) const = 0;

  /// The peer's highest incarnation that this node has heard or has seen in the metadata log.
  virtual std::uint64_t incarnation_of(raft::NodeId peer) const = 0;
  /// Whether the peer's broker has started and answers.
  virtual bool broker_answers(raft::NodeId peer) const = 0;
  /// Ends the peer's consumers on this node, and requeues the messages that they held. A call
  /// without `process_ended` revokes an earlier end, because the peer has started again.
  virtual void on_node_down(raft::NodeId peer, bool process_ended) = 0;

  /// This node's copy of the metadata group, or null before that is opened.
  const raft::Core* metadata_core() const { return replica().core(kMetadataGroup); }
  bool leads() const { return metadata_core() != nullptr && metadata_core()->effective(); }
  bool knows_leader() const {
    return metadata_core() != nullptr && metadata_core()->leader() != raft::kNoNode;
  }
  membership::Counted counted() const {
    if (metadata_core() == nullptr) return {};
    return {metadata_core()->config(), metadata_core()->config_pending()};
  }
  const membership::Standings& standings() const { return table().standings(); }
  bool suspected(raft::NodeId peer) const {
    return !standings().can(peer, membership::Ability::run);
  }
  bool answers(raft::NodeId node) const {
    return standings().can(node, membership::Ability::answer);
  }
  /// Whether this node is in maintenance mode or about to stop.
  bool is_resting() const { return !standings().can(self(), membership::Ability::stay); }
};

}  // namespace warren::lifecycle
