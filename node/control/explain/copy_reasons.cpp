#include "node/control/explain/copy_reasons.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/membership/majority.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

DiscNotes disc_notes(const AdminCall& call, metadata::QueueUid uid) {
  const auto now = call.app->queue_groups().confirms().discs_of(uid);
  if (now && now->discs < now->least)
    return {false,
            fmt::format("publishes are refused: min-confirm-discs is {}, and only {} {} and up to "
                        "date",
                        now->least, now->discs,
                        now->discs == 1 ? "copy is running" : "copies are running")};
  return {now && now->on_one_disc, {}};
}

std::vector<std::string> why_no_leader(const AdminCall& call, const metadata::QueueDef& def,
                                       const raft::Core& core) {
  const MetadataGroup& group = *call.app->group();
  const raft::Config& config = core.config();
  const auto runs = [&](raft::NodeId node) {
    const membership::Standing standing = group.standings().of(node);
    return standing.can(membership::Ability::run) && !standing.has(membership::Reason::removed);
  };
  const auto name_of = [&](raft::NodeId node) {
    const std::string name = call.app->member_name(node.value);
    return name.empty() ? "a former node" : name;
  };
  std::vector<std::string> out;
  if (core.role() == raft::Role::leader) {
    for (const raft::NodeId node : config.voters)
      if (const raft::Progress* progress = core.progress(node);
          progress != nullptr && runs(node) && progress->match() < core.log().last_index())
        out.push_back(
            fmt::format("the copy on {} has been elected, and is filling the copy on {}: the queue "
                        "goes on by itself when a majority of its copies is complete",
                        name_of(group.self()), name_of(node)));
    return out;
  }
  if (config.voters.empty() ||
      membership::survival(config, group.standings(), membership::Ability::vote_on_queues)
          .survives())
    return out;
  std::vector<std::string> voters, without_vote;
  for (const raft::NodeId node : config.voters) voters.push_back(name_of(node));
  for (const std::uint64_t id : def.replicas)
    if (const raft::NodeId node(id); runs(node) && !config.is_voter(node))
      without_vote.push_back(name_of(node));
  if (!without_vote.empty())
    out.push_back(fmt::format(
        "a leader needs a majority of the votes, which are on {}; the copy on {} has no vote, and "
        "may lack confirmed messages",
        fmt::join(voters, ", "), fmt::join(without_vote, " and the copy on ")));
  return out;
}

}  // namespace warren::server
