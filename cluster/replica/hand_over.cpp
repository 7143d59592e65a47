#include "cluster/replica/hand_over.h"

#include <algorithm>
#include <tuple>

#include "cluster/replica/group_need.h"

namespace warren::replica {

bool HandOver::applies_to(const raft::Config& config) const {
  return std::ranges::find_first_of(config.voters, heirs) != config.voters.end();
}

void HandOver::begin(storage::GroupUid uid, raft::Core& leader, const PeerTable& peers) const {
  if (leader.transferee() != raft::kNoNode) return;
  raft::NodeId heir{};
  std::tuple<bool, bool, bool, raft::Index> best;  // healthy, up to date, fast disc, longest log
  for (const raft::NodeId node : heirs) {
    const raft::Progress* progress = leader.progress(node);
    if (progress == nullptr || !leader.config().is_voter(node) || peers.suspected(node)) continue;
    const std::tuple fit(std::ranges::count(demoted, node) == 0,
                         progress->match() >= leader.commit_index(),
                         peers.disc_ms(node) < slow_disc_ms, progress->match());
    if (heir != raft::kNoNode && (fit < best || (fit == best && succeeds_before(uid, heir, node))))
      continue;
    best = fit;
    heir = node;
  }
  if (heir == raft::kNoNode) return;
  const auto can_elect = [&](raft::NodeId node) {
    return node != leader.self() && !peers.suspected(node) && !leader.abstains(node) &&
           peers.disc_ms(node) < slow_disc_ms;
  };
  // If all other voters have lost entries, none can be elected before this leader has refilled it.
  const auto is_complete = [&](raft::NodeId node) {
    const raft::Progress* progress = leader.progress(node);
    return progress != nullptr && progress->match() >= leader.commit_index();
  };
  const bool resigns = insists && !leader.config_pending() &&
                       raft::has_quorum(leader.config(), can_elect) &&
                       std::ranges::any_of(leader.config().voters, is_complete);
  (void)leader.transfer(heir, disc_stalls, resigns);
}

}  // namespace warren::replica
