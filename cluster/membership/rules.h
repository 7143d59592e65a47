#pragma once
// What an operator may do with the membership, and in which words it is refused. Pure: the node asks
// around first and brings what it learned. Identifiers: those RabbitMQ 3.x prints.

#include "base/result.h"
#include "cluster/membership/feature_flags.h"
#include "cluster/membership/local_state.h"
#include "cluster/raft/config.h"

#include <optional>
#include <string>
#include <string_view>

namespace warren::membership {

/// A node's copy of the metadata, and the node's part in a forced start (forced_start.h).
struct MetadataCopy {
  bool known{false};   ///< the process has read its store; `end` and `config` mean nothing otherwise
  bool open{false};    ///< its broker runs or is starting
  bool led{false};     ///< it knows a leader
  bool forces{false};  ///< it was forced, and has waited long enough
  bool claims{false};  ///< it takes over, or is about to
  raft::LogEnd end;
  raft::Config config;
};

/// What another node said of itself when it was asked.
struct NodeView {
  std::string name;
  std::string node_id;
  std::string cluster_id;   ///< "" = not founded
  std::vector<std::string> formerly;  ///< as in LocalState
  std::string cluster_name;
  std::string version;
  bool ram{false};
  bool app_running{false};
  bool led{true};           ///< its metadata group has a leader: what it says of the list is news
  bool joining{false};      ///< it starts for the first time and looks for peers
  std::vector<metadata::MemberDef> members;
  FlagView flags;           ///< with name and version of the node again
  std::vector<std::string> left_behind{};  ///< as in LocalState
  std::optional<MetadataCopy> copy{};      ///< earlier releases do not send it
  Founding founding{};
};

enum class JoinVerdict : std::uint8_t { join, already_member };

/// May this node join the cluster of `target`? `release`: what this node is.
/// Errors (identifier first): cannot_cluster_node_with_itself, clustering_only_disc_node,
/// inconsistent_cluster, node_not_running, incompatible_feature_flags.
Result<JoinVerdict> may_join(const LocalState& self, const std::string& self_name, const NodeView& target,
                             const Release& release = warren::release());

/// Whether the peer lists the identity under which this node has begun to join. The answer to that join was then lost.
bool lists_successor(const LocalState& self, const NodeView& peer);

/// May this node leave its cluster? Alone it always may.
/// Errors: resetting_only_disc_node.
Result<void> may_leave(const LocalState& self);

enum class TypeVerdict : std::uint8_t { change, is_already };
/// Errors: not_clustered, resetting_only_disc_node, cannot_be_witness.
Result<TypeVerdict> may_change_type(const LocalState& self, NodeType to);

/// The member that is to be forgotten. `running`: its app answers.
/// Errors: not_a_cluster_node, and that a running node must be stopped first.
Result<metadata::MemberDef> may_forget(const std::vector<metadata::MemberDef>& members,
                                       const std::string& self_name, const std::string& name,
                                       bool running);

/// The text of a node that believes in a cluster which does not know it.
Error inconsistent(const std::string& self_name, const std::string& other);

/// A node that an operator named does not answer: tools tell it by the identifier and say more.
Error unreachable(const std::string& node, const Error& why);

/// How many more disc nodes may be lost before changes of metadata stop, and in words with advice.
struct CanLose {
  std::size_t nodes{0};
  std::size_t may_stop{0};  ///< in order, one after the other: each hands its vote over (votes.h)
  std::string text;
  bool has_majority{true};
};
/// `running` voters out of `voters`; what is down already is subtracted. `waiting`: disc nodes that run or not and
/// have no vote, as they handed it over and are not back, or have just joined.
CanLose can_lose(std::size_t voters, std::size_t running, std::size_t waiting = 0);

}  // namespace warren::membership
