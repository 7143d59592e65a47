#pragma once
// The catalogue's replica group on this node: the replica, the machine over the broker's catalogue, and the
// proposer, driven by the loop. Alone in its cluster a node runs a group of one in the same way.

#include "base/defaults/cluster.h"
#include "base/scheduler.h"
#include "cluster/membership/member_table.h"
#include "cluster/metadata/fence.h"
#include "cluster/metadata/leases/freshness_gate.h"
#include "cluster/metadata/proposer.h"
#include "cluster/replica/replica_node.h"
#include "cluster/replica/rollback_guard.h"
#include "node/config/memory_sizes.h"
#include "node/config/settings.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace warren::references {
class BodyLinks;
}

namespace warren::server {

class DataRepair;

using replica::kMetadataGroup;

struct GroupOptions {
  raft::NodeId self{1};
  std::uint64_t cluster{1};
  std::uint64_t incarnation{1};  ///< grows with each start of the app
  std::uint64_t seed{1};
  bool alone{true};  ///< the node knows of no other member
  bool ram{false};               ///< listens only: never votes, never leads
  bool takes_over{false};        ///< as AppIdentity::taking_over
  std::function<std::vector<raft::NodeId>()> disc_nodes;  ///< as in AppIdentity
  std::function<Millis()> processor_ms;                   ///< as in replica::HealthOptions
  membership::Standings::Source reported;  ///< as in membership::MemberTable::Links
  Millis replace_after_ms{0};              ///< the same
  membership::FailedCopies failed_copies;  ///< the same
  std::function<std::string(raft::NodeId)> name_of;  ///< members' names, for texts; "" = unknown
  Millis timeout_ms{defaults::kMetadataTimeoutMs};
  config::ClusterSettings cluster_settings;
  config::StorageSettings storage_settings;
  std::optional<config::MemorySizes> sizes;  ///< nothing: those of a node with much memory
  std::function<void(replica::ReplicaOptions&)> adjust_replicas;  ///< as in Instruments
};

/// Call when the node's memory limit has changed.
void resize_groups(replica::ReplicaNode& groups, const config::MemorySizes& sizes);

/// Owner: the loop's thread. Order: construct, open(), then found() or join() unless has_group(), boot().
class MetadataGroup final : private metadata::ProposerLink, private metadata::FenceLink {
 public:
  struct Links {
    Scheduler& loop;
    storage::Store& store;
    storage::Committer& committer;
    metadata::CatalogueOwner& owner;
    replica::Transport* consensus{nullptr};  ///< null = alone
    replica::Transport* metadata{nullptr};
    Logger& log;
    std::function<void(const Error&)> on_failure;
    replica::MachineFactory queues;  ///< machines of the other groups that are found on disc
    replica::Transport* pipes{nullptr};  ///< null = no references to bodies are sent
    /// Gets the frames of the pipes, and null in the place of a lost one.
    std::function<void(raft::NodeId, const std::string*)> on_pipe_frame{};
  };

  MetadataGroup(GroupOptions options, Links links);
  ~MetadataGroup() override;

  /// Reads what the store holds of the group; the catalogue then stands at its checkpoint.
  Result<void> open();
  bool has_group() const { return replica_->core(kMetadataGroup) != nullptr; }
  /// First start of a cluster's first node: a group of one.
  Result<void> found();
  /// First start of a node that was let into a cluster: its members send everything.
  Result<void> join();
  /// Proposes that this node was restarted. When that is carried out, so is everything that was committed
  /// before. Waits without limit; meanwhile `progress` is called about every ten seconds.
  void boot(std::function<void(Result<void>)> done, std::function<void(const std::string&)> progress);

  /// `done` when every member that serves clients has carried it out.
  void propose(const std::vector<metadata::Command>& commands, metadata::ProposeDone done,
               const Requester& requester = {});
  /// This node's listeners open soon: changes wait for it from now on, until stop().
  void serve();
  /// How long the group has had no majority, as this member sees it; 0 while it has one. After `command_timeout_ms` changes
  /// fail at once, with the names of those who do not answer.
  Millis without_majority_ms() const;
  /// For `suspect_max_ms` this member has had no majority, and those that it does not hear could be one: clients are
  /// better served there.
  bool outvoted() const;
  /// True when another member may know of changes that this one has not carried out.
  bool may_be_behind() const;
  /// `done` when this node is not behind any more (true), or when that cannot be had.
  void catch_up(std::function<void(bool)> done);
  metadata::FreshnessGate& gate() { return gate_; }
  /// The end of a loop turn: what was proposed and received in it. `all`: of every group at once, since no other turn comes.
  void turn(bool all = false);
  /// No more answers; callers that wait are told so.
  void stop();

