#include "node/protocols/amqp091/session.h"

#include "node/protocols/amqp091/channel.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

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

// The codec lies below the broker and has a gate of its own, with the same values.
static_assert(int(PublishGate::open) == int(amqp::PublishGate::open) &&
              int(PublishGate::alarm) == int(amqp::PublishGate::alarm) &&
              int(PublishGate::flow) == int(amqp::PublishGate::flow));

PartialMessages partial_of(const amqp::Connection& connection) {
  const amqp::HalfReceived half = connection.half_received();
  return {half.messages, half.bytes, half.least_left};
}

}  // namespace

Session::Session(Broker& broker, SessionDriver& driver, PeerInfo peer, amqp::ConnectionLimits limits)
    : Client(broker, std::move(peer), kAmqp091Names),
      broker_(broker),
      driver_(driver),
      connection_(*this, limits, broker.steady_ms()) {}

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

std::optional<ChannelInfo> Session::channel(std::uint16_t number) const {
  const auto* found = static_cast<const Channel*>(connection_.channel(number));
  return found == nullptr ? std::nullopt : std::optional(found->info());
}

// ---- handshake ----------------------------------------------------------------------------------

/// Told only now, so that whoever probes the port every second does not fill the log (CON-02).
void Session::on_first_byte() {
  heard_ = true;
  broker_.log().info(LogArea::connection, "accepting AMQP connection {}", name());
}

FieldTable Session::server_properties() {
  FieldTable capabilities;
  for (const char* name :
       {"publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify",
        "connection.blocked", "consumer_priorities", "authentication_failure_close",
        "per_consumer_qos", "direct_reply_to"})
    capabilities.set(name, FieldValue(true));
  FieldTable table;
  table.set("capabilities", FieldValue(std::move(capabilities)));
  table.set("cluster_name", FieldValue(broker_.options().cluster_name));
  table.set("copyright", FieldValue(std::string("Copyright (c) the Warren authors")));
  table.set("information", FieldValue(std::string("A clustered AMQP 0-9-1 message broker")));
  table.set("platform", FieldValue(std::string("C++20")));
  table.set("product", FieldValue(broker_.options().product));
  table.set("version", FieldValue(broker_.options().version));
  return table;
}

access::SaslContext Session::sasl_context() const {
  access::SaslContext context;
  if (!peer().cert_login.empty()) context.certificate_user = peer().cert_login;
  context.anonymous_user = broker_.options().anonymous_user;
  context.only = broker_.options().mechanisms;
  return context;
}

std::string Session::mechanisms() {
  if (peer().known) return "PLAIN";
  return access::sasl_mechanisms(sasl_context());
}

amqp::Login Session::login(std::string_view mechanism, std::string_view response,
                           const FieldTable& client_properties) {
  using Outcome = amqp::Login::Outcome;
  mechanism_ = mechanism;
  if (peer().known) {
    who_ = *peer().known;
    return {Outcome::ok, {}};
  }
  auto claim = access::parse_sasl(mechanism, response, sasl_context());
  if (!claim && mechanism == "EXTERNAL" && claim.error().code != Errc::unsupported) {
    // A peer without a certificate is a login that failed, not a protocol error.
    broker_.logins().add({peer().peer_host, "", "amqp091"}, false);
    broker_.log().error(LogArea::connection, "AMQP connection {}: EXTERNAL login refused: {}", name(),
                        claim.error().text);
    return {Outcome::refused, "Login was refused using authentication mechanism EXTERNAL"
                              ". For details see the broker logfile."};
  }
  if (!claim)
    return {claim.error().code == Errc::unsupported ? Outcome::unknown_mechanism : Outcome::malformed,
            claim.error().text};
  auto who = broker_.access().authenticate(*claim, peer().loopback, broker_.wall_ms() / 1000);
  broker_.logins().add({peer().peer_host, who ? who->name : claim->user, "amqp091"}, who.has_value());
  broker_.events().login(*this, who ? who->name : claim->user, who.has_value(), who ? "" : who.error().text);
  if (!who) {
    const std::string& why = who.error().text;  // it names the user, unless a token did not
    broker_.log().error(LogArea::connection, "AMQP connection {}: {} login refused: {}{}", name(),
                        mechanism_, why.starts_with("user '") ? "" : fmt::format("user '{}' - ", claim->user),
                        why);
    return {Outcome::refused, "Login was refused using authentication mechanism " + mechanism_ +
                                  ". For details see the broker logfile."};
  }
  who_ = std::move(*who);
  if (const FieldValue* given = client_properties.find("connection_name"))
    if (const auto text = given->as_string()) {
      std::string shown(*text);  // a client's text must not begin a line of its own
      std::replace_if(shown.begin(), shown.end(),
                      [](unsigned char c) { return c < 0x20 || c == 0x7F; }, '?');
      broker_.log().info(LogArea::connection, "connection {} has a client-provided name: {}", name(),
                         shown);
    }
  return {Outcome::ok, {}};
}

