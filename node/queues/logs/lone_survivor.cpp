#include "node/queues/logs/lone_survivor.h"

#include <algorithm>

#include "cluster/raft/mutant.h"
#include "node/queues/logs/group_members.h"

namespace warren::queue_logs {

bool may_have_lost_its_vote(const metadata::QueueDef& def, const raft::Core& copy,
                            bool has_rested) {
  if (WARREN_MUTANT(65)) return false;
  // If this copy led last, the other voter cannot have become leader since, because it would have
  // needed this copy's vote.
  const bool led_last = copy.vote() == copy.self() && copy.log().last_term() == copy.term();
  return !led_last && (has_rested || has_one_vote(def) || !def.has_copy(copy.self().value));
}

RestedCopies::RestedCopies(const replica::ReplicaNode& replica) {
  for (const storage::GroupUid uid : replica.groups())
    if (uid != replica::kMetadataGroup && replica.core(uid)->config().voters.size() <= 2)
      copies_->rested.insert(copies_->rested.end(), uid);
}

void RestedCopies::tick(replica::ReplicaNode& replica) {
  constexpr std::size_t kLooks = 500, kReadsAtOnce = 64;
  auto& [rested, asked] = *copies_;
  for (std::size_t n = std::min(kLooks, rested.size()); n > 0 && asked.size() < kReadsAtOnce; --n) {
    const auto next = rested.upper_bound(looked_at_);
    looked_at_ = next == rested.end() ? *rested.begin() : *next;
    const raft::Core* core = replica.core(looked_at_);
    // A copy that knows that it has no vote cannot go on alone anyway.
    if (core == nullptr || core->role() == raft::Role::leader ||
        !core->config().is_voter(core->self())) {
      rested.erase(looked_at_);
    } else if (core->leader() != raft::kNoNode && asked.insert(looked_at_).second) {
      replica.read(looked_at_,
                   [copies = copies_, uid = looked_at_](const Result<raft::Index>& read) {
                     copies->asked.erase(uid);
                     if (read) copies->rested.erase(uid);
                   });
    }
  }
}

}  // namespace warren::queue_logs
