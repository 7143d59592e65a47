#include "node/protocols/amqp091/session.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/memory/client_rooms.h"
#include "node/clients/waiting_frames.h"
#include "node/protocols/amqp091/channel.h"
#include "node/wire/amqp091/waiting_close.h"

namespace warren::broker {

using amqp::AmqpError;
using amqp::ReplyCode;

namespace {

constexpr ProtocolNames kAmqp091Names{"{0,9,1}", "AMQP", "amqp091", "amqp"};

ClientState client_state_of(amqp::ConnectionState state) {
  switch (state) {
    case amqp::ConnectionState::header: return ClientState::connected;
    case amqp::ConnectionState::start: return ClientState::starting;
    case amqp::ConnectionState::tune: return ClientState::tuning;
    case amqp::ConnectionState::open: return ClientState::opening;
    case amqp::ConnectionState::running: return ClientState::running;
    case amqp::ConnectionState::closing: return ClientState::closing;
    case amqp::ConnectionState::closed: break;
  }
  return ClientState::closed;
}

// The codec must not depend on the broker, so it has its own PublishGate with the same values.
static_assert(int(PublishGate::open) == int(amqp::PublishGate::open) &&
              int(PublishGate::alarm) == int(amqp::PublishGate::alarm) &&
              int(PublishGate::flow) == int(amqp::PublishGate::flow));

}  // namespace

Session::Session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                 amqp::ConnectionLimits limits)
    : ClientSession(broker, driver, std::move(peer), kAmqp091Names, limits.handshake_ms),
      connection_(*this, with_output_limits(limits, broker), broker.env().running_ms()) {
  set_output(connection_.output());
}

amqp::ConnectionLimits Session::with_output_limits(amqp::ConnectionLimits limits,
                                                   const Broker& broker) {
  limits.output_bytes = output_limit(broker, true);
  limits.untrusted_output_bytes = output_limit(broker, false);
  return limits;
}

Session::~Session() { disconnected("the node closed the connection"); }

ClientInfo Session::info() const {
  ClientInfo info;
  info.state = client_state_of(connection_.state());
  info.gate = static_cast<PublishGate>(connection_.gate());
  info.channels = connection_.channel_count();
  info.output_bytes = output_bytes();
  info.heartbeat_s = connection_.heartbeat_s();
  info.channel_max = connection_.channel_max();
  info.frame_max = connection_.frame_max();
  return info;
}

void Session::each_channel(const std::function<void(const ChannelInfo&)>& visit) const {
  connection_.for_each_channel([&](std::uint16_t, const amqp::ChannelHandler& handler) {
    visit(static_cast<const Channel&>(handler).info());
  });
}

TransactionCommit* Session::transaction_of(std::uint16_t number) {
  auto* found = static_cast<Channel*>(connection_.channel(number));
  return found != nullptr ? &found->commit() : nullptr;
}

LinkPublishes* Session::link_publishes(std::uint16_t number) {
  auto* found = static_cast<Channel*>(connection_.channel(number));
  return found != nullptr ? &found->confirms().refused_copies().link() : nullptr;
}

std::optional<ChannelInfo> Session::channel(std::uint16_t number) const {
  const auto* found = static_cast<const Channel*>(connection_.channel(number));
  return found == nullptr ? std::nullopt : std::optional(found->info());
}

// ---- handshake ----------------------------------------------------------------------------------

FieldTable Session::server_properties() {
  FieldTable capabilities;
  for (const char* name : {"publisher_confirms", "exchange_exchange_bindings", "basic.nack",
                           "consumer_cancel_notify", "connection.blocked", "consumer_priorities",
                           "authentication_failure_close", "per_consumer_qos", "direct_reply_to"})
    capabilities.set(name, FieldValue(true));
  FieldTable table;
  table.set("capabilities", FieldValue(std::move(capabilities)));
  table.set("cluster_name", FieldValue(broker().options().cluster_name));
  table.set("copyright", FieldValue(std::string("Copyright (c) the Warren authors")));
  table.set("information", FieldValue(std::string("A clustered AMQP 0-9-1 message broker")));
  table.set("platform", FieldValue(std::string("C++20")));
  table.set("product", FieldValue(broker().options().product));
  table.set("version", FieldValue(rabbitmq_version(broker().catalogue().cluster().level)));
  return table;
}

