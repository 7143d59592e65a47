#include "cluster/lifecycle/rested_copies.h"

#include <algorithm>

namespace warren::lifecycle {

RestedCopies::RestedCopies(const replica::ReplicaNode& replica) { list_some(replica); }

void RestedCopies::list_some(const replica::ReplicaNode& replica) {
  constexpr std::size_t kAtOnce = 1'000;
  const auto uids = replica.groups(listed_to_, kAtOnce);
  listed_to_ = uids.size() < kAtOnce ? kAllListed : uids.back();
  for (const storage::GroupUid uid : uids)
    if (uid != replica::kMetadataGroup && replica.core(uid)->config().voters.size() <= 2)
      copies_->rested.insert(copies_->rested.end(), uid);
}

void RestedCopies::tick(replica::ReplicaNode& replica) {
  constexpr std::size_t kLooks = 500, kReadsAtOnce = 64;
  list_some(replica);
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

}  // namespace warren::lifecycle
