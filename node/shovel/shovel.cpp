// The ends of a shovel, its failures and its status.

#include "node/shovel/shovel.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "node/message/frame_fit.h"

namespace warren::shovel {

Shovel::Shovel(ShovelHost& host, Definition definition, std::string cluster)
    : Engine(host, definition.source.uris, definition.destination.uris),
      host_(host),
      definition_(std::move(definition)),
      cluster_(std::move(cluster)) {}

std::unique_ptr<Endpoint> Shovel::make_endpoint(End end, ClientHandler& handler) {
  if (speaks_amqp10(end))
    return std::make_unique<Amqp10Endpoint>(handler, definition_, end == End::destination,
                                            uri_of(end), now_);
  ClientOptions options = client_options(uri_of(end), "Shovel " + definition_.name);
  if (end == End::destination) options.frame_max = amqp::kForwardingFrameMax;
  return std::make_unique<Client>(handler, std::move(options), now_);
}

void Shovel::on_both_open() {
  stamp_.emplace(definition_, cluster_, uri_of(End::source), uri_of(End::destination));
  translator_.emplace(definition_, cluster_);
  queue_.clear();
  declare(End::source, 0);
}

/// A shovel is deleted only if both brokers have answered its close.
void Shovel::on_end(End end, const std::string& why) {
  why.empty() ? Engine::on_end(end, why) : fail(end, why);
}

/// Atomic commits repeat nothing, and a destination that blocks publishing will not answer soon.
void Shovel::drain(Millis now) {
  if (is_ending()) return;
  const bool awaits_confirms = phase_ == Phase::running && !batches_ && !blocked_;
  if (!awaits_confirms && phase_ != Phase::closing) {
    stop();
    return host_.drained();
  }
  if (awaits_confirms && speaks_amqp10(End::source) && definition_.ack_mode != AckMode::no_ack)
    endpoint(End::source)->stop_consuming();
  begin_drain(now);
}

void Shovel::on_both_closed() {
  const bool has_drained = is_ending();
  stop();
  has_drained ? host_.drained() : host_.finished();
}

void Shovel::fail(End end, const std::string& why) {
  if (is_ending()) return on_both_closed();
  const std::string reason = fmt::format("{} {}: {}", end == End::source ? "source" : "destination",
                                         uri_of(end).shown, why);
  const End connecting = is_reached(End::destination) ? End::destination : End::source;
  if (phase_ == Phase::connecting && end == connecting && try_next_uri(end)) return;
  leave();
  const Millis delay = definition_.reconnect_delay_s * Millis{1000};
  deadline_ = delay == 0 ? std::numeric_limits<Millis>::max() : now_ + delay;
  phase_ = Phase::waiting;
  enter(Status::State::terminated, reason);
}

void Shovel::leave() {
  awaits_place_.reset();
  Engine::leave();
}

void Shovel::enter(Status::State state, std::string reason) {
  if (status_.state == state && status_.reason == reason) return;
  status_.state = state;
  status_.reason = std::move(reason);
  host_.status_changed();
}

void Shovel::tick() {
  if (const auto messages = std::exchange(awaits_place_, std::nullopt)) consume(queue_, *messages);
  if (phase_ != Phase::running) return;
  return_refused();
  if (phase_ != Phase::running) return;
  settle();
  // A session of this node delays the confirm of a message that a queue refuses.
  if (phase_ == Phase::running && !left_ && !batches_ && uri_of(End::destination).is_here())
    acknowledge_confirmed();
  look_for_end();
}

bool Shovel::reads(End end) const {
  if (end == End::destination || phase_ != Phase::running) return true;
  return !blocked_ && !destination_is_full() && !(batches_ && batches_->is_full());
}

Status Shovel::status() const {
  Status out = status_;
  out.forwarded = forwarded_;
  out.refused = refused_;
  out.pending = unsettled_.sent() + unconfirmed_moves_;
  out.remaining = left_;
  out.blocked = blocked_;
  out.is_atomic = batches_.has_value();
  return out;
}

}  // namespace warren::shovel