access::SaslContext Session::sasl_context() const {
  access::SaslContext context;
  if (!peer().cert_login.empty()) context.certificate_user = peer().cert_login;
  context.anonymous_user = broker().options().anonymous_user;
  context.only = broker().options().mechanisms;
  return context;
}

std::string Session::mechanisms() {
  if (peer().known) return "PLAIN";
  return access::sasl_mechanisms(sasl_context());
}

/// Returns nullopt while the answer is outstanding. The connection then keeps the frame, and offers
/// it again when the answer has arrived.
std::optional<Result<void>> Session::answer_of(const std::function<void(Done)>& ask) {
  if (!answer_)
    ask([this](Result<void> answer) {
      answer_ = std::move(answer);
      if (std::exchange(waits_, false)) gate_changed();
    });
  waits_ = !answer_;
  return std::exchange(answer_, std::nullopt);
}

amqp::Login Session::login(std::string_view mechanism, std::string_view response,
                           const FieldTable&) {
  using Outcome = amqp::Login::Outcome;
  auto claim =
      peer().known ? access::SaslClaim{} : access::parse_sasl(mechanism, response, sasl_context());
  const std::string refused = fmt::format(
      "Login was refused using authentication mechanism {}. For details see the broker logfile.",
      mechanism);
  if (!claim && mechanism == "EXTERNAL" && claim.error().code != Errc::unsupported) {
    // A missing client certificate counts as a failed login, not as a protocol error.
    refuse_login(mechanism, claim.error().text);
    return {Outcome::refused, refused};
  }
  if (!claim)
    return {
        claim.error().code == Errc::unsupported ? Outcome::unknown_mechanism : Outcome::malformed,
        claim.error().text};
  const auto answer = answer_of([&](Done done) { log_in(mechanism, *claim, std::move(done)); });
  if (answer && *answer) return {Outcome::ok, {}};
  if (answer && answer->error().code == Errc::unavailable)
    return {Outcome::refused, "A login backend is unavailable. For details see the broker logfile.",
            ReplyCode::internal_error};
  return {Outcome::refused, refused};
}

std::optional<AmqpError> Session::open_vhost(std::string_view vhost) {
  const auto answer =
      answer_of([&](Done done) { enter_vhost(std::string(vhost), std::move(done)); });
  if (!answer) return std::nullopt;
  if (!*answer && access::is_backend_failure(answer->error()))
    return AmqpError{ReplyCode::internal_error, answer->error().text};
  if (!*answer) return AmqpError{ReplyCode::not_allowed, answer->error().text};
  const Millis interval = Millis{connection_.heartbeat_s()} * 1000;
  timers_.end_step();
  timers_.set_heartbeats(broker().steady_ms(), interval, 2 * interval);
  return std::nullopt;
}

std::optional<AmqpError> Session::update_secret(std::string_view secret) {
  const auto answer = answer_of([&](Done done) { renew_secret(secret, std::move(done)); });
  if (!answer || *answer) return std::nullopt;
  if (answer->error().code == Errc::unavailable)
    return AmqpError{ReplyCode::internal_error, "A login backend is unavailable"};
  return AmqpError{ReplyCode::not_allowed, "New secret was refused by one of the backends"};
}

std::optional<AmqpError> Session::open_channel(std::uint16_t number,
                                               std::unique_ptr<amqp::ChannelHandler>& handler) {
  if (auto room = broker().clients().admit_channel(*this); !room)
    return AmqpError{ReplyCode::not_allowed, room.error().text};
  handler = std::make_unique<Channel>(*this, number);
  return std::nullopt;
}

