#include "cluster/balancing/move_schedule.h"

#include <algorithm>
#include <utility>

namespace warren::balancing {

using placement::Traffic;

namespace {

constexpr std::uint64_t kSmallCopy = 1 << 20;
constexpr std::size_t kMostUpcoming = 1024, kMostActive = 1024;

constexpr std::size_t kLeastWindow = 8, kMostCopies = 64, kMostLeaders = 128;

/// The moves in which one node may take part at a time. A large plan gets wider windows, because it
/// would otherwise take hours.
Traffic window_for(const placement::Plan& plan, std::uint64_t rate) {
  return {std::clamp(plan.moves.size() / 16, kLeastWindow, kMostLeaders),
          std::clamp(plan.moves.size() / 64, kLeastWindow, kMostCopies), rate};
}

/// A copy burdens two nodes, and a confirm needs two of three. Few confirms wait if the moves that
/// can wait themselves use only this many senders' worth of the rate.
std::uint64_t lanes_for(const placement::Plan& plan) {
  return std::max<std::uint64_t>(plan.nodes.size() / 4, 1);
}

bool needs_lane(const Move& move) {
  return move.bytes >= kSmallCopy && !is_required(move.reason) &&
         move.reason != MoveReason::low_space;
}

bool admits(const Traffic& window, const Traffic& used, const Move& move) {
  constexpr std::size_t kLargeRebuilds = 4;
  if (move.kind == Move::Kind::leader) return used.leaders < window.leaders;
  const bool has_bandwidth = move.bytes < kSmallCopy || used.bytes < window.bytes;
  if (is_required(move.reason))
    return used.copies < kLargeRebuilds || (used.copies < kMostCopies && has_bandwidth);
  return used.copies < window.copies && has_bandwidth;
}

}  // namespace

MoveSchedule::MoveSchedule(DiscLedger& discs, LeaderOf leader_of)
    : discs_(discs), leader_of_(std::move(leader_of)) {}

void MoveSchedule::replace(placement::Plan plan, Millis now) {
  plan_ = std::move(plan);
  next_ = 0;
  upcoming_.clear();
  failed_.clear();
  has_successes_ = false;
  // An operator, a queue's leader or an earlier balancer has begun these.
  for (const Move& move : plan_.under_way)
    if (move.bytes >= kSmallCopy)
      active_.try_emplace(move.uid, Active{move, move.bytes, now, true});
}

std::uint64_t MoveSchedule::reserve_of(MemberId node) const {
  const placement::NodeFigures* figures = plan_.find_node(node);
  return figures == nullptr ? 0 : figures->reserve;
}

void MoveSchedule::begin_moves(bool only_required, std::uint64_t rate, Millis now) {
  while (upcoming_.size() < kMostUpcoming && next_ < plan_.moves.size())
    upcoming_.push_back(plan_.moves[next_++]);
  const Traffic window = window_for(plan_, rate);
  TrafficByNode sending, receiving;
  add_moves_under_way(sending, receiving);
  std::uint64_t in_lanes = 0;
  for (const auto& [uid, active] : active_)
    if (needs_lane(active.move)) in_lanes += std::min(active.bytes_left, rate / 2);
  std::set<QueueId> postponed;
  const auto must_wait = [&](const Move& move) {
    return (only_required && !is_required(move.reason)) || active_.size() >= kMostActive ||
           active_.contains(move.uid) || postponed.contains(move.uid) ||
           (needs_lane(move) && in_lanes >= lanes_for(plan_) * (rate / 2)) ||
           !admits(window, sending[move.sender], move) || !admits(window, receiving[move.to], move);
  };
  const auto fits = [&](const Move& move) {
    return move.kind == Move::Kind::leader ||
           copy_fits(move.bytes + receiving[move.to].bytes, discs_.space(move.to).room,
                     reserve_of(move.to), move.reason);
  };
  std::erase_if(upcoming_, [&](const Move& move) {
    if (!failed_.contains(move.uid)) {
      if (must_wait(move) || (!fits(move) && receiving[move.to].copies > 0)) {
        postponed.insert(move.uid);
        return false;
      }
      if (fits(move)) {
        active_[move.uid] = {move, move.bytes, now};
        if (needs_lane(move)) in_lanes += std::min(move.bytes, rate / 2);
        sending[move.sender].add(move, move.bytes);
        receiving[move.to].add(move, move.bytes);
      } else {
        failed_.insert(move.uid);
      }
    }
    plan_.sent[move.sender].remove(move);
    plan_.received[move.to].remove(move);
    return true;
  });
}

void MoveSchedule::review(Millis now) {
  constexpr Millis kPatienceMs = 10'000;
  auto incoming = incoming_bytes();
  for (auto at = active_.begin(); at != active_.end();) {
    Active& active = at->second;
    Move& move = active.move;
    const bool has_arrived = move.kind == Move::Kind::leader && leader_of_(move.uid) == move.to;
    if (has_arrived || now - active.heard_at > kPatienceMs) {
      at = finish(at, has_arrived, now);
      continue;
    }
    // The queue or its neighbours have grown since the move began.
    if (active.is_ordered && move.reason != MoveReason::missing_copy &&
        move.reason != MoveReason::reversal && active.bytes_left >= kSmallCopy &&
        discs_.space(move.to).room < incoming[move.to] + reserve_of(move.to) / 4) {
      incoming[move.to] -= active.bytes_left;
      failed_.insert(move.uid);
      active = {
          {move.uid, move.kind, MoveReason::reversal, move.to, move.from, move.sender}, 0, now};
    }
    ++at;
  }
}

void MoveSchedule::fill(std::map<MemberId, Request>& requests) {
  for (auto& [uid, active] : active_) {
    const auto request = requests.find(leader_of_(uid));
    if (request == requests.end()) continue;
    if (!std::exchange(active.is_ordered, true))
      request->second.orders.push_back(active.move);
    else if (active.move.kind == Move::Kind::copy)
      request->second.watched.push_back(active.move);
  }
}

void MoveSchedule::note_progress(const MoveProgress& progress, Millis now) {
  const auto active = active_.find(progress.uid);
  if (active == active_.end() || !active->second.is_ordered) return;
  active->second.heard_at = now;
  active->second.bytes_left = progress.bytes_left;
  if (progress.state != MoveProgress::State::running)
    finish(active, progress.state == MoveProgress::State::done, now);
}

MoveSchedule::ActiveMoves::iterator MoveSchedule::finish(ActiveMoves::iterator active,
                                                         bool has_succeeded, Millis now) {
  const Move& move = active->second.move;
  has_successes_ = has_successes_ || has_succeeded;
  if (!has_succeeded || move.reason == MoveReason::reversal) {
    failed_.insert(move.uid);
    ++totals_.failed;
  } else if (move.kind == Move::Kind::leader) {
    ++totals_.leaders;
  } else {
    ++totals_.copies;
    totals_.bytes += move.bytes;
    if (discs_.knows(move.from)) discs_.note_removal(move.from, move.bytes, now);
  }
  return active_.erase(active);
}

std::size_t MoveSchedule::moves_left() const {
  return active_.size() + upcoming_.size() + plan_.moves.size() - next_;
}

std::set<QueueId> MoveSchedule::queues_under_way() const {
  std::set<QueueId> queues;
  for (const auto& [uid, active] : active_) queues.insert(queues.end(), uid);
  return queues;
}

std::map<MemberId, std::uint64_t> MoveSchedule::incoming_bytes() const {
  std::map<MemberId, std::uint64_t> bytes;
  for (const auto& [uid, active] : active_) bytes[active.move.to] += active.bytes_left;
  return bytes;
}

void MoveSchedule::add_moves_under_way(TrafficByNode& sending, TrafficByNode& receiving) const {
  for (const auto& [uid, active] : active_) {
    sending[active.move.sender].add(active.move, active.bytes_left);
    receiving[active.move.to].add(active.move, active.bytes_left);
  }
}

std::uint64_t MoveSchedule::bytes_left() const {
  std::uint64_t bytes = 0;
  for (const auto& [node, traffic] : plan_.sent) bytes += traffic.bytes;
  for (const auto& [uid, active] : active_) bytes += active.bytes_left;
  return bytes;
}

/// A window of moves takes about a second, however small they are.
Millis MoveSchedule::expected_ms(std::uint64_t rate) const {
  const Traffic window = window_for(plan_, rate);
  TrafficByNode sending = plan_.sent, receiving = plan_.received;
  add_moves_under_way(sending, receiving);
  std::uint64_t seconds =
      std::ranges::any_of(upcoming_, needs_lane) ? bytes_left() / rate / lanes_for(plan_) : 0;
  for (const TrafficByNode* nodes : {&sending, &receiving})
    for (const auto& [node, left] : *nodes)
      seconds =
          std::max<std::uint64_t>(seconds, left.bytes / window.bytes + left.copies / window.copies +
                                               left.leaders / window.leaders);
  return static_cast<Millis>(seconds + 1) * 1000;
}

std::vector<ListedMove> MoveSchedule::first_moves(std::size_t most) const {
  std::vector<ListedMove> listed;
  for (auto at = active_.begin(); at != active_.end() && listed.size() < most; ++at)
    listed.push_back({at->second.move, true, at->second.bytes_left});
  for (std::size_t at = 0; at < upcoming_.size() && listed.size() < most; ++at)
    listed.push_back({upcoming_[at], false, upcoming_[at].bytes});
  for (std::size_t at = next_; at < plan_.moves.size() && listed.size() < most; ++at)
    listed.push_back({plan_.moves[at], false, plan_.moves[at].bytes});
  return listed;
}

}  // namespace warren::balancing
