#include "cluster/replica/recent_tails.h"

#include <string>
#include <utility>

namespace warren::replica {

raft::Slice RecentTails::share(raft::Slice body) {
  // Only the state machine knows where a head ends, so a tail begins well behind any head.
  constexpr std::size_t kHeadBytes = 128, kSample = 256;
  const std::string_view bytes = body.bytes;
  if (bytes.size() < kLeastBytes || body.owner == nullptr) return body;
  std::erase_if(known_, [](const Known& known) { return known.owner.expired(); });
  int comparisons_left = 4;  // many nearly equal entries must not make a search slow
  for (auto it = known_.rbegin(); it != known_.rend() && comparisons_left > 0; ++it) {
    const std::string_view tail = it->tail;
    if (tail.size() > bytes.size() || bytes.size() - tail.size() > 2 * kHeadBytes) continue;
    std::shared_ptr<const void> owner = it->owner.lock();  // another thread may release it
    if (owner == nullptr || !bytes.ends_with(tail.substr(tail.size() - kSample))) continue;
    --comparisons_left;
    if (!bytes.ends_with(tail)) continue;
    auto parts = std::make_shared<const std::pair<std::string, std::shared_ptr<const void>>>(
        std::string(bytes.substr(0, bytes.size() - tail.size())), std::move(owner));
    const std::string_view head = parts->first;
    return {std::move(parts), head, tail};
  }
  if (known_.size() == kMost) known_.erase(known_.begin());
  known_.push_back({body.owner, bytes.substr(kHeadBytes)});
  return {std::move(body.owner), bytes.substr(0, kHeadBytes), bytes.substr(kHeadBytes)};
}

}  // namespace warren::replica
