#pragma once
// The node's part in its cluster: streams and calls to the other members, the operations of
// cluster/membership with this node's hands, and the list of members put into the group's membership
// while this node leads. Owner: the runtime; lives also while the app is stopped.

#include "cluster/membership/briefs.h"
#include "cluster/membership/duties.h"
#include "cluster/membership/leader_search.h"
#include "cluster/membership/operations.h"
#include "cluster/membership/synced_marks.h"
#include "cluster/membership/votes.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/transport/calls/peer_caller.h"
#include "cluster/transport/peers/peer_net.h"
#include "cluster/transport/auth/refusal_log.h"
#include "cluster/transport/sockets/resolver.h"

#include "node/runtime/connection_counts.h"
#include "node/runtime/role_hooks.h"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace warren::server {

class LastResort;
class Node;

/// Owner: the loop's thread.
class ClusterService final : public membership::OperationsEnv {
 public:
  explicit ClusterService(Node& node);
  ~ClusterService() override;

  /// Streams and calls under this identity. Call once, before the control server starts.
  void open(const transport::PeerIdentity& self, const std::vector<transport::Cookie>& cookies);
  void stop();

  transport::PeerNet& net() { return *net_; }
  transport::PeerCaller& caller() { return *caller_; }
  membership::Operations& operations() { return operations_; }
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
  /// See connection_counts.h.
  const boost::json::object& connection_counts() const { return told_.use.use(); }

  // ---- what other nodes ask (admin_cluster.cpp)
  membership::NodeView view() const;
  /// What this release knows, and what is on in the cluster.
  membership::FlagView flags() const;
  void admit(const membership::JoinRequest& request, std::function<void(Result<membership::Admission>)> done);
  /// Takes a member off the list; `done` when the group has followed, so that it may go.
  void dismiss(const std::string& node_id, std::function<void(Result<void>)> done);

  /// The nodes that peer discovery finds now, whether or not this node needed it.
  void discover(const membership::PeerSource::Found& found);

  /// Enough disc nodes are connected for a change to be agreed on. Errors: unavailable, with the way out.
  Result<void> majority_runs() const;
  /// May this member go for good, or its copy of one queue? Not while those who stay have no connected majority and
  /// with it they have. Errors: unavailable, with what to do first.
  Result<void> may_go(std::uint64_t member) const;
  Result<void> may_lose_copy(const metadata::QueueDef& queue, std::uint64_t member) const;

  /// The other one of two disc nodes is lost: this one goes on with everything, at once (cluster/membership/survivor.h).
  /// `done` with a text for the operator. Errors: conflict, with what to do instead.
  void go_on_alone(std::function<void(Result<std::string>)> done);
  /// Notes on disc that the others may go on without this node's vote. Errors: io.
  void about_to_rest(std::function<void(const Result<void>&)> done);

  /// This node stops: its votes go to those who stay. `done` comes when they have them, at once when nobody stays, and
  /// after a few seconds in any case.
  void hand_over(std::function<void()> done);

  /// Says at once what is new of this node. `done` when the others have answered what they are, within `limit`.
  void tell_members(Millis limit, std::function<void()> done);
  /// What a member said of itself for cluster_status.
  void remember_brief(const std::string& name, boost::json::value brief);
  /// As it said last: it takes no new leaders.
  bool in_maintenance(std::uint64_t member) const;
  /// The same of a flag in its brief: "disc_stalls", "stops", "is_cut".
  bool says(std::uint64_t member, std::string_view flag) const;
  /// The last such answer, of a member that stands in connection and gives signs of life: late is not dead.
  /// Null otherwise, or when it is old.
  const boost::json::value* recent_brief(const std::string& name) const;

  /// As the catalogue says, or the state file while the app is stopped.
  std::vector<metadata::MemberDef> members() const;
  std::vector<std::string> other_names() const;
  /// Asks these members at once (control calls); `done` comes within `limit` with an answer or error for each.
  /// The one way to ask many: who hangs costs the caller no more than that, who is known to be away hardly anything.
  void ask_members(const std::vector<std::string>& names, const std::string& method,
                   const boost::json::object& args, Millis limit, transport::PeerCaller::AllDone done);

