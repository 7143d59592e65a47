#include "cluster/replica/health/health_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "cluster/replica/health/demotions.h"
#include "cluster/replica/health/health_frame.h"
#include "cluster/replica/health/host_meter.h"
#include "cluster/replica/health/link_stalls.h"
#include "cluster/replica/health/sync_times.h"
#include "storage/api/committer.h"

namespace warren::replica {

namespace {

constexpr Millis kExchangeEveryMs = 200;
constexpr std::uint64_t kExchangesPerMetadataProbe = 5;
/// A report grows with the cluster, so each further group of this many peers makes reports rarer.
constexpr std::size_t kReportsPerExchange = 16;
constexpr Millis kReportValidMs = 3'000, kHalfHeardMs = 1'300;
constexpr Millis kLargeResultValidMs = 15'000;
constexpr Millis kFirstOrderGapMs = 1'000, kLastOrderGapMs = 16'000;

std::string subject_of(const Finding& finding, const HealthOptions& options) {
  const auto name = [&](raft::NodeId node) {
    return options.name_of ? options.name_of(node) : fmt::format("{:x}", node.value);
  };
  if (finding.symptom != Symptom::link) return "node=" + name(finding.node);
  return fmt::format("node={} peer={}", name(finding.node), name(finding.peer));
}

void log_changes(const std::vector<Finding>& before, const std::vector<Finding>& after,
                 const HealthOptions& options, Logger& log) {
  const auto find = [](const std::vector<Finding>& all, const Finding& one) {
    return std::ranges::find_if(
        all, [&](const Finding& f) { return f.node == one.node && f.peer == one.peer; });
  };
  const auto noun = [](const Finding& f) { return f.symptom == Symptom::link ? "link" : "node"; };
  for (const Finding& finding : after) {
    const auto known = find(before, finding);
    if (known == before.end() || (finding.is_demoted && !known->is_demoted))
      log.warning(LogArea::cluster, "slow {} found {} demoted={}: {}", noun(finding),
                  subject_of(finding, options), finding.is_demoted, evidence(finding));
  }
  for (const Finding& finding : before)
    if (find(after, finding) == after.end())
      log.info(LogArea::cluster, "slow {} cleared {}", noun(finding), subject_of(finding, options));
}

bool covers_link(const Finding& finding, raft::NodeId one, raft::NodeId other) {
  if (finding.symptom == Symptom::network) return finding.node == one || finding.node == other;
  return finding.node == std::min(one, other) && finding.peer == std::max(one, other);
}

}  // namespace

struct HealthMonitor::State {
  struct Peer {
    std::uint64_t incarnation{0};
    LinkMeter link;
    Vitals vitals;
    Millis valid_until{0};  ///< of `vitals`
    bool is_heard{false};
    /// A report has come without heartbeats, so only one of the peer's connections has stalled.
    Millis half_heard_until{0};
  };

  explicit State(Millis quiet_ms) : demotions(quiet_ms) {}

  /// Null unless the peer has reported lately.
  const Vitals* report_of(raft::NodeId peer, Millis now) const {
    const auto found = peers.find(peer);
    if (found == peers.end() || now >= found->second.valid_until) return nullptr;
    return &found->second.vitals;
  }

  void forget(raft::NodeId node) {
    demotions.forget(node);
    stalls.forget(node);
  }

