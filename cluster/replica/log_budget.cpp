#include "cluster/replica/log_budget.h"

#include <algorithm>
#include <utility>

#include "cluster/replica/replica_node.h"

namespace warren::replica {

namespace {

/// The number of members that this leader cannot bring up to date from its log.
std::ptrdiff_t members_behind_log(const raft::Core& core) {
  return std::ranges::count_if(core.config().members(), [&core](raft::NodeId node) {
    const raft::Progress* progress = core.progress(node);
    return progress != nullptr && progress->match() < core.log().base_index();
  });
}

}  // namespace

LogBudget& LogBudget::of(ReplicaNode& node) { return node.context_.budget; }

void LogBudget::count(Share& share, Group& group, std::uint64_t bytes, bool for_snapshot) {
  // A share takes memory, and most idle groups keep just the record of their last acknowledgement.
  constexpr std::uint64_t kCountedBytesMin = 256;
  remove(share);
  if (bytes < kCountedBytesMin) return;
  Pool& pool = for_snapshot ? for_snapshots_ : ordinary_;
  pool.bytes += bytes;
  share = {pool.shares.emplace(bytes, &group), true, for_snapshot};
}

void LogBudget::remove(Share& share) {
  if (!std::exchange(share.counted, false)) return;
  Pool& pool = share.for_snapshot ? for_snapshots_ : ordinary_;
  pool.bytes -= share.at->first;
  pool.shares.erase(share.at);
}

LogBudget::Pool* LogBudget::overfull_pool() {
  // Even a full disc leaves enough for followers that are a moment behind.
  const std::uint64_t allowed = std::max(room_ / 2, bytes_max_ / 16);
  if (ordinary_.bytes > std::min(allowed, bytes_max_)) return &ordinary_;
  return bytes() > allowed ? &for_snapshots_ : nullptr;
}

void LogBudget::enforce() {
  constexpr std::size_t kEntriesPerCall = 65'536, kEntriesPerGroup = 512;
  for (std::size_t work = 0; work < kEntriesPerCall; work += kEntriesPerGroup) {
    const Pool* pool = overfull_pool();
    if (pool == nullptr) return;
    Group& group = *pool->shares.rbegin()->second;
    if (group.checkpoint_inflight_) return;  // the end of that checkpoint calls this function again
    work += group.kept_.size();
    if (group.durable_live_ && group.durable_live_->some) work += group.durable_live_->some->size();
    const std::uint64_t before = bytes();
    const std::ptrdiff_t behind = members_behind_log(group.core());
    const std::size_t snapshots = group.transfers_.size();
    group.compact(Keep::for_running_members);
    if (bytes() >= before) group.compact(Keep::nothing);
    if (members_behind_log(group.core()) > behind || group.transfers_.size() < snapshots)
      ++overflows_;
  }
}

}  // namespace warren::replica
