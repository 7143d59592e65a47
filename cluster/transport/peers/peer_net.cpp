#include "cluster/transport/peers/peer_net.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "cluster/transport/sockets/node_registry.h"
#include "cluster/transport/peers/peer_accept.h"
#include "cluster/transport/peers/peer_link.h"

namespace warren::transport {
namespace {

class LaneTransport final : public replica::Transport {
 public:
  LaneTransport(PeerNetCore& core, Lane lane, Traffic traffic) : core_(core), lane_(lane), traffic_(traffic) {
    if (lane == Lane::consensus && traffic == Traffic::queues)
      metadata_ = std::make_unique<LaneTransport>(core, lane, Traffic::metadata);
  }
  Transport& for_metadata() override { return metadata_ ? *metadata_ : *this; }
  void send(raft::NodeId to, std::string frame) override { send_rope(to, Rope(std::move(frame))); }
  void send_rope(raft::NodeId to, Rope frame) override { send(to, lane_, std::move(frame)); }
  void send_ordered(raft::NodeId to, Rope frame, const replica::FrameOrder& order) override {
    send(to, lane_, std::move(frame), order);
  }
  replica::GroupSet bulk_groups(raft::NodeId to) const override {
    const auto found = core_.links.find(to);
    return found == core_.links.end() ? replica::GroupSet() : found->second->unsent(traffic_, lane_).bulk_groups;
  }
  void send_ahead(raft::NodeId to, std::string frame) override {
    send(to, lane_ == Lane::consensus ? Lane::heartbeats : lane_, Rope(std::move(frame)));
  }
  void drop_unsent(raft::NodeId to) override {
    const auto found = core_.links.find(to);
    if (found != core_.links.end()) found->second->drop_unsent(traffic_, lane_);
  }
  std::size_t unsent_bytes(raft::NodeId to) const override {
    const auto found = core_.links.find(to);
    if (found == core_.links.end()) return 0;
    // A backlog of the metadata, too, says that the peer's silence is no loss.
    const PeerLink::Unsent unsent = found->second->unsent(traffic_, lane_);
    return metadata_ ? unsent.bytes_on_both : unsent.bytes;
  }

 private:
  void send(raft::NodeId to, Lane lane, Rope frame, const replica::FrameOrder& order = {}) {
    const auto found = core_.links.find(to);
    if (found != core_.links.end()) found->second->send(traffic_, lane, std::move(frame), order);
  }