// ---- input --------------------------------------------------------------------------------------

std::size_t Session::on_bytes(std::string_view bytes, Millis now) {
  timers_.heard(now);
  const std::size_t taken = connection_.on_bytes(bytes, broker().env().running_ms());
  note_partial_messages();
  return taken;
}

void Session::note_partial_messages() {
  if (!admission().has_body()) return;
  const amqp::HalfReceived half = connection_.half_received();
  half.messages == 0 ? admission().end_body() : admission().note_partial(half.bytes);
}

std::size_t Session::waiting_input() const { return amqp::WaitingClose(connection_).bytes_ahead(); }

bool Session::paused() const {
  return connection_.paused(waiting_bytes_max(*this)) ||
         (hold.stops_reading && connection_.state() == amqp::ConnectionState::running);
}

amqp::PublishGate Session::tell_of(WaitReason reason) {
  if (reason == WaitReason::alarm) {
    connection_.alarm_changed(true, broker().alarms().reason());
    told_of_wait_ = false;
  } else if (told_of_wait_ && reason == WaitReason::none) [[unlikely]] {
    told_of_wait_ = false;
    if (hold.waits == 0) connection_.alarm_changed(false, {});
  }
  return static_cast<amqp::PublishGate>(gate_of(reason));
}

/// Some libraries refuse to publish on a blocked connection, so a short wait is not announced.
void Session::tell_of_long_wait() {
  constexpr Millis kLongWaitMs = 5'000;
  if (connection_.gate() != amqp::PublishGate::flow || flow.waits_since == 0 ||
      broker().steady_ms() - flow.waits_since < kLongWaitMs || connection_.blocked_told())
    return;
  constexpr std::size_t kReasonMax = 255;
  const std::string reason = wait_text(*this, wait_with_subject(*this, wait_reason_of(*this)));
  connection_.alarm_changed(true, reason.substr(0, kReasonMax));
  told_of_wait_ = true;
}

amqp::PublishGate Session::publish_gate() {
  // The connection has paused at connection.update-secret, which an alarm does not hold up.
  if (waits_ || answer_) return waits_ ? amqp::PublishGate::flow : amqp::PublishGate::open;
  return tell_of(admission().message());
}

/// During an alarm, reading stops even in the middle of a large message. Otherwise many such
/// messages would fill the memory that the alarm protects.
amqp::PublishGate Session::body_gate() {
  if (peer_gone_) return amqp::PublishGate::open;
  const amqp::HalfReceived half = connection_.half_received();
  admission().note_partial(half.bytes);
  return tell_of(admission().body({.received = half.bytes,
                                   .missing = half.left,
                                   .in_alarm = BodyInAlarm::stops,
                                   .least_missing = half.least_left}));
}

amqp::PublishGate Session::last_bytes_gate() {
  return peer_gone_ ? amqp::PublishGate::open : tell_of(admission().last_bytes());
}

Protocol::BodyWindow Session::body_window() {
  const auto due = connection_.body_due();
  if (due.channel == nullptr || due.bytes == 0) return {};
  return static_cast<Channel*>(due.channel)->body_window(due.bytes);
}

void Session::mind_turn() {
  if (!broker().alarms().any()) return;
  const bool idle = std::exchange(received_before_, traffic().recv_oct) == traffic().recv_oct;
  const amqp::HalfReceived half = connection_.half_received();
  if (half.messages == 0) return admission().end_body();
  if (connection_.gate() == amqp::PublishGate::alarm) return gate_changed();
  admission().note_unstopped(half.bytes, idle);
}

// ---- life ---------------------------------------------------------------------------------------

bool Session::on_closing(Closing how, const std::string& why) {
  const LogLevel level = how == Closing::by_client  ? LogLevel::info
                         : how == Closing::by_error ? LogLevel::error
                                                    : LogLevel::warning;
  return end(level, why, [this] {
    connection_.closing_done();
    touch();
  });
}

