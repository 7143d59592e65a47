#include "cluster/membership/voter_choice.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/membership/reconcile.h"
#include "cluster/metadata/zones.h"
#include "cluster/raft/quorum.h"

namespace warren::membership {

namespace {

using VoterCandidates = std::vector<const metadata::MemberDef*>;

/// Takes one node of each zone in turn, and prefers earlier candidates. The result is as large as
/// it can be while the other zones keep a majority without any one zone. If no number of voters
/// achieves that, as with two zones, it is as large as the limit allows.
std::vector<raft::NodeId> spread_votes(const VoterCandidates& candidates) {
  struct Seat {
    std::size_t in_zone;  ///< voters in the node's zone, counting this node
    raft::NodeId node;
  };
  std::vector<Seat> seats;
  std::map<std::string_view, std::size_t> counts;
  for (const metadata::MemberDef* member : candidates) {
    const std::string_view zone = metadata::zone_of(*member);
    seats.push_back({zone.empty() ? 1 : ++counts[zone], raft::NodeId(member->id)});
  }
  std::ranges::stable_sort(seats, {}, &Seat::in_zone);
  const std::size_t most = std::min(seats.size(), kMostMetadataVoters);
  std::size_t count = most;
  while (count > 0 && seats[count - 1].in_zone + raft::majority_of(count) > count) --count;
  if (count == 0) count = most;
  std::vector<raft::NodeId> voters;
  voters.reserve(count);
  for (std::size_t i = 0; i < count; ++i) voters.push_back(seats[i].node);
  return voters;
}

VoterCandidates disc_members(const std::map<std::uint64_t, metadata::MemberDef>& members) {
  VoterCandidates out;
  for (const auto& [id, member] : members)
    if (!member.ram) out.push_back(&member);
  return out;
}

/// An even number of voters survives no more failures than one fewer, so the vote of a lost node
/// only raises the majority. Any majority of the former voters is also one of the remaining voters.
std::optional<raft::Config> without_lost_vote(const raft::Config& current, raft::NodeId self,
                                              const Look& look,
                                              const std::function<bool(raft::NodeId)>& is_lost) {
  if (current.joint() || current.voters.size() < 4 || current.voters.size() % 2 == 1)
    return std::nullopt;
  for (const raft::NodeId node : current.voters)
    if (node != self && is_lost(node) && !look(node).connected &&
        goes_on_without(current, node, look))
      return without_vote(current, node);
  return std::nullopt;
}

}  // namespace

bool limits_voters(const std::map<std::uint64_t, metadata::MemberDef>& members) {
  const VoterCandidates all = disc_members(members);
  return spread_votes(all).size() < all.size();
}

bool limits_voters(const metadata::Catalogue& catalogue) {
  return limits_voters(catalogue.members());
}

Result<void> has_room_for_member(const metadata::Catalogue& catalogue) {
  if (catalogue.members().size() < raft::kMaxLearners) return {};
  return make_error(Errc::exhausted,
                    fmt::format("a cluster has at most {} nodes", raft::kMaxLearners));
}

std::optional<raft::Config> next_metadata_step(
    const std::map<std::uint64_t, metadata::MemberDef>& members, const raft::Config& current,
    raft::NodeId self, const Look& look, const std::function<bool(raft::NodeId)>& is_lost) {
  if (!limits_voters(members)) {
    auto step = next_step(members, current, self, look);
    return step ? step : without_lost_vote(current, self, look, is_lost);
  }
  if (current.joint()) return std::nullopt;

  // A voter that is merely silent keeps its seat, so that a restart changes nothing.
  VoterCandidates candidates = disc_members(members);
  std::erase_if(candidates, [&](const metadata::MemberDef* member) {
    const raft::NodeId node(member->id);
    const Reachability now = look(node);
    return now.rests || (current.is_voter(node) ? node != self && is_lost(node) : !now.connected);
  });
  std::ranges::stable_sort(candidates, {}, [&](const metadata::MemberDef* member) {
    const raft::NodeId node(member->id);
    return node == self ? 0 : current.is_voter(node) ? 1 : 2;
  });
  const std::vector<raft::NodeId> chosen = spread_votes(candidates);
  const auto is_chosen = [&](raft::NodeId node) { return std::ranges::count(chosen, node) != 0; };

  // next_step() gives a vote only to a learner that has caught up.
  auto step = next_step(members, current, self, [&](raft::NodeId node) {
    Reachability now = look(node);
    now.caught_up = now.caught_up && is_chosen(node);
    return now;
  });
  if (step || !std::ranges::all_of(chosen, [&](raft::NodeId id) { return current.is_voter(id); }))
    return step;

  for (const raft::NodeId node : current.voters) {
    if (node == self || is_chosen(node) || !goes_on_without(current, node, look)) continue;
    // Within the limit, hand_over_step() alone decides about the vote of a node that stops.
    if (look(node).rests && current.voters.size() <= kMostMetadataVoters) continue;
    return without_vote(current, node);
  }
  return std::nullopt;
}

}  // namespace warren::membership
