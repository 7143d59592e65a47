#include "node/broker/routing/random.h"

namespace warren::broker::routing {

void RandomMatcher::route(const RouteInput&, Matches& out) {
  constexpr std::size_t kDrawsMax = 8;
  const auto& all = bindings_.destinations();
  const auto qualifies = [&](DestId dest) {
    return local_only_ ? out.local_queue(dest) : out.present(dest);
  };
  // Among many destinations, a few draws usually find one, and each is as likely as in a full list.
  for (std::size_t draw = 0; draw < kDrawsMax && all.size() > kDrawsMax; ++draw)
    if (const DestId dest = all[out.random(all.size())].first; qualifies(dest)) return out.add(dest);
  candidates_.clear();
  for (const auto& [dest, bindings] : all)
    if (qualifies(dest)) candidates_.push_back(dest);
  if (!candidates_.empty()) out.add(candidates_[out.random(candidates_.size())]);
}

}  // namespace warren::broker::routing
