#pragma once
// What an operator asks of the membership, as sequences of questions to other nodes and steps on this
// one: join, reset, change of type, update of the known nodes, and the first start. Pure: the node does the
// steps and brings the answers. One operation at a time; each is safe to repeat after a crash.

#include "base/clock.h"
#include "base/defaults/cluster.h"
#include "cluster/membership/discovery.h"
#include "cluster/membership/node_view.h"
#include "cluster/membership/recovery.h"
#include "cluster/membership/withdrawal.h"

#include <boost/json.hpp>

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace warren::membership {

using Done = std::function<void(Result<std::string>)>;  ///< a text for the operator, or ""

/// What the operations need of the node. Answers may come at once or later, on the owner's thread.
class OperationsEnv {
 public:
  using Answer = std::function<void(Result<boost::json::value>)>;

  virtual ~OperationsEnv() = default;
  virtual const std::string& self_name() const = 0;
  virtual const LocalState& state() const = 0;
  /// Makes the state durable and this node's identity that of the state. Errors: io.
  virtual Result<void> put_state(LocalState state) = 0;
  /// Deletes what the node stored, apart from the state file. Requires: the app is stopped.
  virtual Result<void> wipe_data() = 0;
  virtual std::string new_id() = 0;
  virtual void ask(const std::string& node, std::string method, boost::json::object args, Millis deadline,
                   Answer answer) = 0;
  virtual void after(Millis delay, std::function<void()> then) = 0;
  /// The app without listeners, for a member that is about to leave: it votes and applies, clients do not get in.
  /// Errors: as a start; unavailable (a queue cannot go on without this member). The app is stopped then.
  virtual void start_quietly(std::function<void(Result<void>)> done) = 0;
  virtual void stop_quietly(std::function<void()> done) = 0;
  /// Durable queues that live only here and hold messages. Requires: started quietly.
  virtual std::vector<std::string> queues_with_messages() const = 0;
  virtual void say(const std::string& text) = 0;   ///< progress, for the log
  virtual void say_of_round(const std::string& text) = 0;  ///< the same text at most once a minute: rounds repeat
  virtual void warn(const std::string& text) = 0;  ///< what nobody may overlook there
};

struct OperationsOptions {
  Millis probe_ms{defaults::kConnectTimeoutMs};    ///< one question
  Millis command_ms{defaults::kMetadataTimeoutMs};  ///< a change of the membership, until the group has followed
  Millis retry_ms{defaults::kDiscoveryRetryIntervalMs};      ///< between two rounds of the first start
  std::int64_t retries{defaults::kDiscoveryRetryLimit};  ///< rounds of the first start; negative = for ever
  Millis founding_wait_ms{defaults::kFoundingWaitMs};  ///< the founder's wait for silent peers; negative = for ever
  std::function<Millis()> wall_ms{[] { return Millis{0}; }};  ///< dates the founding of a cluster
  bool replaces_lost_identity{defaults::kReplaceLostIdentity};  ///< see JoinRequest::takes_name
};

/// Where the names of a first start's peers come from: asked anew for every round.
struct PeerSource {
  using Found = std::function<void(Result<std::vector<std::string>>)>;
  std::function<void(Found)> find;
  bool grows{false};         ///< names may be missing at first (DNS): see complete()
  std::size_t size_hint{0};  ///< so many there are to be; 0 = unknown
};

/// Owner: the node's loop.
class Operations {
 public:
  Operations(OperationsEnv& env, OperationsOptions options) : env_(env), options_(std::move(options)) {}

  // All require that the app is stopped. Errors: conflict while another operation is under way.
  void join(const std::string& target, NodeType type, Done done);
  /// `force`: without a word to anybody.
  void reset(bool force, Done done);
  void change_type(NodeType type, Done done);
  /// This node's store is damaged or gone, and with it what it voted: it comes back as another member of the same
  /// name, and has all it needs from the others. Errors: unavailable when none of them runs; conflict when queues
  /// live only here. The store is kept under the label `keep`.
  void rebuild(Done done, const char* keep = kDamagedStore);
  enum class Cause : std::uint8_t { force_boot, removal };
  /// Joins the cluster of `target`, which went on without this node, as a new member. The store is kept.
  void rejoin(const std::string& target, const std::string& cluster_id, Done done, Cause cause = Cause::force_boot);
  /// Takes the list of members from `seed`, which must list this node.
  void update_nodes(const std::string& seed, Done done);
  /// First start: founds or joins according to the configured peers; nothing when already in a cluster.
  void form(const std::vector<std::string>& configured, NodeType type, Done done);
  void form(PeerSource source, NodeType type, Done done);
  /// Asks all other members what they are. This node follows one that went on with it (survivor.h).
  void probe_members(std::function<void(std::vector<PeerAnswer>)> done) { probe(others(), std::move(done)); }
  /// Whether the answer comes from a running broker of this node's cluster.
  bool runs_here(const PeerAnswer& answer) const;
  bool lists_us(const std::vector<metadata::MemberDef>& members) const;
  /// Asks the reachable members whether this node is still one. Errors: inconsistent_cluster.
  /// Takes over whom the list names now.
  void check_membership(Done done);
  /// Whom those members know that still list this node, running or not; may be asked at any time. Nobody = none answers.
  /// `also`: names of nodes that may be members.
  void ask_for_members(const std::set<std::string>& also, std::function<void(std::vector<metadata::MemberDef>)> done);

  /// While this is set, a start that waits for other nodes ends with an error after its current round.
  void interrupt(bool on) { interrupted_ = on; }
  bool interrupted() const { return interrupted_; }
  bool busy() const { return busy_; }
  /// What an operation under way is doing, for status; "" when none is.
  const std::string& doing() const { return doing_; }

 private:
  using Views = std::vector<PeerAnswer>;

  Done begin(std::string what, Done done);
  void probe(const std::vector<std::string>& nodes, std::function<void(Views)> done);
  Result<void> begin_join(const std::string& cluster_id);
  Result<void> check_admission(const Admission& admission);
  /// What a node was that comes back under another id.
  struct Former {
    std::string node_id;
    const char* keep{nullptr};  ///< it gives its store up by itself, and keeps it under this label
  };
  void enter(const std::string& target, const std::string& cluster_id, NodeType type, const Former& former, Done done);
  Result<void> become(LocalState state);
  Result<void> start_anew();
  void change_type_through(const std::string& through, NodeType type, Done done);
  struct FirstStart {
    PeerSource source;
    NodeType type;
    std::int64_t retries_left{0};  ///< negative = unlimited
    Done done;
    bool is_wait_over{false};
    bool has_wait_begun{false};
  };
  void form_round(const std::shared_ptr<FirstStart>& start);
  void form_again(const std::shared_ptr<FirstStart>& start, const std::string& why, bool counts = true);
  void form_step(const std::shared_ptr<FirstStart>& start, const std::vector<std::string>& names, const Views& answers);
  /// `said_no`: a member whose no of an earlier round stands until it says yes.
  void check_membership(int tries, std::string said_no, Done done);
  std::vector<std::string> others() const;
  FlagView own_flags() const;
  Result<void> learn(std::vector<metadata::MemberDef> now);

  OperationsEnv& env_;
  OperationsOptions options_;
  Withdrawal withdrawal_{env_, *this, options_.command_ms};
  bool busy_{false};
  bool interrupted_{false};
  std::string doing_;
};

}  // namespace warren::membership