void Session::on_refused(const std::string& why) {
  if (why.empty())
    broker().log().debug(LogArea::connection, "connection {} closed without a byte", name());
  else
    broker().log().warning(LogArea::connection, "closing AMQP connection {}: {}", name(), why);
}

void Session::disconnected(const std::string& why) { connection_.on_disconnected(why); }

void Session::close(CloseReason, std::string text) {
  note_interruption();
  connection_.close({ReplyCode::connection_forced, std::move(text), 0});
  touch();
}

void Session::touch_channel(std::uint16_t channel) {
  touched_channels_.push_back(channel);
  touch();
}

void Session::flush() {
  for (std::size_t i = 0; i < touched_channels_.size(); ++i) {
    auto* channel = static_cast<Channel*>(connection_.channel(touched_channels_[i]));
    if (channel != nullptr) channel->flush_confirms();
  }
  touched_channels_.clear();
  note_partial_messages();
  // A channel that has closed or stopped waiting may have unblocked the input.
  notify_driver();
}

void Session::resume_deliveries() {
  connection_.for_each_channel([](std::uint16_t, amqp::ChannelHandler& handler) {
    static_cast<Channel&>(handler).resume_consumers();
  });
}

bool Session::held_in_message() const {
  if (hold.waits != 0 && paused()) return true;
  return connection_.gate() == amqp::PublishGate::alarm &&
         connection_.half_received().messages != 0;
}

bool Session::peer_gone() {
  if (hold.waits != 0 || std::exchange(peer_gone_, true)) return false;
  gate_changed();
  return true;
}

void Session::gate_changed() {
  connection_.gate_changed();
  if (!connection_.paused()) driver_.want_read();
  touch();
}

void Session::alarm_changed() {
  const bool active = broker().alarms().any();
  // Only connections that have tried to publish are notified of an alarm.
  if (!active && hold.waits == 0 && !told_of_wait_) connection_.alarm_changed(false, {});
  gate_changed();
}

void Session::hold_changed(std::string_view reason) {
  const bool held = hold.waits != 0;
  if (held || !broker().alarms().any()) connection_.alarm_changed(held, reason);
  touch();
}

void Session::act_on_timers() {
  switch (check_timers()) {
    case Due::nothing: return;
    case Due::heartbeat: return connection_.output().heartbeat();
    case Due::deadline:
      on_refused(has_sent_a_byte() ? "the handshake took too long" : "");
      return disconnected("handshake timeout");
    case Due::silence:
      return disconnected(fmt::format("missed heartbeats from the client, timeout: {}s",
                                      connection_.heartbeat_s()));
  }
}

void Session::tick() {
  // The time limit of a close must not bring the close-ok before the consumers have left, or before
  // the end of a queue that the cluster is able to delete.
  const bool is_owed = !releases.empty() || (debts.is_waiting() && !broker().env().lacks_majority());
  if (!over() || !is_owed) connection_.on_tick(broker().env().running_ms());
  if (connection_.state() < amqp::ConnectionState::closing) act_on_timers();
  mind_turn();
  tell_of_long_wait();
  close_if_expired();
  if (connection_.state() == amqp::ConnectionState::running) {
    std::vector<Channel*> channels;
    connection_.for_each_channel([&](std::uint16_t, amqp::ChannelHandler& handler) {
      channels.push_back(&static_cast<Channel&>(handler));
    });
    for (Channel* channel : channels) channel->check_timeouts(broker().env().running_ms());
  }
  if (!connection_.output().empty() || connection_.finished()) touch();
}

void Session::recheck() {
  connection_.for_each_channel([](std::uint16_t, amqp::ChannelHandler& handler) {
    static_cast<Channel&>(handler).recheck_permissions();
  });
}

}  // namespace warren::broker