  PeerNetCore& core_;
  const Lane lane_;
  const Traffic traffic_;
  std::unique_ptr<LaneTransport> metadata_;
};

/// A member number is only a part of a node id, so the whole id is compared too.
std::shared_ptr<PeerLink> find_link(const std::map<raft::NodeId, std::shared_ptr<PeerLink>>& links,
                                    const std::string& node_id) {
  const auto found = links.find(member_number(node_id));
  return found == links.end() || found->second->peer().node_id != node_id ? nullptr : found->second;
}

}  // namespace

raft::NodeId member_number(std::string_view node_id) {
  ByteReader in(node_id);
  const std::uint64_t number = in.u64();
  // One id in 2^64 begins with zeros; it gets the number of another rather than none.
  return raft::NodeId(number == 0 ? 1 : number);
}

// ---- events on their way to the loop

void PeerNetCore::tell(PeerEvent event) {
  {
    const std::lock_guard guard(inbox_lock);
    if (closed) return;
    inbox.push_back(std::move(event));
    if (drain_posted) return;
    drain_posted = true;
  }
  post([core = shared_from_this()] { core->drain(); });
}

void PeerNetCore::drain() {
  std::vector<PeerEvent> events_now;
  {
    const std::lock_guard guard(inbox_lock);
    drain_posted = false;
    events_now.swap(inbox);
  }
  for (PeerEvent& event : events_now) {
    if (closed) return;
    deliver(event);
  }
}

void PeerNetCore::enter(const std::function<void()>& work) {
  options.loop.enter([this, &work] {
    {
      const std::lock_guard guard(inbox_lock);
      drain_posted = true;  // it comes below
    }
    work();
    drain();
  });
}

bool PeerNetCore::goes_direct() const { return options.loop.io != nullptr; }

bool PeerNetCore::goes_direct(const std::string& address) const {
  constexpr Millis kAvoidedMs = 600'000;
  const std::lock_guard guard(settings_lock);
  const auto found = swallowed_at.find(address);
  return goes_direct() && (found == swallowed_at.end() || clock.steady_ms() - found->second > kAvoidedMs);
}

void PeerNetCore::swallowed(const std::string& address) {
  const std::lock_guard guard(settings_lock);
  swallowed_at[address] = clock.steady_ms();
}

void PeerNetCore::deliver(PeerEvent& event) {
  const raft::NodeId peer = event.link->peer().id;
  switch (event.kind) {
    case PeerEvent::Kind::frames:
      for (LaneFrame& frame : event.frames) {
        if (closed || event.link->closed()) return;
        events.on_frame(peer, frame.lane, std::make_shared<std::string>(std::move(frame.bytes)));
      }
      event.link->loop_has(event);
      break;
    case PeerEvent::Kind::up:
      if (event.link->closed()) break;
      event.link->loop_has(event);
      if (events.on_peer_up) events.on_peer_up(peer, event.incarnation);
      break;
    case PeerEvent::Kind::down:
      if (events.on_peer_down) events.on_peer_down(peer, event.why.text);
      break;
    case PeerEvent::Kind::refused:
      if (!event.link->closed() && events.on_refused) events.on_refused(peer, event.why);
      break;
  }
}

void PeerNetCore::stranger(const std::string& node_name) {
  post([weak = weak_from_this(), node_name] {
    const auto core = weak.lock();
    if (core && !core->closed && core->events.on_stranger) core->events.on_stranger(node_name);
  });
}

PeerIdentity PeerNetCore::self() const {
  const std::lock_guard guard(settings_lock);
  return options.self;
}

std::shared_ptr<PeerLink> PeerNetCore::link_to(const std::string& node_id) const {
  const std::lock_guard guard(lock);
  return find_link(links, node_id);
}

bool PeerNetCore::is_stranger(const std::string& node_id) const {
  const std::lock_guard guard(lock);
  return knows_peers && find_link(links, node_id) == nullptr;
}

std::map<raft::NodeId, std::shared_ptr<PeerLink>> PeerNetCore::take_links() {
  const std::lock_guard guard(lock);
  knows_peers = false;
  return std::exchange(links, {});
}

// ---- the loop's side

PeerNet::PeerNet(PeerNetOptions options, PeerEvents events, Post post, const Clock& clock,
                 Logger& log)
    : core_(std::make_shared<PeerNetCore>(std::move(options), std::move(events), std::move(post),
                                          clock, log)) {
  WARREN_ASSERT(core_->options.self.node_id.size() == 16);
  WARREN_ASSERT(!core_->options.cookies.empty());
  if (core_->options.registry.empty()) core_->options.registry = registry_directories();
  core_->module = make_peer_module(core_);
  for (std::size_t index = 0; index < kLanes; ++index) {
    const auto lane = static_cast<Lane>(index);
    core_->lanes[index] =
        std::make_unique<LaneTransport>(*core_, lane, lane == Lane::metadata ? Traffic::metadata : Traffic::queues);
  }
}

PeerNet::~PeerNet() { stop(); }

std::shared_ptr<RpcModule> PeerNet::module() { return core_->module; }

void PeerNet::start(std::uint16_t own_port) {
  {
    const std::lock_guard guard(core_->settings_lock);
    core_->own_port = own_port;
  }
  if (core_->running.exchange(true)) return;
  for (const auto& [id, link] : core_->links) link->start();
}

void PeerNet::stop() {
  {
    const std::lock_guard guard(core_->inbox_lock);
    if (core_->closed.exchange(true)) return;
    core_->inbox.clear();
  }
  core_->running = false;
  for (const auto& [id, link] : core_->take_links()) link->close("this node stops", false);
  // The module may outlive us with the server; it must not keep clock and log alive in its mind.
  close_peer_module(*core_->module);
}

void PeerNet::set_peers(std::vector<Peer> peers) {
  std::map<raft::NodeId, std::shared_ptr<PeerLink>> kept, fresh, gone;
  const std::string own = core_->self().node_id;
  gone = core_->links;
  for (Peer& peer : peers) {
    if (peer.node_id == own) continue;
    const auto known = gone.find(peer.id);
    const bool same = known != gone.end() && known->second->peer().node_name == peer.node_name &&
                      known->second->peer().node_id == peer.node_id;
    if (same) {
      kept.insert(*known);
      gone.erase(known);
      continue;
    }
    const raft::NodeId id = peer.id;
    PeerLink* const former = known == gone.end() ? nullptr : known->second.get();
    fresh[id] = std::make_shared<PeerLink>(core_, std::move(peer), former);
  }
  kept.insert(fresh.begin(), fresh.end());
  {
    const std::lock_guard guard(core_->lock);
    core_->links = kept;
    core_->knows_peers = true;
  }
  for (const auto& [id, link] : gone) link->close("no longer a peer", true);
  if (!core_->running) return;
  for (const auto& [id, link] : fresh) link->start();
}

void PeerNet::forget_peers() {
  for (const auto& [id, link] : core_->take_links()) link->close("no longer a peer", true);
}

void PeerNet::set_self(PeerIdentity self) {
  const std::lock_guard guard(core_->settings_lock);
  core_->options.self = std::move(self);
}

void PeerNet::set_incarnation(std::uint64_t incarnation) { core_->incarnation = incarnation; }

void PeerNet::set_cookies(std::vector<Cookie> cookies) {
  const std::lock_guard guard(core_->settings_lock);
  if (!cookies.empty()) core_->options.cookies = std::move(cookies);
}

replica::Transport& PeerNet::lane(Lane lane) {
  return *core_->lanes[static_cast<std::size_t>(lane)];
}

bool PeerNet::up(raft::NodeId peer) const {
  const auto found = core_->links.find(peer);
  return found != core_->links.end() && found->second->up();
}

std::uint64_t PeerNet::ended_process(raft::NodeId peer) const {
  const auto found = core_->links.find(peer);
  if (found == core_->links.end()) return 0;
  const PeerState state = found->second->state();
  return state.ended ? state.incarnation : 0;
}

void PeerNet::end_silent() {
  constexpr Millis kOwnPauseMs = 1'000;
  const Millis limit = core_->options.silence_ms;
  if (limit == 0) return;
  const Millis now = core_->clock.steady_ms();
  const bool stood_still = now - std::exchange(core_->silence_checked, now) > kOwnPauseMs;
  for (const auto& [id, link] : core_->links) link->end_silence(now, stood_still ? 0 : limit);
}

std::vector<PeerState> PeerNet::states() const {
  std::vector<PeerState> all;
  for (const auto& [id, link] : core_->links) all.push_back(link->state());
  return all;
}

}  // namespace warren::transport
