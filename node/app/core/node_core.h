#pragma once
// The assembly of a node, which the server and the simulator of whole nodes both run. It owns the
// parts, gives them their settings, and drives their start, turns, ticks and stop. Pure.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "cluster/lifecycle/member.h"
#include "cluster/transport/peers/lane_codec.h"
#include "node/app/app_identity.h"
#include "node/app/balancing.h"
#include "node/app/core/node_env.h"
#include "node/app/core/node_shell.h"
#include "node/app/core/start_sequence.h"
#include "node/app/core/stop_sequence.h"
#include "node/app/maintenance.h"
#include "node/app/metadata_group.h"
#include "node/app/queue_placement.h"
#include "node/app/stack/broker_stack.h"

namespace warren::server {

/// With these, a simulator watches the copies of the queues, and reaches checkpoints and snapshots
/// with few messages. Both are empty in the server.
struct Instruments {
  queue_logs::CopyFactory make_copy;
  std::function<void(replica::ReplicaOptions&)> adjust_replicas;
};

/// Owner: the shell, on the loop's thread. A core runs once; a restart makes a new one.
class NodeCore {
 public:
  /// All references outlive the core.
  struct Links {
    NodeShell& shell;
    Scheduler& loop;
    Logger& log;
    const config::Settings& settings;
    const AppIdentity& identity;  ///< includes the transports to the other nodes
    storage::Store& store;
    storage::Committer& committer;
    broker::QueuePages* pages;  ///< null: transient messages stay in memory
    Instruments instruments{};
  };

  /// `options` come from broker_options(), with the login backends that the shell has added.
  /// `run_planner` runs the balancer's planner beside the loop.
  /// Requires: the identity has the settings of the protocols.
  NodeCore(const Links& links, config::MemoryLimits memory, broker::BrokerOptions options,
           balancing::RunInBackground run_planner);
  ~NodeCore();

  /// Calls `done` once, perhaps at once. After an error the core is down, and the shell closes the
  /// store. Errors: those of the store and the shell; unavailable if stop() came first.
  void start(lifecycle::Completion done);
  /// Calls `done` when the shell may close the store.
  void stop(std::function<void()> done);
  /// Call at the end of each turn for which Scheduler::want_turn() has asked.
  void turn();
  /// Call about every 50 ms after the start, or less often while the node has no peers.
  void tick_members();
  /// Damage that is found during the start fails the start, so that the other members can repair it
  /// at once. Any other failure goes to the shell.
  void on_store_failed(const Error& why);

  // ---- from other members
  void on_frame(raft::NodeId peer, transport::Lane lane, const std::shared_ptr<std::string>& frame);
  void on_peer_up(raft::NodeId peer);
  void on_peer_down(raft::NodeId peer);

  // ---- the parts
  const Links& links() const { return links_; }
  BrokerStack& stack() { return stack_; }
  broker::Broker& broker() const { return stack_.broker(); }
  queue_logs::QueueGroups& queue_groups() const { return stack_.groups(); }
  MetadataGroup& group() const { return *group_; }
  Maintenance& maintenance() const { return *maintenance_; }
  QueuePlacement& placement() const { return *placement_; }
  Balancing& balancing() const { return *balancing_; }
  lifecycle::Member& member() const { return *member_; }

  StopSequence& stop_sequence() { return stop_; }
  bool is_stopping() const { return stop_.has_begun(); }
  /// Whether the core has ceased to write and to take turns.
  bool is_down() const { return is_down_; }
  /// Expires with this core.
  std::weak_ptr<const void> life() const { return life_; }
  /// Wraps `work` so that it does nothing once the core is down or destroyed.
  std::function<void()> while_up(std::function<void()> work) const;

 private:
  friend class StopSequence;  // calls go_down()

  void assemble_stack(broker::BrokerOptions options);
  void configure_clients();
  void assemble_group(const config::MemorySizes& sizes);
  void assemble_operations(balancing::RunInBackground run_planner);
  void on_pipe_frame(raft::NodeId peer, const std::string* frame);
  void on_node_down(raft::NodeId peer, bool process_ended);
  void arm_lazy_flush();
  void arm_broker_timer();
  void arm_tick();
  void tick();
  void write_checkpoints();
  void go_down();

  const std::shared_ptr<const void> life_{std::make_shared<char>()};
  const Links links_;
  NodeEnv env_{*this, links_.loop};
  StartSequence start_{*this};
  StopSequence stop_{*this};
  Millis timer_at_{0};
  bool is_lazy_flush_armed_{false};
  bool is_down_{false};
  bool has_start_failed_{false};
  // These three are made after the metadata group, but its last answers must still reach them.
  std::unique_ptr<lifecycle::Member> member_;
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<QueuePlacement> placement_;
  BrokerStack stack_;
  std::unique_ptr<MetadataGroup> group_;
  std::unique_ptr<Balancing> balancing_;
};

}  // namespace warren::server