std::optional<AmqpError> Session::open_vhost(std::string_view vhost) {
  VhostRuntime* runtime = broker_.vhost(vhost);
  if (runtime == nullptr)
    return AmqpError{ReplyCode::not_allowed, fmt::format("vhost {} not found", vhost)};
  if (!broker_.access().can_access_vhost(who_, vhost))
    return AmqpError{ReplyCode::not_allowed,
                     fmt::format("access to vhost '{}' refused for user '{}'", vhost, user())};
  if (auto room = broker_.clients().admit_connection(*runtime, user()); !room)
    return AmqpError{ReplyCode::not_allowed, room.error().text};
  vhost_name_ = vhost;
  opened_ = true;
  ++runtime->connections;
  broker_.log().info(LogArea::connection,
                     "connection {}: user '{}' authenticated and granted access to vhost '{}'", name(),
                     user(), vhost_name_);
  broker_.events().connection(*this, true);
  return std::nullopt;
}

std::optional<AmqpError> Session::update_secret(std::string_view secret) {
  auto next = broker_.access().renew(who_, secret, broker_.wall_ms() / 1000);
  if (!next) {
    broker_.log().error(LogArea::connection, "connection {}: secret update was refused for user '{}': {}", name(),
                        user(), next.error().text);
    return AmqpError{ReplyCode::not_allowed, "New secret was refused by one of the backends"};
  }
  const bool other = next->token != who_.token;
  who_ = std::move(*next);
  if (other) broker_.rights_changed();
  recheck();
  return std::nullopt;
}

std::optional<AmqpError> Session::open_channel(std::uint16_t number,
                                               std::unique_ptr<amqp::ChannelHandler>& handler) {
  if (auto room = broker_.clients().admit_channel(user()); !room)
    return AmqpError{ReplyCode::not_allowed, room.error().text};
  handler = std::make_unique<Channel>(*this, number);
  return std::nullopt;
}

amqp::PublishGate Session::publish_gate() {
  if (broker_.alarms().any()) {
    connection_.alarm_changed(true, broker_.alarms().reason());
    return amqp::PublishGate::alarm;
  }
  return broker_.flow().admits(*this) ? amqp::PublishGate::open : amqp::PublishGate::flow;
}

/// A large message is held up half-way, or many of them would fill the memory that an alarm is about.
amqp::PublishGate Session::body_gate() {
  auto& alarms = broker_.alarms();
  if (!alarms.any() || peer_gone_) return amqp::PublishGate::open;
  if (alarms.is_set(broker_.options().node_name, "memory") &&
      alarms.bodies().may_send(id(), partial_of(connection_), traffic().recv_oct))
    return amqp::PublishGate::open;
  connection_.alarm_changed(true, alarms.reason());
  return amqp::PublishGate::alarm;
}

void Session::mind_turn() {
  auto& alarms = broker_.alarms();
  if (!alarms.any()) return;
  const bool idle = std::exchange(received_before_, traffic().recv_oct) == traffic().recv_oct;
  const PartialMessages half = partial_of(connection_);
  if (half.messages == 0) return alarms.bodies().forget(id());
  const bool held = connection_.gate() == amqp::PublishGate::alarm;
  if (idle && !held) alarms.bodies().pass_over(id());  // it might have sent something
  if (held)
    gate_changed();
  else
    alarms.bodies().note(id(), half);
}

