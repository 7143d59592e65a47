#include "cluster/lifecycle/member_expiry.h"

#include <algorithm>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::lifecycle {

namespace {

/// The briefs of the members that answer.
using Testimony = std::vector<std::pair<const MemberExpiry::Peer*, membership::NodeBrief>>;

/// The leader agrees, and is a voter. One member that hears or needs the node overrules all others.
bool is_removal_agreed(const MemberExpiry::View& view, const Testimony& testimony,
                       const MemberExpiry::Peer& gone) {
  if (!gone.has_vanished || gone.answers) return false;
  const std::string node_id = membership::to_hex(gone.member.node_id);
  std::size_t agreeing = 1;
  for (const auto& [peer, brief] : testimony) {
    if (brief.hears->contains(gone.member.name)) return false;
    for (const auto& [id, obstacle] : brief.vanished) {
      if (id != node_id) continue;
      if (!obstacle.empty()) return false;
      agreeing += peer->votes ? 1 : 0;
    }
  }
  return raft::is_majority(agreeing,
                           1 + std::ranges::count(view.peers, true, &MemberExpiry::Peer::votes));
}

}  // namespace

MemberExpiry::MemberExpiry(Links links) : links_(std::move(links)) {}

void MemberExpiry::tick(Millis limit_ms) {
  constexpr Millis kIntervalMs = 500;
  if (links_.now() - measured_at_ < kIntervalMs) return;
  const View view = links_.view();
  measure(view);
  const bool misses_one = view.leads && links_.now() >= retry_at_ &&
                          std::ranges::any_of(view.peers, &Peer::has_vanished);
  if (inquiry_ || (!misses_one && first_expired(view, limit_ms) == nullptr)) return;
  std::vector<std::string> names;
  for (const Peer& peer : view.peers)
    if (peer.answers) names.push_back(peer.member.name);
  if (names.empty()) return conclude({}, limit_ms);
  inquiry_ = std::make_shared<char>();
  links_.ask_briefs(names, [this, limit_ms,
                            inquiry = std::weak_ptr<char>(inquiry_)](const Host::Answers& briefs) {
    if (inquiry.expired()) return;
    inquiry_.reset();
    conclude(briefs, limit_ms);
  });
}

void MemberExpiry::app_stopped() {
  absent_ms_.clear();
  was_whole_ = false;
  inquiry_.reset();
}

/// A silent disc node or witness may be cut off together with the RAM node, and still hear it.
void MemberExpiry::measure(const View& view) {
  constexpr Millis kStallMs = 2'000;
  const Millis now = links_.now();
  const Millis elapsed = now - std::exchange(measured_at_, now);
  const bool is_whole = view.has_majority && std::ranges::all_of(view.peers, [](const Peer& peer) {
                          return peer.member.ram || peer.answers;
                        });
  const bool counts = std::exchange(was_whole_, is_whole) && is_whole && elapsed < kStallMs;
  undisturbed_ms_ = counts ? undisturbed_ms_ + elapsed : 0;
  std::map<std::uint64_t, Millis> absent;
  for (const Peer& peer : view.peers) {
    if (!peer.member.ram || peer.answers || peer.is_connected) continue;
    const auto known = absent_ms_.find(peer.member.id);
    absent[peer.member.id] = known == absent_ms_.end() ? 0 : known->second + (counts ? elapsed : 0);
  }
  absent_ms_ = std::move(absent);
}

/// A node that has returned during a disturbance gets time to connect after it.
const MemberExpiry::Peer* MemberExpiry::first_expired(const View& view, Millis limit_ms) const {
  constexpr Millis kReconnectMs = 60'000;
  if (limit_ms == 0 || !view.leads || undisturbed_ms_ < std::min(limit_ms, kReconnectMs))
    return nullptr;
  for (const Peer& peer : view.peers)
    if (const auto found = absent_ms_.find(peer.member.id);
        found != absent_ms_.end() && found->second >= limit_ms)
      return &peer;
  return nullptr;
}

/// The view is read again, because this node may have stalled while it waited for the briefs.
void MemberExpiry::conclude(const Host::Answers& briefs, Millis limit_ms) {
  const View view = links_.view();
  measure(view);
  Testimony testimony;
  for (const Peer& asked : view.peers) {
    if (!asked.answers) continue;
    const auto answer = briefs.find(asked.member.name);
    if (answer == briefs.end()) return;
    const auto brief = membership::brief_from_json(answer->second);
    if (!brief || !brief->hears) return;
    for (const Peer& peer : view.peers)
      if (brief->hears->contains(peer.member.name)) absent_ms_.erase(peer.member.id);
    testimony.emplace_back(&asked, *brief);
  }
  if (view.leads && view.has_majority && !view.is_changing && links_.now() >= retry_at_)
    for (const Peer& peer : view.peers)
      if (is_removal_agreed(view, testimony, peer)) return remove(peer.member, Cause::vanished);
  const Peer* expired = first_expired(view, limit_ms);
  if (expired == nullptr) return;
  constexpr Millis kRetryMs = 60'000;  // in case the removal fails
  absent_ms_[expired->member.id] = limit_ms - kRetryMs;
  remove(expired->member, Cause::absent_ram_node);
}

void MemberExpiry::remove(const metadata::MemberDef& member, Cause cause) {
  constexpr Millis kPauseMs = 5'000;
  inquiry_ = std::make_shared<char>();
  links_.forget(member, cause, [this, inquiry = std::weak_ptr<char>(inquiry_)] {
    if (inquiry.expired()) return;
    inquiry_.reset();
    retry_at_ = links_.now() + kPauseMs;
  });
}

}  // namespace warren::lifecycle
