#include "cluster/transport/peers/peer_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/error_cause.h"
#include "base/net/address_book.h"
#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/calls/dial_plan.h"

namespace warren::transport {
namespace {

constexpr Millis kAcceptDeadlineMs = 5'000;

/// Failures that go on until somebody changes something.
bool needs_operator(Errc code) {
  return code == Errc::unauthenticated || code == Errc::conflict || code == Errc::already_exists ||
         code == Errc::unsupported || code == Errc::not_found || code == Errc::permission_denied;
}

/// 75 to 100 % of `ms`, so that two nodes do not redial in step.
Millis jittered(Millis ms) {
  const auto dice = static_cast<unsigned char>(random_bytes(1).front());
  return std::max<Millis>(1, ms - ms * dice / 1024);
}

/// The known addresses of a node, with its most likely port. Empty if they are too many to probe.
RedialPace::Endpoints likely_endpoints(const PeerNetOptions& options, const std::string& name, std::uint16_t port) {
  constexpr std::size_t kProbesMax = 4;
  if (!options.addresses) return {};
  DialFacts facts;
  facts.known = options.addresses->known(host_part(name), name);
  facts.told_ports.push_back(port);
  facts.usual_ports.push_back(options.default_port);
  RedialPace::Endpoints endpoints;
  for (const DialCandidate& candidate : dial_candidates(facts))
    if (endpoints.empty() || candidate.at.port == endpoints.front().port) endpoints.push_back(candidate.at);
  if (endpoints.size() > kProbesMax) endpoints.clear();
  return endpoints;
}

}  // namespace

PeerLink::PeerLink(std::shared_ptr<PeerNetCore> core, Peer peer, PeerLink* former)
    : core_(std::move(core)), peer_(std::move(peer)), port_(peer_.port) {
  if (former == nullptr) return;
  const std::lock_guard guard(former->lock_);
  caller_ = former->caller_;
  if (caller_.name.empty()) caller_.name = former->peer_.node_name;
}

// ---- by the loop

void PeerLink::start() {
  const std::lock_guard guard(lock_);
  dial_now();
}

void PeerLink::close(const std::string& why, bool tell) {
  const std::lock_guard guard(lock_);
  if (closed_) return;
  closed_ = true;
  if (up_ && tell) core_->tell({PeerEvent::Kind::down, shared_from_this(), {}, 0, 0, {Errc::cancelled, why}});
  up_ = false;
  alarm_.reset();
  ++timer_;
  if (out_) out_->cancel();
  if (in_) in_->cancel();
  out_ = nullptr;
  in_ = nullptr;
  outboxes_ = {};
  redial_.reset();
  end_evidence.close();
}

void PeerLink::send(Traffic traffic, Lane lane, Rope frame, const replica::FrameOrder& order) {
  const std::lock_guard guard(lock_);
  // What is sent before the loop knows of a new pair was meant for the one before it.
  if (!up_ || pair_ != loop_pair_) return;
  const bool held = is_held(traffic, lane);
  const Carrier carrier = held ? Carrier::direct : out_->carrier(traffic);
  Outbox& outbox = outbox_of(carrier);
  const std::size_t unsent = outbox.unsent(lane);
  const bool full = unsent > core_->options.unsent_max_bytes + outbox.waiting.largest(lane);
  if (full || frame.size() > kFrameMaxBytes) {
    // Leaving out one frame in the middle would break the promise of order without anyone knowing.
    return fall(fmt::format("{} bytes wait on the {} lane, and {} more exceed its limit ({} in all, {} in one frame)", unsent,
                            lane_name(lane), frame.size(), core_->options.unsent_max_bytes, kFrameMaxBytes));
  }
  ++counts_.frames_sent;
  counts_.bytes_sent += frame.size();
  counts_.bytes_sent_over[static_cast<std::size_t>(carrier)] += frame.size();
  const bool keeps_place = moving() && !held && order.kind == replica::FrameOrder::Kind::light;
  static const replica::FrameOrder kFixed;
  outbox.waiting.add(lane, std::move(frame), keeps_place ? kFixed : order);
  if (held) return;
  if (moving() && traffic == Traffic::queues) moving()->note_queue_frame(lane);
  pump(carrier);
}

void PeerLink::drop_unsent(Traffic traffic, Lane lane) {
  const std::lock_guard guard(lock_);
  if (!up_) return;
  outboxes_[carrier_index(traffic)].waiting.drop(lane);
  if (is_held(traffic, lane)) outbox_of(Carrier::direct).waiting.drop(lane);
  if (moving()) moving()->note_drop(lane);
}

PeerLink::Unsent PeerLink::unsent(Traffic traffic, Lane lane) const {
  const std::lock_guard guard(lock_);
  if (!up_) return {0, unsent_on_both(lane), {}};
  const Outbox& outbox = outboxes_[carrier_index(traffic)];
  Unsent unsent{outbox.unsent(lane), unsent_on_both(lane), outbox.waiting.bulk_groups(lane)};
  if (is_held(traffic, lane)) {
    unsent.bytes = unsent.bytes_on_both;
    unsent.bulk_groups.add(outboxes_[static_cast<std::size_t>(Carrier::direct)].waiting.bulk_groups(lane));
  }
  return unsent;
}

bool PeerLink::up() const {
  const std::lock_guard guard(lock_);
  return up_ && pair_ == loop_pair_;
}

PeerState PeerLink::state() const {
  const std::lock_guard guard(lock_);
  PeerState state = counts_;
  state.peer = peer_;
  state.peer.port = port_;
  state.up = up_;
  state.is_encrypted = up_ && is_encrypted();
  if (up_) state.queue_carrier = out_->carrier(Traffic::queues);
  state.incarnation = incarnation_;
  if (out_) state.address = fmt::format("{}:{}", out_->session().address, out_->session().port);
  if (!up_) state.last_error = refusals_.last.text;
  state.ended = !up_ && peer_sent_.incarnation == incarnation_ && end_evidence.is_conclusive();
  for (std::size_t lane = 0; lane < kLanes; ++lane)
    state.unsent_bytes[lane] = unsent_on_both(static_cast<Lane>(lane));
  return state;
}

void PeerLink::loop_has(const PeerEvent& event) {
  const std::lock_guard guard(lock_);
  if (event.kind == PeerEvent::Kind::up) loop_pair_ = event.pair;
  untaken_ -= std::min(untaken_, event.bytes);
  if (!up_ || !in_ || reading_ || untaken_ > core_->options.untaken_max_bytes / 2) return;
  reading_ = true;
  in_->read();
}

void PeerLink::end_silence(Millis now, Millis limit) {
  const std::lock_guard guard(lock_);
  end_evidence.tick(now, up_);
  if (redial_.tick(now)) dial_now();
  if (up_) keep_grpc_alive(now);
  if (up_) out_->retry_direct(now);
  move_to_direct();
  if (!up_ || !reading_ || limit == 0) return silence_.restart(now);
  if (const auto silence = silence_.check(now, limit))
    fall(fmt::format("nothing was heard from it for {} ms (carrier: {})", silence->ms, carrier_name(silence->carrier)));
}

/// Metadata may rest for hours, and the heartbeats take the direct connection.
void PeerLink::keep_grpc_alive(Millis now) {
  constexpr Millis kKeepalivesPerLimit = 5;
  const bool apart = out_->carrier(Traffic::metadata) != out_->carrier(Traffic::queues);
  if (!apart || now - outbox_of(Carrier::grpc).keepalive_at < core_->options.silence_ms / kKeepalivesPerLimit) return;
  outbox_of(Carrier::grpc).keepalive_at = now;
  send_keepalive();
}

void PeerLink::move_to_direct() {
  if (!up_ || !out_->has_spare()) return;
  Outbox& old = outbox_of(Carrier::grpc);
  if (!old.move) old.move = std::make_unique<DirectMove>(old.waiting);
  if (!moving()->is_drained()) return;
  old.move.reset();
  out_->use_spare();
  send_keepalive();
  // This may be a thread of gRPC, and only the loop writes to a direct connection.
  core_->post([self = shared_from_this(), pair = pair_] {
    const std::lock_guard guard(self->lock_);
    if (self->up_ && self->pair_ == pair && self->out_->carrier(Traffic::queues) == Carrier::direct)
      self->pump(Carrier::direct);
  });
  core_->log.info(LogArea::cluster, "queue traffic moved from gRPC to a direct connection: peer={}", peer_.node_name);
}

void PeerLink::send_keepalive() {
  outboxes_[carrier_index(Traffic::metadata)].keepalive_due = true;
  pump(Carrier::grpc);
}

// ---- dialling

void PeerLink::dial_now() {
  if (closed_ || dialling_ || out_ != nullptr) return;
  alarm_.reset();
  ++timer_;
  DialRequest request;
  request.node_name = caller_.name.empty() || !by_called_ ? peer_.node_name : caller_.name;
  dialled_ = request.node_name;
  request.node_id = peer_.node_id;
  if (request.node_name == peer_.node_name) request.host = peer_.host;
  request.port = port_;
  request.default_port = core_->options.default_port;
  request.addresses = core_->options.addresses;
  request.registry = core_->options.registry;
  request.deadline_ms = core_->options.dial_deadline_ms;
  if (core_->options.silence_ms > 0) request.patience = kSlowPeerChannel;
  {
    const std::lock_guard settings(core_->settings_lock);
    request.own_port = core_->own_port;
    request.self = core_->options.self;
    request.cookies = core_->options.cookies;
  }
  dialling_ = true;
  // Apart from this thread, which holds the lock that the outcome needs.
  const bool begun = core_->workers->run(
      [workers = core_->workers, request = std::move(request), link = weak_from_this()]() mutable {
        dial(workers, std::move(request), [link](Result<std::shared_ptr<Session>> outcome) {
          if (const auto to = link.lock()) to->on_dialled(std::move(outcome));
        });
      });
  if (begun) return;
  dialling_ = false;
  dial_later();
}

void PeerLink::dial_later() {
  if (closed_) return;
  const PeerNetOptions& options = core_->options;
  const bool is_refused = needs_operator(refusals_.last.code);
  const Millis most = is_refused ? options.refused_redial_max_ms : options.redial_max_ms;
  RedialPace::Endpoints endpoints;
  if (!is_refused && !in_) endpoints = likely_endpoints(options, caller_.name.empty() ? peer_.node_name : caller_.name, port_);
  set_timer(jittered(redial_.next_pause(core_->clock.steady_ms(), options.redial_min_ms, most, std::move(endpoints))));
}

void PeerLink::set_timer(Millis ms) {
  alarm_ = std::make_unique<grpc::Alarm>();
  alarm_->Set(std::chrono::system_clock::now() + std::chrono::milliseconds(ms),
              [link = weak_from_this(), number = ++timer_](bool fired) {
                const auto to = fired ? link.lock() : nullptr;
                if (to) to->on_timer(number);
              });
}

void PeerLink::on_timer(std::uint64_t number) {
  const std::lock_guard guard(lock_);
  if (closed_ || number != timer_) return;
  if (out_ == nullptr) return dial_now();
  if (out_ready_) return;
  out_->own_reason = fmt::format("{} did not accept the stream in time", peer_.node_name);
  out_->cancel();
}

void PeerLink::on_dialled(Result<std::shared_ptr<Session>> outcome) {
  const std::lock_guard guard(lock_);
  dialling_ = false;
  if (closed_) return;
  if (!outcome) {
    // Next time by its other name: it may be back under the one that the cluster knows, or has said
    // meanwhile what it is called now.
    by_called_ = dialled_ != caller_.name;
    refused(outcome.error());
    return dial_later();
  }
  const std::shared_ptr<Session> session = *outcome;
  note_clock(session->skew_ms);
  port_ = session->port;
  v1::StreamOpen open;
  open.set_to_node_id(peer_.node_id);
  open.set_to_node_name(peer_.node_name);
  open.set_stream_version(kStreamVersion);
  open.set_incarnation(core_->incarnation);
  open.set_link(number_);
  open.set_lifeline_port(end_evidence.on_opening(session->address, session->port));
  open.set_frames_sent(counts_.frames_sent);
  {
    const std::lock_guard settings(core_->settings_lock);
    open.set_from_node_id(core_->options.self.node_id);
    open.set_cluster_id(core_->options.self.cluster_id);
    open.set_port(core_->own_port);
  }
  out_ready_ = false;
  set_timer(kAcceptDeadlineMs);
  out_ = OutStream::open(core_, shared_from_this(), session, std::move(open));
}

void PeerLink::note_clock(Millis skew_ms) {
  counts_.skew_ms = skew_ms;
  const Millis now = core_->clock.steady_ms(), wall = core_->clock.wall_ms();
  std::uint64_t left_out = 0;
  const std::lock_guard settings(core_->settings_lock);
  const auto warning = clock_warning(core_->options.self.node_name, wall, peer_.node_name, wall + skew_ms,
                                     core_->options.clock_skew_ms);
  if (!warning) return core_->refusals.forget("clock of " + peer_.node_name);
  if (core_->refusals.due("clock of " + peer_.node_name, "clocks differ", now, left_out))
    core_->log.warning(LogArea::cluster, "clocks differ: peer={} reason=\"{}\"", peer_.node_name, *warning);
}

void PeerLink::refused(const Error& why) {
  const Millis now = core_->clock.steady_ms();
  ++refusals_.count;
  end_evidence.on_dial_failed(why);
  // "Too often" says nothing new: what was refused before it does.
  if (why.code == Errc::exhausted && needs_operator(refusals_.last.code)) return;
  const bool news = why.text != refusals_.last.text;
  refusals_.last = why;
  if (!news && now - refusals_.told_ms < RefusalLog::kRepeatMs) return;
  refusals_.told_ms = now;
  core_->log.warning(LogArea::cluster, "peer not reached: peer={} attempts={} reason=\"{}\"",
                     peer_.node_name, refusals_.count, why.text);
  core_->tell({PeerEvent::Kind::refused, shared_from_this(), {}, 0, 0, why});
}

// ---- the pair of streams

Result<> PeerLink::attach(const std::shared_ptr<InStream>& stream, const v1::StreamOpen& open,
                          const v1::StreamAccept& answer, const std::string& name, const std::string& address) {
  const std::lock_guard guard(lock_);
  if (closed_) return make_error(Errc::cancelled, "the stream is no longer wanted");
  if (open.incarnation() < incarnation_) {
    return make_error(
        Errc::conflict,
        fmt::format("stale incarnation: {} (from {}) connects with incarnation {}, but incarnation {} of it has "
                    "connected before; if two processes use one identity, stop the older one",
                    peer_.node_name, address, open.incarnation(), incarnation_));
  }
  if (const std::string where = lives_elsewhere(name, address); !where.empty()) {
    return make_error(
        Errc::already_exists,
        fmt::format("identity in use: {} (from {}) has the data and the identity of {}, which runs at {}; stop one of "
                    "the two. To make a node of its own out of the copy: rabbitmqctl -n {} force_reset, then "
                    "join_cluster",
                    name, address, caller_.name, where, name));
  }
  const bool same_process = open.link() != 0 && open.incarnation() == peer_sent_.incarnation;
  if (same_process && std::pair(open.link(), open.frames_sent()) < std::pair(peer_sent_.link, peer_sent_.frames)) {
    return make_error(Errc::conflict, fmt::format("{}: the process of {} does not remember all that it has sent; was its "
                                                  "machine resumed from a snapshot?", kPutBack, peer_.node_name), Cause::put_back_in_time);
  }
  peer_sent_ = {open.incarnation(), open.link(), open.frames_sent()};
  if (up_) {
    fall(open.incarnation() > incarnation_ ? "the node was restarted"
                                           : "the node opened a new stream");
  } else if (in_) {
    in_->cancel();
  }
  incarnation_ = open.incarnation();
  caller_ = {name, address};
  by_called_ = true;
  if (open.port() > 0 && open.port() <= 65535) port_ = static_cast<std::uint16_t>(open.port());
  if (core_->options.addresses) core_->options.addresses->note_caller(name, {address, port_});
  in_ = stream;
  end_evidence.on_peer_called(address, open.lifeline_port());
  silence_.begin();
  reading_ = false;
  stream->accept(answer);
  if (out_ == nullptr) {
    // It lives: no reason to wait any longer.
    redial_.reset();
    dial_now();
  }
  maybe_up();
  return {};
}

/// A node that moved has left its old place: there is nothing to be heard from there any more.
std::string PeerLink::lives_elsewhere(const std::string& name, const std::string& address) const {
  constexpr Millis kSignOfLife = 1'000;
  if (!up_ || !silence_.heard_within(core_->clock.steady_ms(), kSignOfLife)) return {};
  return name == caller_.name && address == caller_.address ? std::string() : caller_.address;
}

std::shared_ptr<InStream> PeerLink::attach(const DirectGreeting& greeting) const {
  const std::lock_guard guard(lock_);
  const bool meant = in_ && in_->opening().session_id == greeting.session_id && in_->opening().number == greeting.stream;
  return meant ? in_ : nullptr;
}

void PeerLink::out_accepted(OutStream* stream, std::uint64_t incarnation) {
  if (stream != out_.get()) return;
  const PeerIdentity& server = stream->session().proved.server;
  if (server.node_id != peer_.node_id || incarnation < incarnation_) {
    stream->own_reason = fmt::format("another process answered in the place of {}", peer_.node_name);
    return stream->cancel();
  }
  ++timer_;
  alarm_.reset();
  incarnation_ = incarnation;
  out_incarnation_ = incarnation;
  out_ready_ = true;
  end_evidence.on_peer_reached(stream->carrier(Traffic::queues) == Carrier::direct);
  redial_.reset();
  refusals_.last = {Errc::internal, ""};
  maybe_up();
}

void PeerLink::maybe_up() {
  if (up_ || !in_ || !out_ready_) return;
  if (in_->opening().incarnation < out_incarnation_) {
    in_->cancel();
    in_ = nullptr;
    return;
  }
  if (out_incarnation_ < in_->opening().incarnation) {
    out_->own_reason = "the node was restarted";
    return out_->cancel();
  }
  up_ = true;
  ++pair_;
  refusals_.count = 0;
  if (out_->carrier(Traffic::queues) == Carrier::direct) send_keepalive();
  core_->log.info(
      LogArea::cluster,
      "peer up: peer={} address={}:{} incarnation={} frames={} metadata={} encrypted={}",
      peer_.node_name, out_->session().address, out_->session().port, incarnation_,
      carrier_name(out_->carrier(Traffic::queues)), carrier_name(out_->carrier(Traffic::metadata)),
      is_encrypted());
  core_->tell({PeerEvent::Kind::up, shared_from_this(), {}, 0, incarnation_, {}, pair_});
  if (untaken_ <= core_->options.untaken_max_bytes) {
    reading_ = true;
    in_->read();
  }
}

void PeerLink::fall(const std::string& why) {
  if (!up_) return;
  up_ = false;
  core_->log.warning(LogArea::cluster, "peer down: peer={} reason=\"{}\"", peer_.node_name, why);
  core_->tell({PeerEvent::Kind::down, shared_from_this(), {}, 0, 0, {Errc::unavailable, why}});
  if (in_) in_->cancel();
  in_ = nullptr;
  reading_ = false;
  if (out_) {
    out_->own_reason = why;
    out_->cancel();
  }
  out_ = nullptr;
  out_ready_ = false;
  outboxes_ = {};
  redial_.reset();
  dial_later();
}

void PeerLink::pump(Carrier carrier) {
  Outbox& outbox = outboxes_[static_cast<std::size_t>(carrier)];
  if (outbox.writing || !out_ready_ || outbox.empty()) return;
  outbox.writing = true;
  out_->write(carrier);
}

bool PeerLink::next_write(const OutStream* stream, Carrier carrier, Rope& message, std::size_t most) {
  if (stream != out_.get()) return false;
  Outbox& outbox = outboxes_[static_cast<std::size_t>(carrier)];
  if (carrier == Carrier::grpc) move_to_direct();
  outbox.in_flight = {};
  outbox.writing = !outbox.empty();
  if (std::exchange(outbox.keepalive_due, false))
    message.clear();  // a keepalive is a message without bytes
  else if (outbox.writing)
    message = outbox.waiting.next(outbox.in_flight, std::move(message), most);
  if (moving() && outbox.writing) {
    moving()->note_write(outbox.in_flight);
    move_to_direct();
  }
  return outbox.writing;
}

void PeerLink::out_ended(OutStream* stream, const std::string& why) {
  if (stream != out_.get()) return;
  if (up_) return fall(why);
  out_ready_ = false;  // the reason comes with out_done
}

void PeerLink::out_done(OutStream* stream, const grpc::Status& status) {
  if (stream != out_.get() || closed_) return;
  out_ = nullptr;
  out_ready_ = false;
  Error why = from_status(status);
  if (!stream->own_reason.empty()) why = make_error(Errc::unavailable, stream->own_reason);
  if (why.text.empty()) why.text = "the stream ended";
  refused(why);
  dial_later();
}

bool PeerLink::in_frames(InStream* stream, std::vector<LaneFrame> frames, std::optional<Arrival> arrival) {
  if (stream != in_.get() || !up_) return false;
  if (arrival == Arrival::keepalive)
    silence_.heard_keepalive();
  else if (arrival)
    silence_.heard(arrival == Arrival::grpc ? Carrier::grpc : Carrier::direct);
  std::size_t bytes = 0;
  for (const LaneFrame& frame : frames) bytes += frame.bytes.size() + sizeof frame;
  if (!frames.empty()) {
    peer_sent_.frames += frames.size();
    counts_.bytes_received += bytes;
    untaken_ += bytes;
    core_->tell({PeerEvent::Kind::frames, shared_from_this(), std::move(frames), bytes, 0, {}});
  }
  // Only loop_has() begins to read again, since it does so for both carriers.
  reading_ = reading_ && untaken_ <= core_->options.untaken_max_bytes;
  return reading_;
}

void PeerLink::in_broke(InStream* stream, const std::string& why) {
  if (stream != in_.get()) return;
  in_ = nullptr;
  reading_ = false;
  if (up_) fall(why);
}

}  // namespace warren::transport