  // ---- from the network
  /// The frames of Raft and of the pipes pass through these links in both directions.
  references::BodyLinks& body_links() const { return *body_links_; }
  void on_frame_consensus(raft::NodeId peer, std::shared_ptr<const std::string> bytes);
  void on_frame_metadata(raft::NodeId peer, std::string_view bytes);
  void on_peer_up(raft::NodeId peer);
  void on_peer_down(raft::NodeId peer);

  // ---- membership of the group
  raft::NodeId self() const { return options_.self; }
  raft::NodeId leader() const;
  /// This node leads and may act as leader.
  bool leads() const;
  raft::Config config() const;
  /// Errors: conflict (not the leader, a change is under way), as raft::Core::change_config.
  Result<void> change_config(const raft::Config& target);
  const membership::MemberTable& table() const { return *table_; }
  const membership::Standings& standings() const { return table_->standings(); }
  /// Whether the member is worth asking: right after a start no peer is suspected yet.
  bool answers(raft::NodeId node) const { return standings().can(node, membership::Ability::answer); }
  /// The highest of that member that this node has heard, or finds in the log; 0 = none.
  std::uint64_t incarnation_of(raft::NodeId member) const;
  DataRepair& repair() const { return *repair_; }
  replica::RollbackGuard& guard() const { return *guard_; }
  replica::ReplicaNode& replica() { return *replica_; }
  const replica::ReplicaNode& replica() const { return *replica_; }

 private:
  class NoTransport final : public replica::Transport {
   public:
    void send(raft::NodeId, std::string) override {}
    std::size_t unsent_bytes(raft::NodeId) const override { return 0; }
  };

  const raft::Core* core() const { return replica_->core(kMetadataGroup); }
  std::unique_ptr<metadata::Machine> make_machine();
  bool alone() const;
  metadata::ProposeDone after_sweep(const std::vector<metadata::Command>& commands, metadata::ProposeDone done);
  void answer_swept();
  void arm();
  void tick();
  void watch_majority(Millis now);
  std::unique_ptr<metadata::Leases> make_leases();
  std::unique_ptr<references::BodyLinks> make_body_links();
  bool majority_is_lost() const {
    return without_majority_ms() >= options_.cluster_settings.command_timeout_ms;
  }

  // ---- metadata::ProposerLink, FenceLink
  void append(raft::Term term, std::string batch, std::function<void(const Error&)> failed) override;
  void send(raft::NodeId to, std::string frame) override;
  bool suspected(raft::NodeId peer) const override { return replica_->peers().suspected(peer); }
  void want_flush() override { links_.loop.want_turn(); }
  metadata::QueueUid next_uid() const override { return links_.owner.catalogue().next_uid(); }
  std::optional<std::uint64_t> applied_sequence(std::uint64_t origin,
                                                std::uint64_t incarnation) const override;
  std::string missing() const override;
  Millis steady_ms() const override { return links_.loop.steady_ms(); }
  Millis wall_ms() const override { return links_.loop.wall_ms(); }

  GroupOptions options_;
  Links links_;
  NoTransport nowhere_;
  std::unique_ptr<references::BodyLinks> body_links_;
  metadata::Proposer proposer_;
  metadata::Fence fence_;
  std::unique_ptr<metadata::Leases> leases_;
  metadata::FreshnessGate gate_;
  std::unique_ptr<membership::MemberTable> table_;
  std::unique_ptr<replica::ReplicaNode> replica_;
  std::unique_ptr<DataRepair> repair_;
  std::unique_ptr<replica::RollbackGuard> guard_;
  metadata::Machine* machine_{nullptr};
  std::function<void(const std::string&)> progress_;
  std::vector<std::pair<metadata::Command, std::function<void()>>> sweeping_;  ///< deletions and their answers
  Millis progress_at_{0};
  Millis no_majority_since_{0};  ///< 0 = there is one
  bool given_up_{false};         ///< who waited for it was told
  bool ticking_{false};
  bool stopped_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