  // ---- members that lost what they had acknowledged (cluster_lost.cpp)
  /// Their numbers in hex, as the groups that this node leads found out, or their own words.
  boost::json::array lost_here() const;
  /// Any node found that out of this member.
  bool lost_entries(std::uint64_t member) const;
  /// Begins to replace this node by a new one with everything from the others. Errors: what keeps it from that now.
  Result<void> come_back_as_new();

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
  membership::PeerSource dns_peers();
  void tell_pod_event(std::string message, bool warning);
  bool news_of_round(const std::string& text);
  void set_peers(const std::vector<metadata::MemberDef>& members);
  void tell_replica();
  void check_then_dial(std::function<void(Result<void>)> done);
  void remember_members();
  membership::Counted counted() const;
  void introduce();
  void leave_behind();
  void forget_asked();
  void reconcile();
  void call_back_lost();
  void end_copy(raft::NodeId refused_by, const std::string& why);
  void begin_new_run();
  void start_again();
  void search_leader();
  bool still_starts(std::uint64_t start) const;
  void search_while_starting(std::uint64_t start);
  void ask_for_later_runs(std::uint64_t start);
  void watch_peers();
  bool process_ended(std::uint64_t member) const;
  void drop_queues_of(std::uint64_t member);
  Result<void> queues_go_on() const;
  void await_copies(Millis left, std::function<void(Result<void>)> done);
  void ask_briefs();
  void tell_role(bool leads);
  void arm();
  void await_removed(raft::NodeId node, Millis until, std::function<void(Result<void>)> done);
  /// How this node sees another one that may vote.
  membership::Reachability look(raft::NodeId node) const;
  /// The time at which `ms` and so many syncs have passed; the syncs count until `last`.
  Millis limit_of(Millis ms, int syncs, Millis last = INT64_MAX) const;
  void await_dead_letters(Millis until, std::function<void()> done);
  void await_next_leaders(Millis until, std::function<void()> done);
  void hand_votes_over(Millis last, std::function<void()> done);
  void await_handed_over(Millis until, std::function<void()> done);
  std::size_t votes_to_give() const;
  void watch_vote();
  void tell_news();
  void watch_other();
  Result<std::string> go_on_without(const metadata::MemberDef& other);
  Result<void> keeps_majority(const std::vector<raft::NodeId>& voters, std::uint64_t leaving, const std::string& whose) const;

  Node& node_;
  membership::Operations operations_;
  membership::LeaderSearch search_{operations_};
  std::unique_ptr<LastResort> last_resort_;
  std::unique_ptr<transport::PeerNet> net_;
  std::unique_ptr<transport::PeerCaller> caller_;
  transport::Workers workers_;  ///< for names of a first start
  transport::RefusalLog rounds_told_;  ///< what peer discovery said
  boost::asio::steady_timer timer_;
  RoleHooks hooks_;
  bool ticking_{false};
  std::uint64_t starts_{0};
  bool checks_vote_{false};
  struct {
    bool disc_stalls{false};
    UseTold use;
  } told_;
  bool goes_on_{false};    ///< asks whether the other is really lost
  bool lingering_{false};  ///< streams stand to who is off the list and still counted
  struct Absence {
    Millis since{0};
    bool given_up{false};      // told to the pipes
    bool drop_proposed{false};  // of what ends with it
  };
  /// Also notes how much the member has on its disc.
  void keep_brief(std::uint64_t member, boost::json::value brief);
  membership::Briefs briefs_;                // of members, since their streams stand
  membership::SyncedMarks marks_;            // of members, as long as this process lives
  std::map<std::uint64_t, Absence> absent_;  // members that are not there
  struct {
    Millis next{0}, anew_not_before{0};
    std::size_t turn{0};
    std::map<std::string, std::string> said;  // by node
  } lost_;  ///< members that lost what they had acknowledged (cluster_lost.cpp)
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
