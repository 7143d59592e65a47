#pragma once
// The node's connection to its cluster: the streams and calls to the other members, on which the
// operations of cluster/membership run. It owns the decisions of cluster/lifecycle, and
// gives them their ticks. Owner: the runtime; it also lives while the app is stopped.

#include "cluster/membership/duties.h"
#include "cluster/membership/operations.h"
#include "cluster/membership/votes.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/transport/calls/peer_caller.h"
#include "cluster/transport/peers/peer_net.h"
#include "cluster/transport/auth/refusal_log.h"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace warren::lifecycle {
class Host;
class Lifecycle;
class PeerStatus;
}  // namespace warren::lifecycle

namespace warren::server {

class Node;
class PeerDiscovery;
class QueueRecovery;
class ReportedConnectionCounts;
class RoleHooks;

/// Owner: the loop's thread.
class ClusterService final : public membership::OperationsEnv {
 public:
  explicit ClusterService(Node& node);
  ~ClusterService() override;

  /// Streams and calls under this identity. Call once, before the control server starts.
  void open(const transport::PeerIdentity& self, const std::vector<transport::Cookie>& cookies);
  void stop();

  transport::PeerNet& net() { return *net_; }
  const transport::PeerNet& net() const { return *net_; }
  transport::PeerCaller& caller() { return *caller_; }
  membership::Operations& operations() { return operations_; }
  lifecycle::PeerStatus& peer_status() const;
  /// This node's counts, as last sent to the other members.
  const ReportedConnectionCounts& connection_counts() const { return *connection_counts_; }
  PeerDiscovery& discovery() const { return *discovery_; }
  lifecycle::Lifecycle& lifecycle() const { return *lifecycle_; }
  lifecycle::Host& host() const { return *host_; }
  void cookies_changed(const std::vector<transport::Cookie>& cookies);
  void identity_changed(const transport::PeerIdentity& self);

  // ---- the app's life
  /// Starts the ticks.
  void app_started();
  void app_stopped();
  /// Also true for an app that was started without client ports.
  bool has_app_started() const { return ticking_; }

  // ---- the members
  void set_peers(const std::vector<metadata::MemberDef>& members);
  /// What this release knows, and what is on in the cluster.
  membership::FlagView flags() const;

  /// As the catalogue says, or the state file while the app is stopped.
  std::vector<metadata::MemberDef> members() const;
  std::vector<std::string> other_names() const;
  /// Asks these members at once (control calls); `done` comes within `limit` with an answer or error for each.
  /// The one way to ask many: who hangs costs the caller no more than that, who is known to be away hardly anything.
  void ask_members(const std::vector<std::string>& names, const std::string& method,
                   const boost::json::object& args, Millis limit, transport::PeerCaller::AllDone done);

  // ---- membership::OperationsEnv
  const std::string& self_name() const override;
  const membership::LocalState& state() const override;
  Result<void> put_state(membership::LocalState state) override;
  Result<void> wipe_data() override;
  std::string new_id() override;
  void ask(const std::string& node, std::string method, boost::json::object args, Millis deadline,
           Answer answer) override;
  void after(Millis delay, std::function<void()> then) override;
  void say(const std::string& text) override;
  void say_of_round(const std::string& text) override;
  void warn(const std::string& text) override;

 private:
  void start_quietly(std::function<void(Result<void>)> done) override;
  void stop_quietly(std::function<void()> done) override;
  std::vector<std::string> queues_with_messages() const override;

  void tell_replica();
  void end_copy(raft::NodeId refused_by, const std::string& why);
  void await_copies(Millis left, std::function<void(Result<void>)> done);
  void tell_role(bool leads);
  void arm();

  Node& node_;
  membership::Operations operations_;
  std::unique_ptr<lifecycle::Host> host_;
  std::unique_ptr<lifecycle::Lifecycle> lifecycle_;
  std::unique_ptr<transport::PeerNet> net_;
  std::unique_ptr<transport::PeerCaller> caller_;
  std::unique_ptr<PeerDiscovery> discovery_;
  std::unique_ptr<ReportedConnectionCounts> connection_counts_;
  std::unique_ptr<QueueRecovery> queue_recovery_;
  transport::RefusalLog rounds_told_;             ///< for say_of_round()
  boost::asio::steady_timer timer_;
  std::unique_ptr<RoleHooks> hooks_;
  bool ticking_{false};
};

}  // namespace warren::server
