#include "cluster/replica/shared_groups.h"

#include <utility>

#include "base/prng.h"

namespace warren::replica {
namespace {

/// Hashes a group and term. The result is the same on every node.
std::uint64_t mark_of(std::uint64_t uid, raft::Term term) {
  return Prng(uid * 0xD1B54A32D192ED03ULL ^ term).next();
}

}  // namespace

void SharedGroups::update(std::uint64_t uid, const raft::Core& core, GroupShare& share) {
  if (share.config != nullptr && share.term == core.term() && share.leader == core.leader() &&
      share.role == core.role() && *share.config == core.config())
    return;
  remove(uid, share);
  const auto membership = memberships_.try_emplace(core.config()).first;
  share = {core.term(), core.leader(), &membership->first, core.role()};
  count(uid, share, true);
}

void SharedGroups::remove(std::uint64_t uid, GroupShare& share) {
  if (share.config != nullptr) count(uid, std::exchange(share, {}), false);
}

void SharedGroups::watch(std::vector<raft::NodeId> nodes) {
  for (const raft::NodeId node : nodes) ++peers_[node].groups;
  for (const raft::NodeId node : std::exchange(watched_, std::move(nodes)))
    if (--peers_[node].groups == 0) peers_.erase(node);
  news_ = true;
}

void SharedGroups::count(std::uint64_t uid, const GroupShare& share, bool add) {
  const std::uint64_t mark = mark_of(uid, share.term);
  const auto change = [add](auto& sum, auto by) { sum = add ? sum + by : sum - by; };
  const auto with = [&](raft::NodeId node, std::uint64_t WithPeer::*sum) {
    const auto peer = peers_.try_emplace(node).first;
    if (sum != nullptr) change(peer->second.*sum, mark);
    change(peer->second.groups, std::size_t{1});
    if (peer->second.groups == 0) peers_.erase(peer);
  };
  const bool leads = share.role == raft::Role::leader;
  for (const raft::NodeId node : share.config->members())
    if (node != self_) with(node, leads ? &WithPeer::led : nullptr);
  if (share.role == raft::Role::follower && share.leader != raft::kNoNode)
    with(share.leader, &WithPeer::followed);
  const auto membership = memberships_.find(*share.config);
  change(leads ? membership->second.led : not_led_, std::size_t{1});
  change(membership->second.groups, std::size_t{1});
  if (membership->second.groups == 0) memberships_.erase(membership);
  news_ = true;
}

bool SharedGroups::take_news() { return std::exchange(news_, false); }

}  // namespace warren::replica
