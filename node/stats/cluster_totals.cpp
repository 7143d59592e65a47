#include "node/stats/cluster_totals.h"

#include <algorithm>
#include <utility>

namespace warren::server {

void ClusterTotals::begin_round(std::int64_t wall_ms, std::set<std::string> answering,
                                bool has_majority) {
  answered_before_ = std::exchange(answering_, std::move(answering));
  if (++round_ == 1) first_ms_ = wall_ms;
  seconds_ = round_ == 1 ? 0 : static_cast<double>(wall_ms - wall_ms_) / 1000;
  wall_ms_ = wall_ms;
  // The counters are unknown if a member has left or joined, because its count since the previous
  // round is unknown.
  counters_known_ = has_majority && (round_ == 1 || answering_ == answered_before_);
  all_lengths_known_ = true;
  std::fill_n(all_sum_.begin(), TotalColumns::first_counter, 0);
}

void ClusterTotals::add(const std::string& name, Parts parts, bool lengths_known) {
  const auto [found, created] = vhosts_.try_emplace(name);
  Vhost& vhost = found->second;
  if (created && round_ > 1) vhost.track.look(TotalValues{}, 0, first_ms_ / 1000);
  std::fill_n(vhost.sum.begin(), TotalColumns::first_counter, 0);
  for (const auto& [member, now] : parts) {
    const auto last = vhost.last.find(member);
    const bool followed = round_ == 1 || answered_before_.contains(member);
    for (std::size_t i = 0; i < now.size(); ++i) {
      std::int64_t more = now[i];
      if (i >= TotalColumns::first_counter) {
        const std::int64_t before = last == vhost.last.end() ? 0 : last->second[i];
        // A counter that has decreased was reset, because its node restarted or the vhost was
        // recreated.
        more = !followed ? 0 : now[i] < before ? now[i] : now[i] - before;
      }
      vhost.sum[i] += more;
      all_sum_[i] += more;
    }
  }
  vhost.last = std::move(parts);
  all_lengths_known_ = all_lengths_known_ && lengths_known;
  record(vhost.track, vhost.sum, lengths_known);
  vhost.track.seen = round_;
}

void ClusterTotals::end_round(double share) {
  record(all_, all_sum_, all_lengths_known_);
  std::erase_if(vhosts_, [this](const auto& vhost) { return vhost.second.track.seen != round_; });
  memory_bytes_ = all_.memory_bytes();
  for (auto& [name, vhost] : vhosts_) {
    if (share < 1) vhost.track.shorten(share, wall_ms_ / 1000);
    memory_bytes_ += vhost.track.memory_bytes() + (vhost.last.size() + 1) * 2 * sizeof(TotalValues);
  }
}

void ClusterTotals::record(Track& track, TotalValues values, bool lengths_known) const {
  for (std::size_t i = 0; i < values.size(); ++i)
    if (!(i < TotalColumns::first_counter ? lengths_known : counters_known_))
      values[i] = kUnknownFigure;
  track.look(values, seconds_, wall_ms_ / 1000);
}

const Track* ClusterTotals::vhost(const std::string& name) const {
  const auto found = vhosts_.find(name);
  return found == vhosts_.end() ? nullptr : &found->second.track;
}

}  // namespace warren::server
