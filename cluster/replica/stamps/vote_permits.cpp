#include "cluster/replica/stamps/vote_permits.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace warren::replica {

VotePermits::VotePermits(std::shared_ptr<raft::Options> metadata,
                         std::shared_ptr<raft::Options> queues)
    : metadata_(std::move(metadata)),
      queues_(std::move(queues)),
      may_ever_vote_(queues_->may_vote) {}

VotePermit VotePermits::of(raft::NodeId node) const {
  return {std::ranges::count(metadata_->abstainers, node) == 0,
          std::ranges::count(queues_->abstainers, node) == 0};
}

void VotePermits::set(raft::NodeId node, VotePermit permit) {
  const auto set_in = [&](raft::Options& options, bool counts) {
    std::erase(options.abstainers, node);
    if (!counts) options.abstainers.push_back(node);
    if (node == options.self) options.may_vote = counts && may_ever_vote_;
  };
  set_in(*metadata_, permit.metadata);
  set_in(*queues_, permit.queues);
}

void VotePermits::forget_if(const std::function<bool(raft::NodeId)>& is_gone) {
  std::erase_if(metadata_->abstainers, is_gone);
  std::erase_if(queues_->abstainers, is_gone);
}

}  // namespace warren::replica