  SyncTimes syncs;
  HostMeter host;
  Vitals own;
  bool is_available{true};
  std::map<raft::NodeId, Peer> peers;
  Demotions demotions;
  LinkStalls stalls;
  std::uint64_t exchanges{0};
  Millis exchange_at{0};
  Millis spare_link_at{0};  ///< when large probes were last allowed
  Millis order_at{0}, order_gap{0};
};

HealthMonitor::HealthMonitor(Links links)
    : links_(std::move(links)), state_(std::make_unique<State>(links_.options.quiet_ms)) {}

HealthMonitor::~HealthMonitor() = default;

std::vector<Finding> HealthMonitor::findings() const {
  std::vector<Finding> all = state_->demotions.findings();
  state_->stalls.add_to(all);
  const auto add_hung = [&all](raft::NodeId node, Millis ms) {
    auto known = std::ranges::find_if(
        all, [node](const Finding& f) { return f.node == node && f.symptom != Symptom::link; });
    if (known == all.end()) known = all.emplace(all.end());
    *known = {node, {}, Symptom::syncs, ms, known->usual_ms, true, known->is_demoted};
  };
  // The committer is asked directly, because a node without peers gets no ticks.
  if (const Millis ms = std::max(links_.committer.stalled_ms(), state_->own.hung_ms);
      ms >= links_.node.hung_ms)
    add_hung(links_.node.self, ms);
  for (const auto& [node, peer] : state_->peers)
    if (peer.vitals.hung_ms != 0 && links_.clock.steady_ms() < peer.valid_until)
      add_hung(node, peer.vitals.hung_ms);
  return all;
}

bool HealthMonitor::is_demoted(raft::NodeId node) const {
  const Vitals* report = state_->report_of(node, links_.clock.steady_ms());
  return (report != nullptr && report->is_demoted) || state_->demotions.is_demoted(node);
}

Millis HealthMonitor::longest_sync_ms() const { return state_->syncs.longest_ms(); }

bool HealthMonitor::disc_stalls() const {
  return links_.committer.stalled_ms() >= links_.node.stall_ms / 2;
}

bool HealthMonitor::has_stalled(raft::NodeId node) const {
  const Millis sync_ms = node == links_.node.self ? longest_sync_ms() : links_.disc_ms(node);
  return sync_ms >= links_.node.stall_ms;
}

bool HealthMonitor::shares_stall(raft::NodeId node, Millis waited_ms) const {
  // An idle node syncs once a second, and needs three more to report a sustained delay.
  constexpr Millis kOnsetMs = 4'500;
  const Vitals* report =
      node == links_.node.self ? &state_->own : state_->report_of(node, links_.clock.steady_ms());
  if (report == nullptr || waited_ms < links_.node.stall_ms + kOnsetMs) return has_stalled(node);
  return report->syncs.sustained_ms >= links_.node.stall_ms;
}

bool HealthMonitor::has_failed_disc(raft::NodeId peer, Millis limit_ms) const {
  const Millis sync_ms = links_.disc_ms(peer);
  return limit_ms != 0 && sync_ms >= limit_ms && 2 * longest_sync_ms() <= sync_ms;
}

void HealthMonitor::set_available(bool is_available) { state_->is_available = is_available; }

void HealthMonitor::tick() {
  const Millis now = links_.clock.steady_ms();
  watch_stall(now);
  if (!links_.options.processor_ms) return;
  follow_peers(now);
  if (state_->peers.empty()) return;
  measure(now);
  if (now < state_->exchange_at) return;
  state_->exchange_at = now + kExchangeEveryMs;
  judge(now);
  exchange(now);
  yield_leaderships(now);
}

bool HealthMonitor::on_frame(raft::NodeId peer, std::string_view bytes) {
  const auto known = state_->peers.find(peer);
  if (known != state_->peers.end()) known->second.link.on_bytes_received(bytes.size());
  if (!is_health_frame(bytes)) return false;
  auto frame = decode_health_frame(bytes);
  if (!frame || frame->cluster != links_.cluster || frame->to != links_.node.self) return false;
  const Millis now = links_.clock.steady_ms();
  if (frame->kind == HealthFrame::Kind::probe) {
    frame->kind = HealthFrame::Kind::echo;
    frame->to = peer;
    links_.send(peer, encode_health_frame(*frame), Route::ahead);
  } else if (known != state_->peers.end() && frame->kind == HealthFrame::Kind::echo) {
    known->second.link.on_echo(frame->path, frame->sent_ms, now);
  } else if (known != state_->peers.end()) {
    known->second.vitals = std::move(frame->vitals);
    known->second.valid_until = now + kReportValidMs;
    if (!known->second.is_heard) known->second.half_heard_until = now + kHalfHeardMs;
  }
  return true;
}

/// One stalled sync moves the leaderships without waiting for a judgement, but starts no quiet
/// period. Nodes often share storage, and if all of them stall a transfer only adds an election.
void HealthMonitor::watch_stall(Millis now) {
  const Millis stalled = links_.committer.stalled_ms();
  const Millis limit = links_.node.stall_ms;
  if (stalled >= limit && state_->syncs.longest_ms() < limit)
    links_.log.warning(LogArea::storage,
                       "disc stalled ms={}: transferring leaderships to nodes with quicker discs",
                       stalled);
  state_->syncs.note(stalled, now);
  // The order is renewed while the stall lasts, so a short stall moves only some of many groups.
  if (state_->syncs.passed_another(limit))
    links_.hand_over([&](raft::NodeId node) { return 2 * links_.disc_ms(node) <= stalled; },
                     now + 2 * limit, false);
}

void HealthMonitor::follow_peers(Millis now) {
  const std::vector<PeerState> peers = links_.peers();
  std::erase_if(state_->peers, [&](const auto& entry) {
    const auto found = std::ranges::lower_bound(peers, entry.first, {}, &PeerState::node);
    const bool is_gone = found == peers.end() || found->node != entry.first ||
                         found->incarnation != entry.second.incarnation;
    if (is_gone) state_->forget(entry.first);
    return is_gone;
  });
  for (const PeerState& each : peers) {
    State::Peer& peer = state_->peers[each.node];
    peer.incarnation = each.incarnation;
    peer.is_heard = each.is_heard;
    peer.link.tick(each.is_heard || now < peer.half_heard_until, now);
  }
  if (!peers.empty()) return;
  state_->forget(links_.node.self);
  state_->own = {};
}

void HealthMonitor::measure(Millis now) {
  const HealthOptions& options = links_.options;
  const Millis stalled = links_.committer.stalled_ms();
  state_->host.tick({stalled, options.read_ms ? options.read_ms() : 0, options.processor_ms()},
                    now);
  if (links_.node.has_disc && state_->host.begin_probe(now))
    links_.sync([this] { state_->host.end_probe(links_.clock.steady_ms()); });
}

void HealthMonitor::judge(Millis now) {
  Vitals& own = state_->own = state_->host.vitals();
  own.has_disc = links_.node.has_disc;
  own.is_available = state_->is_available && own.has_disc;
  if (const Millis ms = state_->host.sync_ms(); ms >= links_.node.hung_ms) own.hung_ms = ms;
  ClusterVitals cluster;
  if (own.has_disc) cluster = {{{links_.node.self, &own}}, 1};
  for (const auto& [node, peer] : state_->peers) {
    if (!peer.vitals.has_disc) continue;
    ++cluster.size;
    own.links[node] = peer.link.vitals();
    if (now < peer.valid_until) cluster.nodes[node] = &peer.vitals;
  }
  const std::vector<Finding> before = state_->demotions.findings();
  state_->demotions.update(cluster, now);
  state_->stalls.update(cluster, now);
  own.is_demoted = state_->demotions.is_demoted(links_.node.self);
  log_changes(before, state_->demotions.findings(), links_.options, links_.log);
}

void HealthMonitor::exchange(Millis now) {
  const std::size_t report_every = 1 + state_->peers.size() / kReportsPerExchange;
  std::uint64_t turn = ++state_->exchanges;
  const std::vector<Finding> known = findings();
  const auto& links = state_->own.links;
  // A large probe may stall its link, so it is sent only while the cluster can do without the link.
  const bool has_spare_link =
      state_->own.has_disc && links.size() > 1 &&
      std::ranges::all_of(links, [](const auto& link) { return link.second.is_up; }) &&
      std::ranges::none_of(known, &Finding::is_hung);
  if (has_spare_link) state_->spare_link_at = now;
  for (auto& [node, peer] : state_->peers) {
    HealthFrame frame{HealthFrame::Kind::probe, links_.cluster, node, now};
    std::string probe = encode_health_frame(frame);
    const bool is_suspect = std::ranges::any_of(known, [&](const Finding& finding) {
      return covers_link(finding, links_.node.self, frame.to);
    });
    if (has_spare_link && peer.vitals.has_disc) {
      probe.append(peer.link.large_probes().take_padding(is_suspect, now), '\0');
    } else if (now - state_->spare_link_at > kLargeResultValidMs) {
      peer.link.large_probes() = {};
    }
    links_.send(node, std::move(probe), Route::queues);
    peer.link.on_probe_sent(frame.path, now);
    const Route route = ++turn % kExchangesPerMetadataProbe == 0 ? Route::metadata : Route::ahead;
    if (route == Route::metadata) {
      frame.path = ProbePath::metadata;
      links_.send(node, encode_health_frame(frame), Route::metadata);
      peer.link.on_probe_sent(frame.path, now);
    }
    if (route == Route::ahead && turn % report_every != 0) continue;
    frame.kind = HealthFrame::Kind::report;
    frame.vitals = state_->own;
    links_.send(node, encode_health_frame(frame), route);
  }
}

/// The order is repeated for groups that this node founds or wins later. The gaps grow while it
/// keeps leading, because each attempt interrupts a group.
void HealthMonitor::yield_leaderships(Millis now) {
  if (!state_->own.is_demoted) state_->order_at = state_->order_gap = 0;
  if (!state_->own.is_demoted || now < state_->order_at) return;
  const auto may_lead = [&](raft::NodeId node) {
    const Vitals* report = state_->report_of(node, now);
    return report != nullptr && report->is_available && !is_demoted(node) && !has_stalled(node);
  };
  const Millis gap = std::clamp(2 * state_->order_gap, kFirstOrderGapMs, kLastOrderGapMs);
  state_->order_gap = links_.hand_over(may_lead, now + 2 * gap, true) ? gap : 0;
  state_->order_at = now + state_->order_gap;
}

}  // namespace warren::replica
