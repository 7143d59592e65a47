#include "cluster/replica/liveness.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace warren::replica {
namespace {

constexpr double kSmoothing = 1.0 / 16;
/// A longer pause between two evaluations means that this node itself stood still.
constexpr Millis kOwnPauseMs = 150;

std::uint64_t at(const std::map<raft::NodeId, std::uint64_t>& map, raft::NodeId node) {
  auto found = map.find(node);
  return found == map.end() ? 0 : found->second;
}

}  // namespace

void SilenceDetector::heartbeat(Millis now, const LivenessOptions& options) {
  last_ = now;
  if (last_heartbeat_ != 0) {
    // A silence that was taken for death teaches no more than one that nearly was: an outage is not the network's way.
    auto gap = static_cast<double>(std::min(now - last_heartbeat_, threshold(options)));
    deviation_ms_ += (std::abs(gap - gap_ms_) - deviation_ms_) * kSmoothing;
    gap_ms_ += (gap - gap_ms_) * kSmoothing;
  }
  last_heartbeat_ = now;
}

Millis SilenceDetector::threshold(const LivenessOptions& options) const {
  auto estimate = static_cast<Millis>(4 * gap_ms_ + 6 * deviation_ms_);
  return std::clamp(estimate, options.suspect_floor_ms, options.suspect_ceiling_ms);
}

void PeerTable::add(raft::NodeId peer, Millis now) { peers_.try_emplace(peer, Peer(now)); }

void PeerTable::keep_only(const std::vector<raft::NodeId>& peers) {
  std::erase_if(peers_, [&](const auto& item) {
    return std::find(peers.begin(), peers.end(), item.first) == peers.end();
  });
}

void PeerTable::set_digests(std::map<raft::NodeId, std::uint64_t> led,
                            std::map<raft::NodeId, std::uint64_t> followed) {
  for (auto& [node, peer] : peers_) {
    peer.led = at(led, node);
    peer.followed = at(followed, node);
  }
}

std::vector<PeerTable::Due> PeerTable::due(Millis now) {
  std::vector<Due> out;
  for (auto& [node, peer] : peers_) {
    if (now < peer.next_heartbeat) continue;
    peer.next_heartbeat = now + options_.heartbeat_ms;
    out.push_back({node, Heartbeat{now, peer.led}});
  }
  return out;
}

std::vector<raft::NodeId> PeerTable::evaluate(Millis now) {
  // One interval of each pause counts, so that a node with nothing but long turns still notices a death.
  constexpr Millis kIntervalMs = 20;
  const Millis gap = last_evaluation_ == 0 ? 0 : now - last_evaluation_;
  const Millis pause = gap > kOwnPauseMs ? gap - kIntervalMs : 0;
  last_evaluation_ = now;
  std::vector<raft::NodeId> out;
  for (auto& [node, peer] : peers_) {
    peer.silence.excuse(pause, now);
    peer.unanswered_since = std::min(now, peer.unanswered_since + pause);
    if (now - peer.unanswered_since > 2 * peer.silence.threshold(options_) + peer.round_trip)
      set_present(node, peer, false, now);
    if (peer.suspected || !peer.silence.silent(now, options_)) continue;
    on_down(node, now);
    out.push_back(node);
  }
  return out;
}

void PeerTable::set_present(raft::NodeId node, Peer& peer, bool present, Millis now) {
  if (present) peer.unanswered_since = now;
  if (present == (peer.absent_since == 0)) return;
  peer.absent_since = present ? 0 : std::max<Millis>(now, 1);
  if (std::find(changed_.begin(), changed_.end(), node) == changed_.end()) changed_.push_back(node);
}

Millis PeerTable::absent_since(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.absent_since;
}

Millis PeerTable::present_ms(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.absent_since != 0) return 0;
  return found->second.silence.last_ms();
}

bool PeerTable::doubts(Millis now) {
  bool news = false;
  for (auto& [node, peer] : peers_) {
    const Millis lately = now - 3 * options_.heartbeat_ms;
    const bool leads = peer.heard > lately, follows = peer.confirmed > lately;
    news |= std::exchange(peer.vouches_as_leader, leads) && !leads;
    news |= std::exchange(peer.vouches_as_follower, follows) && !follows;
  }
  return news;
}

