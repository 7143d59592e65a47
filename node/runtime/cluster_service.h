#pragma once
// The node's connection to its cluster: the streams and calls to the other members, on which the
// operations of cluster/membership run. It owns the classes that watch and change the cluster, and
// gives them their ticks. Owner: the runtime; it also lives while the app is stopped.

#include "cluster/membership/duties.h"
#include "cluster/membership/leader_search.h"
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

namespace warren::server {

class AbsenceWatch;
class LastResort;
class LostMembers;
class MemberChanges;
class Node;
class PeerDiscovery;
class PeerStatus;
class RoleHooks;
class TwoNodeFailover;
class VoteHandOver;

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
  PeerStatus& peer_status() const { return *peer_status_; }
  PeerDiscovery& discovery() const { return *discovery_; }
  MemberChanges& member_changes() const { return *member_changes_; }
  LostMembers& lost_members() const { return *lost_members_; }
  VoteHandOver& vote_hand_over() const { return *vote_hand_over_; }
  TwoNodeFailover& two_node_failover() const { return *two_node_failover_; }
  void cookies_changed(const std::vector<transport::Cookie>& cookies);
  void identity_changed(const transport::PeerIdentity& self);

  // ---- the app's life
  /// What must be so before the app starts: data of a cluster that was left are wiped, a first start has
  /// founded or joined, a forgotten node stops here (CLU-11); and the streams are being dialled.
  void before_app(std::function<void(Result<void>)> done);
  /// Its store cannot be opened, for this reason: the damaged files are set aside, and the node is ready to start as a new
  /// member that has everything from the others. Errors: what keeps it from that, with what people can do.
  void rebuild(const Error& damage, std::function<void(Result<void>)> done);
  /// What the disc holds of the catalogue is read; the start waits for the others.
  void app_opened();
  /// The catalogue is there: it says who the members are.
  void app_started();
  void app_stopped();
  /// `done` when the group counts on this node (a disc node votes), or after a while: only then does the
  /// cluster survive what the operator was told it survives.
  void await_vote(std::function<void()> done);
  /// The catalogue's members or the cluster's name changed.
  void members_changed();

  // ---- what other nodes ask (admin_cluster.cpp)
  membership::NodeView view() const;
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
  void start_quietly(std::function<void(Result<void>)> done) override;
  void stop_quietly(std::function<void()> done) override;
  std::vector<std::string> queues_with_messages() const override;
  void say(const std::string& text) override;
  void say_of_round(const std::string& text) override;
  void warn(const std::string& text) override;

 private:
  void set_peers(const std::vector<metadata::MemberDef>& members);
  void tell_replica();
  void check_then_dial(std::function<void(Result<void>)> done, int attempts);
  void remember_members();
  void introduce();
  void end_copy(raft::NodeId refused_by, const std::string& why);
  void begin_new_run(bool was_put_back);
  void search_leader();
  bool still_starts(std::uint64_t start) const;
  void search_while_starting(std::uint64_t start);
  void ask_for_later_runs(std::uint64_t start);
  void await_copies(Millis left, std::function<void(Result<void>)> done);
  void tell_role(bool leads);
  void arm();

  Node& node_;
  membership::Operations operations_;
  membership::LeaderSearch search_{operations_};
  std::unique_ptr<LastResort> last_resort_;
  std::unique_ptr<transport::PeerNet> net_;
  std::unique_ptr<transport::PeerCaller> caller_;
  std::unique_ptr<PeerDiscovery> discovery_;
  std::unique_ptr<PeerStatus> peer_status_;
  std::unique_ptr<MemberChanges> member_changes_;
  std::unique_ptr<LostMembers> lost_members_;
  std::unique_ptr<TwoNodeFailover> two_node_failover_;
  std::unique_ptr<AbsenceWatch> absences_;        ///< null before open()
  std::unique_ptr<VoteHandOver> vote_hand_over_;  ///< the same
  transport::RefusalLog rounds_told_;             ///< for say_of_round()
  boost::asio::steady_timer timer_;
  std::unique_ptr<RoleHooks> hooks_;
  bool ticking_{false};
  std::uint64_t starts_{0};
  bool lingering_{false};  ///< streams stand to who is off the list and still counted
};

}  // namespace warren::server