// ---- life ---------------------------------------------------------------------------------------

bool Session::on_closing(const std::string& why) {
  if (over_) return true;
  over_ = true;
  bool over = true;
  if (opened_) {
    over = !broker_.clients().delete_exclusive_queues(id(), [this, &broker = broker_, id = id()] {
      if (broker.clients().find(id) == nullptr) return;
      connection_.closing_done();
      touch();
    });
    if (VhostRuntime* runtime = vhost()) --runtime->connections;
    broker_.events().connection(*this, false);
  }
  if (!heard_) {
    broker_.log().debug(LogArea::connection, "connection {} ended before its first byte: {}", name(), why);
    return over;
  }
  const LogLevel level = why == "closed by the client" ? LogLevel::info
                         : why.starts_with("error on") ? LogLevel::error : LogLevel::warning;
  broker_.log().log(level, LogArea::connection,
                    "closing AMQP connection {} (vhost: '{}', user: '{}'): {}", name(), vhost_name_,
                    user(), why);
  return over;
}

void Session::on_refused(const std::string& why) {
  if (why.empty())
    broker_.log().debug(LogArea::connection, "connection {} closed without a byte", name());
  else
    broker_.log().warning(LogArea::connection, "closing AMQP connection {}: {}", name(), why);
}

void Session::disconnected(const std::string& why) {
  connection_.on_disconnected(why);
}

void Session::close(CloseReason, std::string text) {
  connection_.close({ReplyCode::connection_forced, std::move(text), 0});
  touch();
}

void Session::touch(std::uint16_t channel) {
  if (channel != 0) touched_channels_.push_back(channel);
  broker_.clients().touch(*this);
}

void Session::flush() {
  for (std::size_t i = 0; i < touched_channels_.size(); ++i) {
    auto* channel = static_cast<Channel*>(connection_.channel(touched_channels_[i]));
    if (channel != nullptr) channel->flush_confirms();
  }
  touched_channels_.clear();
  // A channel that came to its end, or to the end of its waiting, may have let the input go on.
  if (!connection_.paused() && !connection_.finished()) driver_.want_read();
  if (!connection_.output().empty() || connection_.finished()) driver_.want_write();
}

void Session::on_output_drained() {
  if (!starving_ || output_bytes() > broker_.options().output_bytes / 2) return;
  starving_ = false;
  connection_.for_each_channel([](std::uint16_t, amqp::ChannelHandler& handler) {
    static_cast<Channel&>(handler).resume_consumers();
  });
}

bool Session::peer_gone() {
  if (std::exchange(peer_gone_, true)) return false;
  gate_changed();
  return true;
}

void Session::gate_changed() {
  connection_.gate_changed();
  if (!connection_.paused()) driver_.want_read();
  touch();
}

void Session::alarm_changed() {
  const bool active = broker_.alarms().any();
  // Only those that tried to publish hear of an alarm (CON-27).
  if (!active) connection_.alarm_changed(false, {});
  gate_changed();
}

void Session::tick() {
  connection_.on_tick(broker_.steady_ms());
  mind_turn();
  if (who_.token && who_.token->expires_s && *who_.token->expires_s <= broker_.wall_ms() / 1000 && !over())
    close(CloseReason::credentials_expired, "credential expired");
  if (connection_.state() == amqp::ConnectionState::running) {
    std::vector<Channel*> channels;
    connection_.for_each_channel([&](std::uint16_t, amqp::ChannelHandler& handler) {
      channels.push_back(&static_cast<Channel&>(handler));
    });
    for (Channel* channel : channels) channel->check_timeouts(broker_.steady_ms());
  }
  if (!connection_.output().empty() || connection_.finished()) touch();
}

void Session::recheck() {
  connection_.for_each_channel([](std::uint16_t, amqp::ChannelHandler& handler) {
    static_cast<Channel&>(handler).recheck_permissions();
  });
}

}  // namespace warren::broker
