#include "cluster/balancing/calm_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::balancing {

bool CalmWatch::Stalls::keeps_from_leading(bool has_stalled, Millis wait_ms, Millis now) {
  constexpr int kMostCounted = 7;
  if (has_stalled && !lasts) count = std::min(count + 1, kMostCounted);
  lasts = has_stalled;
  if (has_stalled) ended_at = now;
  if (((now - ended_at) >> kMostCounted) > wait_ms) count = 0;
  return count > 0 && ((now - ended_at) >> (count - 1)) <= wait_ms;
}

void CalmWatch::observe(const metadata::Catalogue& catalogue,
                        const membership::Standings& standings,
                        const std::function<bool(MemberId)>& has_stalled,
                        std::optional<Millis> wait_ms, Millis now) {
  using membership::Ability;
  const auto before = std::exchange(conditions_.nodes, {});
  obstacle_.clear();
  for (const auto& [id, member] : catalogue.members()) {
    if (!member.holds_copies()) continue;
    const membership::Standing standing = standings.of(id);
    Conditions::Node& node = conditions_.nodes[id];
    node.answers = standing.can(Ability::answer);
    node.is_away = !node.answers || !standing.can(Ability::take_copies);
    node.is_lost = standing.has(membership::Reason::long_absent);
    const bool stalls = node.answers && has_stalled(id);
    node.may_lead = !stalls_[id].keeps_from_leading(stalls, wait_ms.value_or(0), now) &&
                    standing.can(Ability::lead);
    if (const auto known = before.find(id);
        known == before.end() || known->second.is_away != node.is_away)
      changed_at_ = now;
    if (stalls) obstacle_ = fmt::format("the disc of {} has stalled", member.name);
    if (const auto reason = standing.why_not(Ability::lead); reason && !node.is_lost) {
      obstacle_ = fmt::format("{} {}", member.name, membership::reason_text(*reason));
      disturbed_at_ = now;
    }
  }
  std::erase_if(stalls_,
                [this](const auto& one) { return !conditions_.nodes.contains(one.first); });
  disturbed_at_ = std::max(disturbed_at_, changed_at_);

  if (!wait_ms)
    obstacle_ = "warren.rebalance_after is infinity";
  else if (obstacle_.empty() && now - disturbed_at_ < *wait_ms)
    obstacle_ = fmt::format("the disc nodes must stay up for another {} s",
                            (*wait_ms - (now - disturbed_at_)) / 1000 + 1);
  conditions_.up_to = MoveReason::emptying;
  if (wait_ms && now - changed_at_ >= *wait_ms) conditions_.up_to = MoveReason::low_space;
  if (obstacle_.empty()) conditions_.up_to = MoveReason::leader_count;
}

}  // namespace warren::balancing
