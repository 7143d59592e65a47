#include "cluster/membership/witness_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::membership {

bool has_one_vote(const metadata::QueueDef& def) {
  return def.type != metadata::QueueType::quorum && def.replicas.size() == 2;
}

bool has_one_vote(const metadata::QueueDef& def, const metadata::Catalogue& catalogue) {
  return has_one_vote(def) && !metadata::has_witness(catalogue.members());
}

raft::Config deciding_nodes(const raft::Config& queue, const metadata::Members& members) {
  if (queue.voters.size() != 2 || queue.joint() || !queue.learners.empty()) return queue;
  std::vector<raft::NodeId> voters = queue.voters;
  for (const auto& [id, member] : members) {
    const auto has_marked_it = [&one = member](raft::NodeId by) { return one.out_for(by.value); };
    if (queue.is_voter(raft::NodeId(id)) && std::ranges::any_of(queue.voters, has_marked_it))
      return queue;
    if (member.witness) voters.emplace_back(id);
  }
  return raft::make_config(std::move(voters), {});
}

Standing standing_in(const metadata::Members& members, raft::NodeId node,
                     const Standings::Source& observed) {
  Standing standing = observed(node);
  const auto found = members.find(node.value);
  // The list is empty until the founder has entered itself.
  if (found == members.end()) return standing.set(Reason::removed, !members.empty());
  const metadata::MemberDef& member = found->second;
  standing.set(Reason::ram, member.ram).set(Reason::out_of_sync, member.out());
  if (!member.witness) return standing;
  // The last data node keeps its vote when it stops, or the cluster could not start without the
  // witness. Nor does a witness vote beside a single data node, which it could only stop.
  const auto stays = [&](const auto& other) {
    const Standing theirs = observed(raft::NodeId(other.first));
    return other.second.holds_copies() && theirs.can(Ability::run) && theirs.can(Ability::stay);
  };
  const bool is_spare =
      std::ranges::none_of(members, stays) || metadata::witnessed_nodes(members).size() < 2;
  return standing.set(Reason::witness).set(Reason::spare_witness, is_spare);
}

CanLose with_witness(CanLose counted, const std::vector<metadata::MemberDef>& members,
                     const std::function<bool(const metadata::MemberDef&)>& runs) {
  std::size_t data_nodes = 0;
  std::string troubles;
  for (const metadata::MemberDef& member : members) {
    if (member.ram) continue;
    if (!runs(member))
      troubles += fmt::format("; {}{} is down", member.witness ? "the witness " : "", member.name);
    else if (member.out())
      troubles += fmt::format("; {} is not in sync yet", member.name);
    else if (!member.witness)
      ++data_nodes;
  }
  counted.may_stop = std::min(counted.may_stop, std::max<std::size_t>(data_nodes, 1) - 1);
  if (counted.has_majority)
    counted.text = fmt::format("can lose {} more node{}, counting the witness", counted.nodes,
                               counted.nodes == 1 ? "" : "s");
  else
    counted.text = "no majority; changes fail until enough nodes are back";
  counted.text += troubles;
  return counted;
}

std::string witness_advice(const std::vector<metadata::MemberDef>& members) {
  if (std::ranges::count_if(members, &metadata::MemberDef::holds_copies) != 2 ||
      std::ranges::any_of(members, &metadata::MemberDef::witness))
    return "";
  return "with two disc nodes, the crash of either stops the cluster. Join a third disc node, or a "
         "witness on a small third host: rabbitmqctl join_cluster --witness";
}

}  // namespace warren::membership
