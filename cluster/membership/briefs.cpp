#include "cluster/membership/briefs.h"

#include <utility>

namespace warren::membership {

void Briefs::up(std::uint64_t member) { members_[member] = {}; }

void Briefs::down(std::uint64_t member) {
  members_.erase(member);
  collect_lost();
}

std::vector<std::uint64_t> Briefs::due(Millis now) {
  std::vector<std::uint64_t> out;
  for (auto& [id, member] : members_)
    if (now >= member.ask_at && !std::exchange(member.asked, true)) out.push_back(id);
  return out;
}

void Briefs::put(std::uint64_t member, NodeBrief brief, Millis now) {
  const auto found = members_.find(member);
  if (found == members_.end()) return;
  if (is_overtaken(brief, found->second, now)) {
    found->second.asked = false;
    return;
  }
  found->second = {std::move(brief), now, true, false, now + kRefresh};
  collect_lost();
}

/// No call waits for longer than kRefresh. The limit keeps a brief of a former process from hiding
/// those of the next one.
bool Briefs::is_overtaken(const NodeBrief& brief, const Member& member, Millis now) {
  return member.known && now - member.at < kRefresh && brief.started_ms == member.brief.started_ms &&
         brief.sequence < member.brief.sequence;
}

void Briefs::missed(std::uint64_t member, Millis now) {
  const auto found = members_.find(member);
  if (found == members_.end()) return;
  found->second.asked = false;
  found->second.ask_at = now + kRetry;
}

const NodeBrief* Briefs::find(std::uint64_t member, Millis now) const {
  const auto found = members_.find(member);
  const bool fresh = found != members_.end() && found->second.known && now - found->second.at <= kOldest;
  return fresh ? &found->second.brief : nullptr;
}

bool Briefs::set_lost_here(std::vector<std::uint64_t> members) {
  if (members == lost_here_) return false;
  lost_here_ = std::move(members);
  collect_lost();
  return true;
}

void Briefs::collect_lost() {
  lost_ = {lost_here_.begin(), lost_here_.end()};
  for (const auto& [id, member] : members_)
    lost_.insert(member.brief.lost_entries.begin(), member.brief.lost_entries.end());
}

Standing Briefs::reported_standing(std::uint64_t member, Millis now) const {
  Standing standing;
  if (const NodeBrief* brief = find(member, now))
    standing.set(Reason::stopping, brief->stops)
        .set(Reason::maintenance, brief->in_maintenance)
        .set(Reason::cut, brief->is_cut);
  return standing.set(Reason::lost_entries, lost_.contains(member));
}

}  // namespace warren::membership
