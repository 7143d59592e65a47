#include "node/migration/core/amqp_link.h"

#include <fmt/format.h>

#include <utility>

namespace warren::migration {

AmqpLink::AmqpLink(Env& env, OldBroker& old, Side side, const std::string& vhost,
                   std::string_view purpose, Events events)
    : env_(env),
      old_(old),
      name_(fmt::format("{}{}", kOwnPrefix, purpose)),
      events_(std::move(events)) {
  if (side == Side::old) uri_ = old.uri("amqp", vhost);
  uri_.vhost = vhost;
  link_ = env.connect(*this, uri_, fmt::format("{} <{:x}>", name_, env.random()));
}

AmqpLink::~AmqpLink() {
  if (is_open()) client_->close();
  link_->close();
}

void AmqpLink::tick() {
  constexpr Millis kTickMs = 500, kOpenWithinMs = 20'000;
  if (ended_) return;
  if (const Millis now = env_.steady_ms(); now >= tick_at_) {
    tick_at_ = now + kTickMs;
    link_->tick();
    if (client_) client_->on_tick(now, reads() && !blocked_);
    // No heartbeats are agreed yet, and the client itself would wait for over a minute.
    if (!was_open_ && now - began_at_ > kOpenWithinMs) on_end("the handshake has timed out");
  }
  if (client_ && !client_->output().empty()) flush();
}

void AmqpLink::flush() {
  if (!client_ || ended_) return;
  if (!client_->output().empty()) link_->send();
  if (reads()) link_->receive();
}

void AmqpLink::close() {
  if (!was_open_) return on_end({});
  client_->close();
  flush();
}

void AmqpLink::on_connected() {
  if (ended_) return;
  shovel::ClientOptions options = shovel::client_options(uri_, name_);
  options.information = "rabbitmqctl migrate";
  client_.emplace(static_cast<shovel::ClientHandler&>(*this), std::move(options), env_.steady_ms());
  flush();
}

void AmqpLink::on_bytes(std::string_view bytes) {
  if (ended_) return;
  client_->on_bytes(bytes, env_.steady_ms());
  if (events_.after_input) events_.after_input();
  if (!client_->output().empty()) link_->send();
}

void AmqpLink::on_open() {
  was_open_ = true;
  if (events_.open) events_.open();
}

void AmqpLink::on_delivery(const shovel::Incoming& message) {
  if (events_.delivery) events_.delivery(message);
}

void AmqpLink::on_empty() {
  if (events_.empty) events_.empty();
}

void AmqpLink::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  if (events_.confirm) events_.confirm(number, multiple, accepted);
}

/// The confirm of the returned message follows, and must not be believed.
void AmqpLink::on_return(std::string_view reply_text) {
  on_end(fmt::format("a message has reached no queue ({})", reply_text));
}

bool AmqpLink::on_frame(std::uint16_t channel, std::uint8_t type, std::string_view payload) {
  if (!events_.frame) return false;
  events_.frame(channel, type, payload);
  return true;
}

void AmqpLink::on_end(const std::string& why) {
  if (std::exchange(ended_, true)) return;
  if (client_) client_->abandon();
  if (why.empty()) return;
  error_ = fmt::format("{}: {}", peer(), why);
  if (!was_open_ && !uri_.is_here()) old_.note_failure(uri_);
}

}  // namespace warren::migration
