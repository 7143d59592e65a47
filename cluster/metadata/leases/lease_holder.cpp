#include "cluster/metadata/leases/lease_holder.h"

#include <algorithm>

#include "cluster/raft/mutant.h"
#include "cluster/raft/quorum.h"

namespace warren::metadata {

Millis LeaseHolder::length_to_request(raft::NodeId voter, raft::Index applied) const {
  constexpr Millis kLeastMs = 500;
  const auto found = voters_.find(voter);
  if (found == voters_.end()) return kLeastMs;
  if (applied < found->second.overdue) return 0;
  return std::min(kLeaseMaxMs, kLeastMs + 2 * found->second.round_trip_ms);
}

void LeaseHolder::on_reply(raft::NodeId voter, const LeaseFrame& reply, Millis now) {
  constexpr std::size_t kGrantsMax = 32;
  Voter& from = voters_[voter];
  from.round_trip_ms = now - reply.requested_at;
  if (reply.length_ms != 0 && from.grants.size() < kGrantsMax)
    from.grants.push_back({reply.requested_at + reply.length_ms, reply.log});
}

void LeaseHolder::update(const raft::Config& config, raft::Index applied, Millis now) {
  for (auto& [id, voter] : voters_) {
    voter.usable_until = 0;
    for (const Grant& grant : voter.grants) {
      if (grant.until <= now) voter.overdue = grant.log.commit;
      if (applied < grant.log.commit && !WARREN_MUTANT(49)) continue;
      // The rest of the voter's log may be committed without its knowledge. Only a leader can tell.
      const Millis rest = applied >= grant.log.end.index || WARREN_MUTANT(49)
                              ? grant.until
                              : leader_grant_until(grant.log.end.term, applied);
      voter.usable_until = std::max(voter.usable_until, std::min(grant.until, rest));
    }
    std::erase_if(voter.grants, [now](const Grant& grant) { return grant.until <= now; });
  }
  until_ = raft::quorum_value<Millis>(config, [this](raft::NodeId id) { return usable_until(id); });
}

bool LeaseHolder::blocks_majority(const raft::Config& config, Millis now) const {
  return !config.voters.empty() &&
         !raft::has_quorum(config, [&](raft::NodeId id) { return usable_until(id) <= now; });
}

Millis LeaseHolder::usable_until(raft::NodeId voter) const {
  const auto found = voters_.find(voter);
  return found == voters_.end() ? 0 : found->second.usable_until;
}

/// The end of the last usable grant from a leader of `term` or of a later term.
Millis LeaseHolder::leader_grant_until(raft::Term term, raft::Index applied) const {
  Millis until = 0;
  for (const auto& [id, voter] : voters_)
    for (const Grant& grant : voter.grants)
      if (grant.log.led_term >= term && grant.log.commit <= applied)
        until = std::max(until, grant.until);
  return until;
}

}  // namespace warren::metadata