PeerTable::Life PeerTable::on_frame(raft::NodeId peer, std::uint64_t incarnation, Millis now) {
  auto found = peers_.find(peer);
  if (found == peers_.end()) return Life::same;
  if (incarnation < found->second.incarnation) return Life::stale;
  bool news = std::exchange(found->second.incarnation, incarnation) != incarnation;
  if (std::exchange(found->second.suspected, false)) set_present(peer, found->second, true, now);
  found->second.silence.heard(now);
  return news ? Life::restarted : Life::same;
}

HeartbeatReply PeerTable::on_heartbeat(raft::NodeId peer, const Heartbeat& heartbeat, Millis now) {
  auto found = peers_.find(peer);
  if (found == peers_.end()) return {heartbeat.sent_ms, 0};
  found->second.silence.heartbeat(now, options_);
  found->second.disc_ms = heartbeat.disc_ms;
  if (heartbeat.led_digest == found->second.followed) found->second.heard = now;
  return {heartbeat.sent_ms, found->second.followed};
}

void PeerTable::on_reply(raft::NodeId peer, const HeartbeatReply& reply, Millis now) {
  auto found = peers_.find(peer);
  if (found == peers_.end() || reply.sent_ms > now) return;
  set_present(peer, found->second, true, now);
  found->second.answered(now, now - reply.sent_ms, options_);
  if (reply.followed_digest == found->second.led) {
    found->second.confirmed = std::max(found->second.confirmed, reply.sent_ms);
  }
}

void PeerTable::Peer::answered(Millis now, Millis took, const LivenessOptions& options) {
  // Somebody stood still: all that waited comes together, and tells of the pause, not of the way.
  if (now - std::exchange(answered_at, now) < options.heartbeat_ms / 2) return;
  answers[answer++ % answers.size()] = took;
  auto sorted = answers;
  std::nth_element(sorted.begin(), sorted.begin() + sorted.size() / 2, sorted.end());
  round_trip = sorted[sorted.size() / 2];
}

bool PeerTable::on_down(raft::NodeId peer, Millis now) {
  auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.suspected) return false;
  found->second.suspected = true;
  set_present(peer, found->second, false, now);
  found->second.heard = 0;
  found->second.disc_ms = 0;
  found->second.crowded_until = 0;  // what waited is lost
  return true;
}

bool PeerTable::suspected(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found != peers_.end() && found->second.suspected;
}

std::uint64_t PeerTable::incarnation(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.incarnation;
}

bool PeerTable::answers(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found != peers_.end() && found->second.incarnation != 0 && !found->second.suspected;
}

Millis PeerTable::silence_ms(raft::NodeId peer, Millis now) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.silence.silence_ms(now);
}

Millis PeerTable::heard_ms(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.heard;
}

Millis PeerTable::patience_ms(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.silence.threshold(options_);
}

Millis PeerTable::round_trip_ms(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.round_trip;
}

Millis PeerTable::disc_ms(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.disc_ms;
}

Millis PeerTable::slowest_disc_ms() const {
  Millis slowest = own_disc_ms_;
  for (const auto& [node, peer] : peers_) slowest = std::max(slowest, peer.disc_ms);
  return slowest;
}

bool PeerTable::crowded(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found != peers_.end() && found->second.crowded_until != 0;
}

void PeerTable::look_at_backlogs(Millis now, const std::function<std::size_t(raft::NodeId)>& unsent) {
  for (auto& [node, peer] : peers_) {
    // What has left this node is still on its way, and so is the answer.
    if (unsent(node) > kBacklogBytes) peer.crowded_until = now + 2 * (peer.round_trip + options_.heartbeat_ms);
    if (now >= peer.crowded_until) peer.crowded_until = 0;
  }
}

Millis PeerTable::confirmed_ms(raft::NodeId peer) const {
  auto found = peers_.find(peer);
  return found == peers_.end() ? 0 : found->second.confirmed;
}

}  // namespace warren::replica
