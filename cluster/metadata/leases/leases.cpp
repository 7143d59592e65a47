#include "cluster/metadata/leases/leases.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "cluster/raft/mutant.h"

namespace warren::metadata {

namespace {

constexpr Millis kRenewLeaseMs = 160;
constexpr Millis kAskForFloorsMs = 20;

/// The time after which another node's grant has expired, allowing for coarse and drifting clocks.
constexpr Millis with_clock_margin(Millis length) { return length + length / 64 + 10; }

}  // namespace

Leases::Leases(raft::NodeId self, std::uint64_t incarnation, Links links)
    : self_(self),
      incarnation_(incarnation),
      links_(std::move(links)),
      forgotten_until_(links_.clock.steady_ms() + with_clock_margin(kLeaseMaxMs)) {}

void Leases::stop() {
  const Millis now = links_.clock.steady_ms();
  if (is_running_ && observe(now)) {
    const std::string frame = encode_lease_frame(report(LeaseFrame::Kind::release, now));
    for (const auto& [node, last] : reports_)
      if (node != self_) links_.send(node, frame);
  }
  is_running_ = false;
  holder_ = {};
  for (const Waiter& waiter : std::exchange(waiting_, {})) waiter.done();
}

/// Reads the state of the group. Returns false if there is no group.
bool Leases::observe(Millis now) {
  const raft::Core* core = links_.core();
  if (core == nullptr) return false;
  const bool has_applied = log_.applied != core->applied_index();
  log_ = {core->applied_index(), core->commit_index(), core->promised(),
          core->effective() ? core->term() : log_.led_term};
  is_alone_ = core->config().single() && core->config().is_voter(self_) && !core->config_pending();
  while (!former_configs_.empty() && former_configs_.front().until <= now)
    former_configs_.pop_front();
  if (!has_applied) return true;
  has_news_ = true;
  const auto [index, config] = core->config_at(log_.applied);
  if (index == config_index_) return true;
  const bool is_next = core->config_at(index - 1).first == config_index_;
  former_configs_.push_back(
      {is_next ? config_ : raft::KeptConfig(), index, now + with_clock_margin(kLeaseMaxMs)});
  config_ = config;
  config_index_ = index;
  renew_at_ = 0;
  return true;
}

void Leases::turn() {
  const Millis now = links_.clock.steady_ms();
  if (!observe(now)) return;
  if (is_running_ && !is_alone_ && now >= renew_at_) {
    renew_at_ = now + kRenewLeaseMs;
    request(true, now);
  }
  if (std::exchange(has_news_, false)) holder_.update(*config_, log_.applied, now);
  if (is_held())
    lapsed_at_ = 0;
  else if (lapsed_at_ == 0)
    lapsed_at_ = now;
  end_waits(now);
  if (waiting_.empty() || now < ask_at_) return;
  ask_at_ = now + kAskForFloorsMs;
  request(false, now);
}

bool Leases::on_frame(raft::NodeId from, std::string_view bytes) {
  auto frame = decode_lease_frame(bytes);
  if (!frame) return false;
  const Millis now = links_.clock.steady_ms();
  if (!observe(now)) return true;
  const LeaseFrame& got = reports_[from] = std::move(*frame);
  if (got.kind == LeaseFrame::Kind::request) {
    links_.send(from, encode_lease_frame(grant(from, got, now)));
  } else if (got.kind == LeaseFrame::Kind::release) {
    granted_.erase(from);
  } else if (is_running_ && got.incarnation == incarnation_ && got.requested_at <= now) {
    holder_.on_reply(from, got, now);
    has_news_ = true;
  }
  return true;
}

// ---- this node's lease --------------------------------------------------------------------------

/// Without `wants_grants`, the voters only report their floors.
void Leases::request(bool wants_grants, Millis now) {
  std::set<raft::NodeId> voters;
  const auto add = [&voters](const raft::Config& config) {
    voters.insert(config.voters.begin(), config.voters.end());
    voters.insert(config.outgoing.begin(), config.outgoing.end());
  };
  add(*config_);
  if (!wants_grants)
    for (const FormerConfig& former : former_configs_) add(*former.config);
  LeaseFrame frame = report(LeaseFrame::Kind::request, now);
  frame.incarnation = incarnation_;
  frame.requested_at = now;
  for (const raft::NodeId voter : voters) {
    frame.length_ms = wants_grants ? holder_.length_to_request(voter, log_.applied) : 0;
    if (voter == self_)
      holder_.on_reply(self_, frame, now);
    else
      links_.send(voter, encode_lease_frame(frame));
  }
  has_news_ = true;
}

bool Leases::blocks_majority() const {
  return holder_.blocks_majority(*config_, links_.clock.steady_ms());
}

Millis Leases::lapsed_ms() const {
  return lapsed_at_ == 0 ? 0 : links_.clock.steady_ms() - lapsed_at_;
}

bool Leases::knows_newer() const {
  return log_.commit > log_.applied || std::ranges::any_of(reports_, [this](const auto& report) {
           return config_->is_member(report.first) && report.second.log.commit > log_.applied;
         });
}

// ---- grants to other nodes ----------------------------------------------------------------------

LeaseFrame Leases::grant(raft::NodeId holder, const LeaseFrame& request, Millis now) {
  constexpr std::size_t kGrantsMax = 32;
  LeaseFrame reply = report(LeaseFrame::Kind::reply, now);
  reply.incarnation = request.incarnation;
  reply.requested_at = request.requested_at;
  if (!is_running_ || request.length_ms == 0) return reply;
  reply.length_ms = request.length_ms;
  auto& grants = granted_[holder];
  if (grants.empty() || (grants.back().commit != log_.commit && grants.size() < kGrantsMax))
    grants.push_back({log_.commit, 0});
  grants.back().until = std::max(grants.back().until, now + with_clock_margin(reply.length_ms));
  return reply;
}

LeaseFrame Leases::report(LeaseFrame::Kind kind, Millis now) {
  LeaseFrame frame{.kind = kind, .log = log_};
  if (now < forgotten_until_) return frame;
  frame.floor = log_.commit;
  for (auto& [holder, grants] : granted_) {
    while (!grants.empty() && grants.front().until <= now) grants.pop_front();
    if (grants.empty() || WARREN_MUTANT(48)) continue;
    const raft::Index floor = std::max(grants.front().commit, applied_by(holder));
    if (floor < frame.floor) frame.floors[holder] = floor;
  }
  return frame;
}

// ---- changes that wait for the leases of other nodes --------------------------------------------

void Leases::wait(raft::Index index, Millis committed_at, std::function<void()> done) {
  waiting_.push_back({index, committed_at + with_clock_margin(kLeaseMaxMs), std::move(done)});
  if (waiting_.size() > 1) return;
  ask_at_ = 0;
  if (const Millis now = links_.clock.steady_ms(); observe(now)) end_waits(now);
}

raft::Index Leases::applied_by(raft::NodeId node) const {
  const auto found = reports_.find(node);
  return std::max(links_.applied_by(node), found == reports_.end() ? 0 : found->second.log.applied);
}

/// The index that `holder` has applied whenever it holds a lease under `config`.
raft::Index Leases::floor_of(raft::NodeId holder, const raft::Config& config) const {
  const auto reported_by = [&](raft::NodeId voter) -> raft::Index {
    const auto report = reports_.find(voter);
    if (voter == holder || report == reports_.end()) return 0;
    const auto floor = report->second.floors.find(holder);
    return floor == report->second.floors.end() ? report->second.floor : floor->second;
  };
  return std::max(applied_by(holder), raft::quorum_value<raft::Index>(config, reported_by));
}

void Leases::end_waits(Millis now) {
  if (waiting_.empty()) return;
  reports_[self_] = report(LeaseFrame::Kind::reply, now);
  raft::Index everywhere = std::numeric_limits<raft::Index>::max();
  for (const raft::NodeId holder : links_.holders()) {
    if (holder == self_) continue;
    everywhere = std::min(everywhere, floor_of(holder, *config_));
    for (const FormerConfig& former : former_configs_)
      if (const raft::Index floor = floor_of(holder, *former.config); floor < former.replaced_at)
        everywhere = std::min(everywhere, floor);
  }
  while (!waiting_.empty() &&
         (waiting_.front().index <= everywhere || waiting_.front().until <= now)) {
    const auto done = std::move(waiting_.front().done);
    waiting_.pop_front();
    done();
  }
}

}  // namespace warren::metadata
