#include "cluster/membership/witness_role.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::membership {

Result<void> may_be_witness(const std::string& name,
                            const std::vector<metadata::MemberDef>& members) {
  const auto refused = [](const std::string& why) {
    return make_error(Errc::conflict, "cannot_be_witness: " + why);
  };
  std::size_t data_nodes = 0;
  for (const metadata::MemberDef& member : members) {
    if (member.name == name && member.witness) return {};  // It replaces its own lost data.
    if (member.name == name) continue;
    if (member.witness)
      return refused(fmt::format(
          "{0} is the cluster's witness, and a second one adds nothing. To replace it, stop it and "
          "type 'rabbitmqctl forget_cluster_node {0}' first",
          member.name));
    data_nodes += member.holds_copies() ? 1 : 0;
  }
  if (data_nodes < 2)
    return refused(
        "a witness decides between two disc nodes, and the cluster would have only one. Join a "
        "second disc node first");
  if (data_nodes % 2 == 1)
    return refused(fmt::format(
        "the cluster's {} disc nodes cannot be split in halves, so a witness adds nothing. Join "
        "this node as a disc node instead",
        data_nodes));
  return {};
}

Result<void> may_enter_as(NodeType type, const std::string& name, const NodeView& target) {
  if (!type.witness) return {};
  return may_be_witness(name, target.members);
}

Result<void> may_form_as(NodeType type, const std::string& name,
                         const std::vector<std::string>& peers) {
  if (type.ram && peers.empty())
    return make_error(
        Errc::invalid_argument,
        "cannot_create_standalone_ram_node: a RAM node needs a cluster to join at its first "
        "start; configure peers, or start it as a disc node and join");
  if (type.witness && std::ranges::all_of(peers, [&](const auto& peer) { return peer == name; }))
    return make_error(Errc::invalid_argument,
                      "cannot_be_witness: a witness needs a cluster to join at its first start; "
                      "configure the two "
                      "data nodes as its peers, or start it as a disc node and type 'rabbitmqctl "
                      "join_cluster --witness'");
  return {};
}

std::optional<raft::NodeId> better_metadata_leader(const metadata::Members& members,
                                                   const raft::Config& config, raft::NodeId self,
                                                   const Look& look) {
  const auto rank = [](const metadata::MemberDef& member) {
    return member.witness ? 1 : member.out() ? 0 : 2;
  };
  const auto own = members.find(self.value);
  if (own == members.end()) return std::nullopt;
  // A transfer would delay the record of a node that has just failed.
  for (const auto& [id, member] : members)
    if (own->second.witness && member.holds_copies() && !member.out() &&
        !look(raft::NodeId(id)).connected)
      return std::nullopt;
  std::optional<raft::NodeId> best;
  int best_rank = rank(own->second);
  for (const raft::NodeId voter : config.voters) {
    const auto member = members.find(voter.value);
    if (member == members.end() || rank(member->second) <= best_rank) continue;
    if (const Reachability now = look(voter); !now.connected || !now.caught_up || now.rests)
      continue;
    best = voter;
    best_rank = rank(member->second);
  }
  return best;
}

}  // namespace warren::membership
