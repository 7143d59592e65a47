// The connections of a shovel. Each end tries its URIs in order, and both reconnect after a
// failure.

#include "node/shovel/shovel.h"

#include <fmt/format.h>

#include <utility>

#include "node/shovel/side.h"

namespace warren::shovel {

namespace {

constexpr std::size_t kOutputHigh = 1 << 20;  // unsent bytes of the destination

}  // namespace

Shovel::Shovel(ShovelHost& host, Definition definition, std::string cluster)
    : host_(host), definition_(std::move(definition)), cluster_(std::move(cluster)) {
  sides_[0] = std::make_unique<Side>(*this, End::source, definition_.source.uris);
  sides_[1] = std::make_unique<Side>(*this, End::destination, definition_.destination.uris);
}

Shovel::~Shovel() = default;

void Shovel::start(Millis now) {
  now_ = now;
  for (const auto& one : sides_) one->at = 0;
  connect(End::source);
}

void Shovel::stop() {
  phase_ = Phase::idle;
  leave();
}

void Shovel::connect(End end) {
  phase_ = Phase::connecting;
  connecting_ = end;
  side(end).reached = true;
  host_.connect(end, side(end).uris[side(end).at]);
}

void Shovel::connected(End end, Millis now) {
  now_ = now;
  Side& at = side(end);
  if (!at.reached) return;
  at.forget_former();
  const bool sends = end == End::destination;
  if (sends ? definition_.destination.address : definition_.source.address) {
    auto link = std::make_unique<Amqp10Endpoint>(at, definition_, sends, at.uris[at.at], now);
    at.link = link.get();
    at.endpoint = std::move(link);
  } else {
    auto client = std::make_unique<Client>(
        at, client_options(at.uris[at.at], "Shovel " + definition_.name), now);
    at.client = client.get();
    at.endpoint = std::move(client);
  }
}

void Shovel::on_open(End end) {
  if (end == End::source) return connect(End::destination);
  phase_ = Phase::preparing;
  stamp_.emplace(definition_, cluster_, *uri(End::source), *uri(End::destination));
  translator_.emplace(definition_, cluster_);
  queue_.clear();
  declare(End::source, 0);
}

void Shovel::failed(End end, const std::string& why, Millis now) {
  now_ = now;
  if (side(end).reached) on_end(end, why);
}

void Shovel::on_end(End end, const std::string& why) {
  if (phase_ != Phase::ending || !why.empty()) return fail_at(end, why);
  host_.disconnect(end);
  side(end).reached = false;
  side(end).drop_client();
  if (side(End::source).reached || side(End::destination).reached) return;
  phase_ = Phase::idle;
  host_.finished();
}

void Shovel::fail_at(End end, const std::string& why) {
  Side& at = side(end);
  const std::string reason = fmt::format("{} {}: {}", end == End::source ? "source" : "destination",
                                         at.uris[at.at].shown, why);
  const bool has_next =
      phase_ == Phase::connecting && end == connecting_ && at.at + 1 < at.uris.size();
  if (has_next) {
    host_.disconnect(end);
    at.drop_client();
    ++at.at;
    return connect(end);
  }
  leave();
  const Millis delay = definition_.reconnect_delay_s * Millis{1000};
  again_at_ = delay == 0 ? 0 : now_ + delay;
  phase_ = Phase::waiting;
  enter(Status::State::terminated, reason);
}

void Shovel::leave() {
  for (const End end : {End::source, End::destination}) {
    if (std::exchange(side(end).reached, false)) host_.disconnect(end);
    side(end).drop_client();
  }
  unsettled_ = {};
  published_ = 0;
  status_.blocked = false;
}

void Shovel::enter(Status::State state, std::string reason) {
  if (status_.state == state && status_.reason == reason) return;
  status_.state = state;
  status_.reason = std::move(reason);
  host_.status_changed();
}

void Shovel::on_bytes(End end, std::string_view bytes, Millis now) {
  now_ = now;
  if (!side(end).endpoint) return;
  side(end).endpoint->on_bytes(bytes, now);
  settle();
}

void Shovel::on_tick(Millis now) {
  now_ = now;
  for (const End end : {End::source, End::destination}) {
    side(end).forget_former();
    if (side(end).endpoint) side(end).endpoint->on_tick(now, reads(end));
  }
  if (phase_ == Phase::running) {
    return_refused();
    settle();
    look_for_end();
  }
  if (phase_ == Phase::waiting && again_at_ != 0 && now >= again_at_) start(now);
}

amqp::Output* Shovel::output(End end) {
  return side(end).endpoint ? &side(end).endpoint->output() : nullptr;
}

bool Shovel::reads(End end) const {
  if (end == End::destination || phase_ != Phase::running) return true;
  const auto& to = side(End::destination).endpoint;
  return !status_.blocked && (!to || to->unsent() < kOutputHigh);
}

Status Shovel::status() const {
  Status out = status_;
  out.pending = unsettled_.sent();
  out.remaining = left_;
  return out;
}

const Uri* Shovel::uri(End end) const { return &side(end).uris[side(end).at]; }

}  // namespace warren::shovel
