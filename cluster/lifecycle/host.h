#pragma once
// The process in which the decisions of this folder run. A real node and the simulator each
// implement it. Owner: the loop's thread, on which all callbacks run.

#include <boost/json.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/defaults/cluster.h"
#include "base/defaults/infinity.h"
#include "base/defaults/silence.h"
#include "base/log.h"
#include "base/scheduler.h"
#include "cluster/lifecycle/member.h"
#include "cluster/membership/node_brief.h"
#include "cluster/membership/operations.h"
#include "cluster/membership/votes.h"

namespace warren::lifecycle {

/// The settings of the same names in docs/reference/configuration.md.
struct Options {
  Millis suspect_max_ms{defaults::kSuspectMaxMs};
  Millis net_ticktime_ms{defaults::kNetTicktimeS * 1000};
  Millis connect_timeout_ms{defaults::kConnectTimeoutMs};
  Millis status_timeout_ms{defaults::kStatusTimeoutMs};
  Millis metadata_timeout_ms{defaults::kMetadataTimeoutMs};
  Millis stop_timeout_ms{defaults::kStopTimeoutMs};
  Millis force_boot_wait_ms{defaults::kForceBootWaitMs};
  /// 0 means never.
  Millis forget_ram_nodes_after_ms{defaults::finite_or_zero(defaults::kForgetRamNodesAfterMs)};
  Millis cleanup_interval_ms{0};  ///< 0 means that nobody looks for vanished members.
  bool cleanup_removes{false};    ///< the opposite of `only_log_warning`
  bool autoheal{defaults::kPartitionHandling == "autoheal"};
  bool returns_after_removal{false};  ///< see membership::Rejoin
  std::map<std::string, std::string> node_tags;
};

class Host {
 public:
  /// The results of a call, by the names of the members that have answered it.
  using Answers = std::map<std::string, boost::json::value>;

  virtual ~Host() = default;

  virtual membership::OperationsEnv& env() const = 0;
  virtual membership::Operations& operations() const = 0;
  virtual Scheduler& scheduler() const = 0;
  virtual Logger& log() const = 0;
  virtual const Options& options() const = 0;

  /// Changes the state at once, and writes the state file without waiting for the disc.
  virtual void put_state_soon(membership::LocalState state, Completion done) = 0;
  virtual bool is_writing_state() const = 0;
  virtual bool has_state_write_failed() const = 0;

  /// Null while the store is closed. It is set while the app starts and stops, too.
  virtual Member* member() const = 0;
  /// Whether the app has started with its client ports.
  virtual bool serves() const = 0;
  /// Whether the app was told to stop and has not ended yet.
  virtual bool app_stops() const = 0;
  virtual void start_app(Completion done) = 0;
  virtual void stop_app(std::function<void()> done) = 0;
  /// Begins an unfinished start again, with an incarnation above `known`.
  virtual void outrun(std::uint64_t known) = 0;
  /// Founds a cluster, or joins that of the discovered peers. A member waits in
  /// OlderClusterWatch::before_start instead.
  virtual void form(membership::Done done) = 0;
  /// Asks peer discovery for the names of all nodes. Errors: any failure, also of a part; and a
  /// backend that cannot list the nodes.
  virtual void list_members(membership::PeerSource::Found found) = 0;
  /// Adds an event to the cluster's timeline. The form is that of AuditLine::subject().
  virtual void record_event(std::string line) = 0;
  /// The result of membership::introduction with this node's settings. Requires: member().
  virtual std::vector<metadata::Command> introduction() const = 0;

  /// Sets the members with which this node keeps streams. The list may include this node.
  virtual void set_peers(const std::vector<metadata::MemberDef>& members) = 0;
  virtual bool is_connected(raft::NodeId peer) const = 0;
  /// If the peer's host has closed its connection in order and refuses new ones, returns the
  /// incarnation with which that process began. Otherwise returns 0.
  virtual std::uint64_t ended_process(raft::NodeId peer) const = 0;
  /// Calls these members at once. `done` runs within `limit`.
  virtual void ask_members(const std::vector<std::string>& names, const std::string& method,
                           const boost::json::object& args, Millis limit,
                           std::function<void(const Answers&)> done) = 0;
  /// Lifecycle::brief(), with the facts that only the process knows.
  virtual membership::NodeBrief own_brief() const = 0;

  Millis now() const { return scheduler().steady_ms(); }
  /// Null unless the node serves.
  Member* serving_member() const { return serves() ? member() : nullptr; }
  /// The members of the metadata group, or none while the store is closed.
  membership::Counted counted() const {
    return member() == nullptr ? membership::Counted() : member()->counted();
  }
};

}  // namespace warren::lifecycle
