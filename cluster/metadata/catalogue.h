#pragma once
// The replicated catalogue: one pure, deterministic state machine. Commands go in (in log order,
// the same on every node), results and effects come out. Holds no clock, thread or randomness.

#include "base/feature.h"
#include "base/result.h"
#include "cluster/metadata/client_state.h"
#include "cluster/metadata/shared_queue_def.h"
#include "cluster/metadata/queue_counts_by_member.h"
#include "cluster/metadata/types.h"
#include "cluster/metadata/witness.h"

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace warren::metadata {

// ---- commands -------------------------------------------------------------------------------

struct PutVhost { VhostDef def; };                     ///< create or replace metadata; creates amq.*
struct DeleteVhost { std::string name; };              ///< with everything in it
struct PutUser { UserDef def; bool must_be_new{false}; };
struct DeleteUser { std::string name; };               ///< with its permissions
struct PutPermission { PermissionDef def; };
struct DeletePermission { std::string user, vhost; };
struct PutTopicPermission { TopicPermissionDef def; };
struct DeleteTopicPermission { std::string user, vhost, exchange; };  ///< exchange "" = all
/// Declare: ok with no effect when an equivalent object exists (see equivalence.h); conflict when it
/// differs; a queue that is exclusive to another connection gives already_exists (405 for clients).
struct DeclareExchange { ExchangeDef def; };
struct DeleteExchange { std::string vhost, name; bool if_unused{false}; };
/// The uid in `def` is chosen by `apply` when 0. A cluster's proposer sets it (from `next_uid`),
/// because members that restarted have a higher one reserved than those that did not.
struct DeclareQueue { QueueDef def; };
/// With its bindings; auto-delete exchanges that lose their last binding go too.
struct DeleteQueue {
  std::string vhost, name;
  QueueUid uid{0};  ///< 0 = whichever
  /// Unless this is empty, the queue stays as a remainder (remainder.h), which gets these arguments too.
  /// Requires: the feature flag `lasting_transfers`.
  FieldTable remainder{};
};
/// Several at once: the exclusive queues of a connection that went, or all transient ones of a node.
struct DeleteQueues { std::vector<QueueUid> uids; };
struct Bind { BindingDef def; };
struct Unbind { BindingDef def; };
struct PutPolicy { PolicyDef def; };
struct DeletePolicy { std::string vhost, name; bool is_operator{false}; };
struct PutParameter { ParameterDef def; };
struct DeleteParameter { std::string vhost, component, name; };

/// Founds the cluster (once; another id later is a conflict), renames it (id "" = keep), or adds flags (name "" = keep).
/// With nothing but `site`, it changes that as site_after() says; otherwise `site` is kept.
struct PutCluster { ClusterDef def; };
/// A node comes, or changes name or kind. `replaces` is the id under which the same node was a member
/// before it lost its state: it goes in the same step, with the queues that lived there.
/// With `tags_only`, it sets the tags of a listed member and nothing else; otherwise the member keeps its tags.
struct PutMember { MemberDef def; std::uint64_t replaces{0}; bool tags_only{false}; };
/// A node goes for good, with every queue that lives only there. The last disc node stays.
struct RemoveMember { std::uint64_t id{0}; };
/// A node was restarted or is held for dead: its exclusive and transient queues are gone. `alone`: it is
/// the only one of its cluster, so that transient exchanges are gone too.
struct DropTransient { std::uint64_t home{0}; bool alone{false}; };
/// Which members have a copy of a queue with several.
struct ChangeReplica {
  enum class What : std::uint8_t {
    add = 1,     ///< a disc node gets one
    remove = 2,  ///< not the last
    gone = 3,    ///< the group has agreed to go on without a removed one, which may be dropped
    begin = 4,   ///< a durable queue that its home keeps by itself: its log becomes that of a group
  };
  QueueUid uid{0};
  std::uint64_t member{0};
  What what{What::add};
  std::uint32_t copies{0};  ///< of begin: wanted
};

/// How long a stream keeps messages, whatever its arguments say.
struct KeepStream {
  QueueUid uid{0};
  std::int64_t ms{0};
};

struct PauseQueue {
  QueueUid uid{0};
  bool paused{true};
};

/// Removes the mark of an inert queue or delayed exchange (inert.h). Fails with not_found if it has none.
struct Activate {
  std::string vhost, name;
  bool exchange{false};
};

/// Replaces the type, the arguments and the former arguments of a queue that is no stream. It fails with conflict
/// unless the queue is at `revision`, so it acts at most once.
struct AlterQueue {
  QueueUid uid{0};
  std::uint32_t revision{0};
  QueueType type{QueueType::classic};
  FieldTable arguments{};
  std::vector<FormerArguments> former{};
  std::uint32_t copies{0};  ///< the wanted number from now on; 0 = unchanged
};

/// Records a declaration with the former arguments that were replaced at `replaced_ms`.
struct NoteFormerUse {
  QueueUid uid{0};
  std::int64_t replaced_ms{0};
  std::int64_t used_ms{0};
};

using Command =
    std::variant<PutVhost, DeleteVhost, PutUser, DeleteUser, PutPermission, DeletePermission,
                 PutTopicPermission, DeleteTopicPermission, DeclareExchange, DeleteExchange,
                 DeclareQueue, DeleteQueue, DeleteQueues, Bind, Unbind, PutPolicy, DeletePolicy,
                 PutParameter, DeleteParameter, PutCluster, PutMember, RemoveMember,
                 DropTransient, ChangeReplica, KeepStream, PauseQueue, MarkMember, ChangeClientState,
                 Activate, AlterQueue, NoteFormerUse>;

// ---- effects: what the node must do after an apply, in order; idempotent ----------------------

struct VhostPut { std::string name; };
struct VhostDeleted { std::string name; };
struct ExchangePut { ExchangeDef def; };
struct ExchangeDeleted { std::string vhost, name; };
struct QueuePut { SharedQueueDef def; };
struct QueueDeleted { SharedQueueDef def; };
struct BindingPut { BindingDef def; };
struct BindingDeleted { BindingDef def; };
struct PoliciesChanged { std::string vhost; };
struct UserChanged { std::string name; };        ///< also deleted, permissions, limits
struct ParametersChanged { std::string vhost, component, name; };
struct MembersChanged {};                        ///< also the cluster's name

using Effect = std::variant<VhostPut, VhostDeleted, ExchangePut, ExchangeDeleted, QueuePut,
                            QueueDeleted, BindingPut, BindingDeleted, PoliciesChanged, UserChanged,
                            ParametersChanged, MembersChanged>;

/// A row that changed: its key, and its new bytes (nothing = erase). All objects have rows: what ends
/// with its node or connection ends by a command too, as all members must agree when.
struct RowChange {
  std::string key;
  std::optional<std::string> value;
  bool operator==(const RowChange&) const = default;
};

struct Applied {
  bool changed{false};
  std::vector<Effect> effects;
  std::vector<RowChange> rows;
};

// ---- the machine ------------------------------------------------------------------------------

/// Key of a binding inside its vhost; two bindings are one when these are equal.
struct BindingKey {
  std::string source, destination;
  bool to_queue{true};
  std::string routing_key;
  std::string arguments;  ///< encoded
  auto operator<=>(const BindingKey&) const = default;
};
BindingKey binding_key(const BindingDef& def);

/// The same identity, led by the destination: finds what points at a queue or exchange.
struct BindingByDestination {
  std::string destination;
  bool to_queue{true};
  std::string source, routing_key, arguments;
  auto operator<=>(const BindingByDestination&) const = default;
};

struct Vhost {
  VhostDef def;
  std::map<std::string, ExchangeDef, std::less<>> exchanges;
  std::map<std::string, SharedQueueDef, std::less<>> queues;
  std::map<std::string, SharedQueueDef, std::less<>> delays;  ///< of delayed exchanges, by their names: QueueDef::delays
  std::map<BindingKey, BindingDef> bindings;
  std::set<BindingByDestination> by_destination;  ///< exactly the keys of `bindings`
  std::map<std::string, PolicyDef, std::less<>> policies;
  std::map<std::string, PolicyDef, std::less<>> operator_policies;
  ClientState client_state;

  /// The map that such a queue is in.
  auto& map_of(const QueueDef& queue) { return queue.delays ? delays : queues; }
  const auto& map_of(const QueueDef& queue) const { return queue.delays ? delays : queues; }
  /// Calls `f(def)` for each queue, also for those that no client sees.
  template <class F>
  void each_queue(F&& f) const {
    for (const auto* map : {&queues, &delays})
      for (const auto& [name, def] : *map) f(def);
  }

  bool operator==(const Vhost&) const = default;
};

/// The user whom the events of a deletion name. It has no value if this node emits no events for the deletion.
using Author = std::optional<std::string>;

/// How much of what a command deletes is freed at once. The rest is left to the sweep (sweep.h).
struct Allowance {
  std::int64_t parts{std::numeric_limits<std::int64_t>::max()};
  Author author{};
};

/// The deleted objects of one vhost that are not freed yet. There is always at least one.
struct Remains {
  struct Queues {
    std::set<QueueUid> uids;
    Author author;
  };
  std::vector<Queues> queues;  ///< still in the vhost's maps, with their bindings
  /// The exchanges (false) and queues (true) that are gone while some of their bindings are not.
  std::map<std::pair<std::string, bool>, Author> bindings_of;
  std::optional<Vhost> vhost;  ///< the vhost itself, in which case the two above are empty
  Author author;               ///< of the vhost's deletion

  bool has_queue(QueueUid uid) const;
};

/// Uids are reserved on disc in steps of this many, so that most declares need no row for it.
inline constexpr QueueUid kUidReservation = 4096;
/// From here on uids are chosen at random by a queue's home, for queues of its own.
inline constexpr QueueUid kOwnUids = QueueUid{1} << 61;

/// Why the queue is refused where the vhost has as many as its limit allows.
std::string full_vhost_text(const QueueDef& queue, std::int64_t limit);

class Applier;  // applier.h: how a command changes the catalogue

/// Owner: one thread (the node's metadata owner). Readers on that thread may look at everything.
class Catalogue {
 public:
  /// Applies one command: all of it or, with an error, none of it.
  /// Errors: not_found, already_exists, conflict (also: in use), invalid_argument, exhausted
  ///         (vhost limit), permission_denied (protected vhost). Texts name the object.
  Result<Applied> apply(const Command& command, Allowance allowance = {});

  /// During a sweep the maps of a vhost still hold deleted queues and bindings, and a deleted queue is still found by
  /// its uid, even if its vhost is gone. Look-ups by name, bindings_to(), bindings_from() and VhostWalk leave them out.
  bool is_sweeping() const { return !remains_.empty() || member_walk_.is_under_way; }
  const std::map<std::string, Remains, std::less<>>& remains() const { return remains_; }

  const std::map<std::string, Vhost, std::less<>>& vhosts() const { return vhosts_; }
  const std::map<std::string, UserDef, std::less<>>& users() const { return users_; }
  const Vhost* find_vhost(std::string_view name) const;
  const ExchangeDef* find_exchange(std::string_view vhost, std::string_view name) const;
  const QueueDef* find_queue(std::string_view vhost, std::string_view name) const;
  const QueueDef* find_queue(QueueUid uid) const;
  /// The queue that holds the messages of a delayed exchange back.
  const QueueDef* find_delay(std::string_view vhost, std::string_view exchange) const;
  /// True when all members know what that feature flag stands for.
  bool has_flag(Feature flag) const;
  std::size_t queue_count() const { return queues_by_uid_.size(); }
  const QueueCountsByMember& queue_shares() const { return queue_shares_; }
  /// Above every uid that was ever given out.
  QueueUid next_uid() const { return next_uid_; }
  const UserDef* find_user(std::string_view name) const;
  const PermissionDef* find_permission(std::string_view user, std::string_view vhost) const;
  const TopicPermissionDef* find_topic_permission(std::string_view user, std::string_view vhost,
                                                  std::string_view exchange) const;
  std::vector<PermissionDef> permissions() const;
  std::vector<TopicPermissionDef> topic_permissions() const;
  std::vector<ParameterDef> parameters() const;        ///< also the global ones
  const std::map<std::string, ParameterDef>& global_parameters() const;  ///< by name
  const ClusterDef& cluster() const { return cluster_; }
  const std::map<std::uint64_t, MemberDef>& members() const { return members_; }
  const MemberDef* find_member(std::uint64_t id) const;
  const MemberDef* find_member(std::string_view name) const;
  /// Bindings of a destination queue or exchange / of a source exchange.
  std::vector<BindingDef> bindings_to(std::string_view vhost, std::string_view destination,
                                      bool to_queue) const;
  std::vector<BindingDef> bindings_from(std::string_view vhost, std::string_view source) const;

  /// Puts one stored row back at start-up (order does not matter); call `restored()` behind the last.
  /// Errors: corruption (undecodable, or key and value disagree), unsupported (a newer version).
  Result<void> restore_row(std::string_view key, std::string_view value);
  /// Checks references between the rows; gives everything().
  /// Objects whose vhost, queue or exchange is missing are left out and named in restore_problems():
  /// no sequence of commands leaves such rows, so a node that finds any has a damaged store.
  std::vector<Effect> restored();
  const std::vector<std::string>& restore_problems() const { return restore_problems_; }
  /// The effects that build up everything there is, in order.
  std::vector<Effect> everything() const;
  /// All rows; feeding them to restore_row gives an equal catalogue.
  std::vector<RowChange> rows() const;
  /// The effects that lead from `before` to this catalogue.
  std::vector<Effect> difference(const Catalogue& before) const;

  /// Equal objects; counters are not compared.
  bool operator==(const Catalogue& other) const;
  /// The first broken invariant (indexes, references), or nothing. For tests and the simulator.
  std::optional<std::string> check_invariants() const;

 private:
  friend class Applier;
  friend class NodeLocalQueues;
  friend class Sweep;
  friend const ParameterDef* find_parameter(const Catalogue& catalogue, const std::string& vhost,
                                            const std::string& component, const std::string& name);

  /// Of one of the vhosts, to be changed.
  QueueDef& edit(SharedQueueDef& queue) {
    QueueDef& def = queue.edit(2);  // by its name and by its uid
    queues_by_uid_.insert_or_assign(def.uid, queue);
    return def;
  }

  std::map<std::string, Vhost, std::less<>> vhosts_;
  std::map<std::string, UserDef, std::less<>> users_;
  std::map<std::pair<std::string, std::string>, PermissionDef> permissions_;  // (vhost, user)
  std::map<std::string, std::vector<TopicPermissionDef>, std::less<>> topic_permissions_;  // by user
  std::map<std::pair<std::string, std::string>, std::map<std::string, ParameterDef>> parameters_;
  std::map<QueueUid, SharedQueueDef> queues_by_uid_;  // those of the vhosts
  QueueCountsByMember queue_shares_;
  ClusterDef cluster_;
  std::map<std::uint64_t, MemberDef> members_;
  QueueUid next_uid_{1};
  QueueUid reserved_uid_{1};  // the row says: every uid below may have been given out
  std::vector<std::string> restore_problems_;
  std::map<std::string, Remains, std::less<>> remains_;  // by vhost
  /// Takes a member that is being removed out of the queues, in the order of their uids.
  struct MemberWalk {
    std::uint64_t member{0};
    QueueUid last{0};
    bool is_under_way{false};
    Author author{};
  } member_walk_;
};

/// Whether the binding leads to a node-local queue.
bool is_own(const Catalogue& catalogue, const BindingDef& binding);
/// Whether an object of the catalogue's maps is deleted, and only waits for the sweep.
bool is_deleted(const Catalogue& catalogue, const QueueDef& queue);
bool is_deleted(const Catalogue& catalogue, const BindingDef& binding);
/// The number of queues in the vhost, or in the catalogue, without the deleted ones that are not freed yet.
std::size_t count_queues(const Catalogue& catalogue, const Vhost& vhost);
std::size_t count_queues(const Catalogue& catalogue);

// ---- the replicated log -------------------------------------------------------------------------

std::string encode_command(const Command& command);
/// Errors: corruption (not a command), unsupported (a newer version). Safe on any bytes.
Result<Command> decode_command(std::string_view bytes);

const ParameterDef* find_parameter(const Catalogue& catalogue, const std::string& vhost,
                                   const std::string& component, const std::string& name);
const ParameterDef* find_global_parameter(const Catalogue& catalogue, const std::string& name);

}  // namespace warren::metadata
