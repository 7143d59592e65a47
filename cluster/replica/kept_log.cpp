#include "cluster/replica/kept_log.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

using raft::Index;

namespace {

/// Null unless this member leads, and `node` can still catch up from the log.
const raft::Progress* progress_in_log(const raft::Core& core, raft::NodeId node) {
  const raft::Progress* progress = core.progress(node);
  const bool in_log = progress != nullptr && progress->state() != raft::Progress::State::snapshot &&
                      progress->next() > core.log().base_index();
  return in_log ? progress : nullptr;
}

}  // namespace

KeptLog::State& KeptLog::state() {
  if (!state_) state_ = std::make_unique<State>();
  return *state_;
}

void KeptLog::appended(const raft::Entry& entry) {
  State& known = state();
  if (entry.index < known.first || entry.index > known.first + known.sizes.size())
    known.first = entry.index;
  known.sizes.resize(entry.index - known.first);
  known.sizes.push_back(static_cast<std::uint32_t>(entry.bytes()));
}

void KeptLog::clear() {
  if (state_) budget_.remove(state_->share);
  state_.reset();
  waits_ = false;
}

Index KeptLog::shorten(const raft::Core& core, const PeerTable& peers, Index checkpoint, Keep keep,
                       Index laggard_entries) {
  waits_ = false;
  if (size() == 0) return checkpoint;
  if (keep != Keep::for_all_members) trailing_ = 0;
  Index to = checkpoint - std::min<Index>(checkpoint, trailing_);
  std::vector<Laggard> laggards;
  bool catches_up = false;
  if (core.role() == raft::Role::leader && keep != Keep::nothing) {
    for (const raft::NodeId node : core.config().members()) {
      const raft::Progress* progress = progress_in_log(core, node);
      if (progress == nullptr || progress->match() >= checkpoint) continue;
      if (keep == Keep::for_running_members && peers.suspected(node)) continue;
      const Index behind = checkpoint - progress->match();
      if (behind >= laggard_entries && !waits_for(node, behind, laggards)) continue;
      waits_ |= progress->match() < to;
      catches_up |= !peers.suspected(node);
      to = std::min(to, progress->match());
    }
  }
  state_->laggards = std::move(laggards);
  if (!catches_up) state_->snapshot_bytes = 0;
  to = std::clamp(state_->first - 1, to, checkpoint);
  if (to < state_->first) return to;
  std::vector<std::uint32_t>& sizes = state_->sizes;
  const Index dropped = std::min<Index>(to + 1 - state_->first, sizes.size());
  sizes.erase(sizes.begin(), sizes.begin() + static_cast<std::ptrdiff_t>(dropped));
  sizes.shrink_to_fit();
  state_->first = to + 1;
  if (sizes.empty()) clear();
  return to;
}

/// Much may have been appended while the member got its snapshot. Without those entries it would
/// need another snapshot, and so on.
bool KeptLog::waits_for(raft::NodeId node, Index behind, std::vector<Laggard>& laggards) const {
  const std::vector<Laggard>& former = *state_->laggards;
  const auto before = std::ranges::find(former, node, &Laggard::node);
  Laggard now{node, behind};
  if (before != former.end() && behind >= before->behind)
    now = {node, before->behind, before->chances - 1};
  laggards.push_back(now);
  return now.chances > 0;
}

void KeptLog::count(Group& group, Index checkpoint, const LiveEntries* live) {
  if (!state_) return;
  static const std::vector<Index> kNoEntries;
  const std::vector<Index>& some = live != nullptr && live->some ? *live->some : kNoEntries;
  const Index last = live != nullptr ? live->floor(checkpoint) : checkpoint;
  auto next_live = std::ranges::lower_bound(some, state_->first);
  std::uint64_t bytes = 0;
  Index index = state_->first;
  for (auto size = state_->sizes.begin(); size != state_->sizes.end() && index <= last;
       ++size, ++index) {
    if (live != nullptr && live->set && live->set->next(index) == index) continue;
    while (next_live != some.end() && *next_live < index) ++next_live;
    if (next_live == some.end() || *next_live != index) bytes += *size;
  }
  // Snapshots are throttled and consumers are not, so a queue may be much faster than its snapshot.
  constexpr std::uint64_t kKeptPerDeliveredByte = 16;
  budget_.count(state_->share, group, bytes,
                bytes <= kKeptPerDeliveredByte * state_->snapshot_bytes);
}

bool KeptLog::has_served(const raft::Core& core, Index checkpoint) const {
  if (!waits_) return false;
  if (core.role() != raft::Role::leader) return core.leader() != raft::kNoNode;
  return std::ranges::all_of(core.config().members(), [&](raft::NodeId node) {
    const raft::Progress* progress = progress_in_log(core, node);
    return progress == nullptr || progress->match() >= checkpoint;
  });
}

}  // namespace warren::replica
