#include "node/protocols/mqtt/session.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "node/broker/memory/client_rooms.h"

namespace warren::broker {

using mqtt::PacketType;
using mqtt::Reason;
using mqtt_state::Ending;

namespace {

constexpr ProtocolNames kMqttBeforeConnect{"MQTT", "MQTT", "mqtt311", "mqtt"};
constexpr ProtocolNames kWebMqttBeforeConnect{"Web MQTT", "Web MQTT", "mqtt311", "mqtt"};

/// A retained message, and each step of QoS 2 in a stored session, changes the metadata. Returns
/// true if the packet must be offered again, because it waits for the majority before it begins.
bool waits_for_majority(MqttContext& context, std::size_t packet_bytes) {
  if (!context.broker().env().lacks_majority()) return false;
  const Error error = make_error(Errc::unavailable, "no_majority: the packet cannot be stored");
  const Attempt attempt{.kept_bytes = packet_bytes, .outage_since = context.outage_since};
  if (!context.caller.outage_wait.admits(error, attempt)) return false;
  context.awaits_majority = true;
  context.caller.outage_wait.repeat_later(error, attempt, [&context](Attempt next) {
    context.outage_since = next.outage_since;
    context.awaits_majority = false;
    context.session.touch();
  });
  return true;
}

/// As waits_for_majority. Only current metadata shows whether the session was resumed elsewhere.
bool waits_for_current_metadata(MqttContext& context) {
  if (!context.handle.outlives() || !context.broker().env().freshness().is_worth_waiting)
    return false;
  context.awaits_majority = true;
  context.caller.catch_up({.awaits_lease = true}, [&context](Attempt) {
    context.awaits_majority = false;
    context.session.touch();
  });
  return true;
}

}  // namespace

std::unique_ptr<Protocol> make_mqtt_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                            const MqttOptions& options) {
  return std::make_unique<MqttSession>(broker, driver, std::move(peer), options);
}

MqttSession::MqttSession(Broker& broker, SessionDriver& driver, PeerInfo peer,
                         const MqttOptions& options)
    : ClientSession(broker, driver, std::move(peer),
                    options.web ? kWebMqttBeforeConnect : kMqttBeforeConnect,
                    options.login_timeout_ms),
      options_(options) {
  set_output(output_);
}

MqttSession::~MqttSession() {
  finish(LogLevel::warning, "the node closed the connection", Ending::node_leaves);
}

// ---- input
// ----------------------------------------------------------------------------------------

bool MqttSession::paused() const {
  // may_gather() can need more input before it takes the last kept bytes.
  constexpr std::size_t kPacketHeadMax = 2048;
  if (!waiting_ || finished()) return is_blocked();
  if (waiting_->is_full()) return true;
  if (!is_blocked()) return waiting_->bytes().size() > kPacketHeadMax;
  return gate_ != PublishGate::open || disconnects_ || hold.waits != 0 || hold.stops_reading;
}

bool MqttSession::held_in_message() const {
  return gate_ == PublishGate::alarm || (hold.waits != 0 && paused()) || has_kept_disconnect();
}

/// Such a client closes its socket at once, but has not given up its waiting packets.
bool MqttSession::has_kept_disconnect() const {
  return waiting_ && waiting_->disconnect() &&
         broker().clients().rooms().requests().has_request_of(id());
}

bool MqttSession::is_blocked() const {
  if (state_ != ClientState::running) return state_ == ClientState::opening;
  return gate_ != PublishGate::open || disconnects_ || context_->failure ||
         context_->awaits_majority || (publisher_ && publisher_->waits()) ||
         (subscriber_ && subscriber_->waits());
}

std::size_t MqttSession::on_bytes(std::string_view bytes, Millis now) {
  if (state_ == ClientState::connected && !bytes.empty()) {
    state_ = ClientState::starting;
    note_first_byte();
  }
  timers_.heard(now);
  if (!waiting_) return handle_input(bytes);
  if (finished() || paused()) return 0;
  const std::size_t taken = waiting_->keep(bytes, gathered_header_.body_size - gathered_.size());
  if (taken != 0) touch();
  if (const auto last = waiting_->disconnect(); last && last->reason == Reason::success && context_)
    context_->handle.note_disconnect(Ending::without_will, context_->session_expiry_s);
  return taken;
}

/// Begins to keep the input when a request waits for an outage, and handles that input afterwards.
void MqttSession::handle_waiting_input() {
  constexpr std::size_t kSliceBytes = 16 << 10;
  if (is_blocked()) {
    if (!waiting_ && broker().clients().rooms().requests().has_request_of(id()))
      waiting_ = std::make_unique<MqttWaitingInput>(*this, version_);
    return;
  }
  if (!waiting_ || finished() || !passes(admission().command())) return;
  const std::size_t done = handle_input(waiting_->bytes().substr(0, kSliceBytes));
  broker().flow().count_bytes(done);
  waiting_->remove_prefix(done);
  if (done != 0) touch();
  if (waiting_->bytes().empty() && !is_blocked()) waiting_.reset();
}

std::size_t MqttSession::handle_input(std::string_view bytes) {
  std::size_t done = 0;
  while (!finished() && !is_blocked() && done < bytes.size()) {
    const std::string_view rest = bytes.substr(done);
    if (gathered_header_.header_size != 0) {
      done += gather(rest);
      continue;
    }
    mqtt::FixedHeader header;
    if (!read_header(rest, header)) break;
    if (header.type == PacketType::publish && !passes(admission().message())) break;
    if (header.packet_size() > rest.size()) {
      if (!may_gather(header, rest.substr(header.header_size))) break;
      gathered_header_ = header;
      done += header.header_size;
    } else if (take_packet(header, rest.substr(header.header_size, header.body_size))) {
      done += header.packet_size();
    } else {
      break;
    }
  }
  was_paused_ = was_paused_ || is_blocked();
  if (publisher_ && !finished()) publisher_->end_read(!is_blocked());
  if (waiting_ ? is_blocked() : !output_.empty() || was_paused_) touch();
  return done;
}

/// Returns false if more bytes are needed, or if the connection has been closed.
bool MqttSession::read_header(std::string_view bytes, mqtt::FixedHeader& header) {
  mqtt::Verdict verdict = mqtt::decode_header(bytes, version_, header);
  const bool running = state_ == ClientState::running;
  if (!verdict && running == (header.type == PacketType::connect))
    verdict = {Reason::protocol_error,
               running ? "a second CONNECT has arrived" : "the first packet is not CONNECT"};
  const std::size_t most =
      running ? options_.max_packet_size_authenticated : options_.max_packet_size_unauthenticated;
  if (!verdict && header.header_size != 0 && header.packet_size() > most)
    verdict = {Reason::packet_too_large, "a packet is larger than the maximum packet size"};
  if (verdict) fail(verdict->reason, verdict->text);
  return !verdict && header.header_size != 0;
}

/// A large message for a held queue stays in the socket, because it would occupy memory for as long
/// as the hold lasts. `body` is the part that has arrived.
bool MqttSession::may_gather(const mqtt::FixedHeader& header, std::string_view body) {
  constexpr std::size_t kLengthBytes = 2, kTopicMax = 1024;
  if (header.type != PacketType::publish || header.body_size <= kLargeBodyBytes ||
      !broker().alarms().has_holds())
    return true;
  if (body.size() < kLengthBytes) return false;
  const std::size_t length = load_be<std::uint16_t>(body.data());
  if (length > kTopicMax) return true;
  return body.size() >= kLengthBytes + length &&
         !publisher().waits_before_payload(body.substr(kLengthBytes, length));
}

/// The buffer grows with the bytes that arrive, because the announced size cannot be trusted.
std::size_t MqttSession::gather(std::string_view bytes) {
  const std::size_t missing = gathered_header_.body_size - gathered_.size();
  const bool is_message = gathered_header_.type == PacketType::publish;
  if (missing > bytes.size() && trusted() &&
      !passes(admission().body({gathered_.size(), missing, true, is_message})))
    return 0;
  const std::string_view part = bytes.substr(0, missing);
  reserve_gathered(gathered_, part.size(), gathered_header_.body_size);
  gathered_.append(part);
  admission().note_partial(gathered_.size());
  take_gathered();
  return part.size();
}

void MqttSession::take_gathered() {
  if (gathered_header_.header_size == 0 || gathered_.size() < gathered_header_.body_size) return;
  admission().end_body();
  if (!take_packet(gathered_header_, gathered_)) return;
  gathered_header_ = {};
  std::string().swap(gathered_);
}

bool MqttSession::take_packet(const mqtt::FixedHeader& header, std::string_view body) {
  mqtt::Verdict verdict;
  bool taken = true;
  if (header.type == PacketType::publish) [[likely]] {
    mqtt::Publish publish;
    verdict = mqtt::decode_publish(header.flags, body, version_, publish);
    if (!verdict && (publish.retain || (publish.qos == 2 && context_->handle.outlives())) &&
        waits_for_majority(*context_, body.size()))
      return false;
    const bool gathered = body.data() == gathered_.data();
    if (!verdict) return publisher().on_publish(publish, gathered ? &gathered_ : nullptr);
  } else {
    verdict = take_control_packet(header.type, body, taken);
  }
  if (verdict) fail(verdict->reason, verdict->text);
  return taken;
}

mqtt::Verdict MqttSession::take_control_packet(PacketType type, std::string_view body,
                                               bool& taken) {
  switch (type) {
    case PacketType::connect: on_connect(body); return {};
    case PacketType::disconnect: return on_disconnect(body);
    case PacketType::pingreq:
      if (!body.empty()) return mqtt::Violation{Reason::malformed_packet, "PINGREQ is not empty"};
      mqtt::write_pingresp(output_);
      return {};
    case PacketType::subscribe:
    case PacketType::unsubscribe: {
      taken = (!publisher_ || !publisher_->waits_for_storing()) &&
              !waits_for_current_metadata(*context_);
      if (!taken || has_given_up() || context_->handle.has_successor()) return {};
      mqtt::FilterList filters;
      if (auto verdict = mqtt::decode_filters(type, body, version_, filters)) return verdict;
      subscriber().begin(type, std::move(filters));
      return {};
    }
    default: break;
  }
  mqtt::Acknowledgement ack;
  if (auto verdict = mqtt::decode_acknowledgement(body, version_, ack)) return verdict;
  if ((type == PacketType::pubrel || type == PacketType::pubrec) && context_->handle.outlives() &&
      waits_for_majority(*context_, body.size()))
    taken = false;
  else if (type == PacketType::pubrel)
    taken = publisher().on_pubrel(ack.id);
  else
    subscriber().deliveries().on_acknowledgement(type, ack);
  return {};
}

mqtt::Verdict MqttSession::on_disconnect(std::string_view body) {
  mqtt::Disconnect disconnect;
  if (auto verdict = mqtt::decode_disconnect(body, version_, disconnect)) return verdict;
  if (const auto expiry_s = disconnect.session_expiry_s) {
    if (context_->session_expiry_s == 0 && *expiry_s != 0)
      return mqtt::Violation{Reason::protocol_error,
                             "DISCONNECT changes a session expiry interval of 0"};
    context_->session_expiry_s = std::min(*expiry_s, options_.max_session_expiry_s);
  }
  context_->handle.note_disconnect(
      disconnect.reason == Reason::success ? Ending::without_will : Ending::with_will,
      context_->session_expiry_s);
  disconnects_ = true;
  if (subscriber_) subscriber_->deliveries().hold_live(true);
  finish_disconnect();
  return {};
}

/// The handle knows whether the client has asked for its will.
void MqttSession::finish_disconnect() {
  if (!publisher_ || !publisher_->is_storing())
    finish(LogLevel::info, "closed by the client", Ending::without_will);
}

MqttPublisher& MqttSession::publisher() {
  if (!publisher_) publisher_ = std::make_unique<MqttPublisher>(*context_);
  return *publisher_;
}

MqttSubscriber& MqttSession::subscriber() {
  if (!subscriber_) subscriber_ = std::make_unique<MqttSubscriber>(*context_);
  return *subscriber_;
}

// ---- turns and ticks
// ------------------------------------------------------------------------------

void MqttSession::flush() {
  if (state_ == ClientState::running) {
    if (subscriber_ && !disconnects_) subscriber_->flush();
    if (publisher_) publisher_->flush();
    if (was_paused_ && !is_blocked()) {
      take_gathered();
      if (publisher_ && !finished()) publisher_->end_read(false);
    }
    handle_waiting_input();
    if (const auto failure = context_->failure) fail(failure->reason, failure->text);
    if (disconnects_) finish_disconnect();
  }
  if (std::exchange(was_paused_, is_blocked() || waiting_ != nullptr) && !paused() && !finished())
    driver_.want_read();
  if (!output_.empty() || finished()) driver_.want_write();
}

void MqttSession::resume_deliveries() {
  if (subscriber_ && !finished()) subscriber_->deliveries().on_output_drained();
}

void MqttSession::tick() {
  if (finished()) return;
  const Due due = check_timers();
  if (due == Due::deadline)
    return finish(LogLevel::warning, "no CONNECT has arrived in time", Ending::with_will);
  if (state_ != ClientState::running) return;
  if (due == Due::silence)
    return fail(Reason::keep_alive_timeout, "the keep-alive interval has passed",
                LogLevel::warning);
  if (context_->outage_since && !broker().env().lacks_majority()) context_->outage_since.reset();
  if (subscriber_) subscriber_->tick();
  close_if_expired();
}

void MqttSession::recheck() {
  if (subscriber_ && !finished()) subscriber_->deliveries().recheck_permissions();
}

// ---- the end
// --------------------------------------------------------------------------------------

void MqttSession::disconnected(const std::string& why) {
  if (disconnects_) return finish(LogLevel::info, "closed by the client", Ending::without_will);
  finish(LogLevel::warning, why, Ending::with_will);
}

void MqttSession::close(CloseReason reason, std::string text) {
  note_interruption();
  if (reason == CloseReason::node_unavailable)
    return fail(Reason::server_shutting_down, text, LogLevel::warning, Ending::node_leaves);
  if (reason == CloseReason::out_of_memory)
    return fail(Reason::quota_exceeded, text, LogLevel::warning);
  fail(reason == CloseReason::credentials_expired ? Reason::maximum_connect_time
                                                  : Reason::administrative_action,
       text, LogLevel::warning);
}

void MqttSession::fail(Reason reason, const std::string& why, LogLevel level, Ending ending) {
  if (finished()) return;
  if (state_ == ClientState::running && version_ == mqtt::Version::v5) {
    mqtt::write_disconnect(output_, reason);
  } else if (state_ == ClientState::opening) {
    // CONNACK has fewer reason codes than DISCONNECT.
    const bool allowed = reason < Reason::server_shutting_down ||
                         reason == Reason::bad_authentication_method ||
                         reason == Reason::topic_name_invalid ||
                         reason == Reason::packet_too_large || reason == Reason::quota_exceeded;
    const bool violation = reason == Reason::malformed_packet || reason == Reason::protocol_error;
    const bool fits = !opening_ || mqtt::connack_size(0) <= opening_->maximum_packet_size;
    if (fits && (version_ == mqtt::Version::v5 || !violation))
      mqtt::write_connack(output_, version_, allowed ? reason : Reason::server_unavailable, false,
                          {});
  }
  finish(level, why, ending);
}

/// The client's last messages go out before its will.
void MqttSession::finish(LogLevel level, const std::string& why, Ending ending) {
  if (std::exchange(state_, ClientState::closed) == ClientState::closed) return;
  gate_ = PublishGate::open;
  if (context_) {
    if (publisher_) publisher_->close();
    context_->handle.close(ending, context_->session_expiry_s);
    context_->caller.close();
    if (subscriber_) subscriber_->close();
  }
  end(level, why, [] {});
  touch();
}

// ---- listings
// -------------------------------------------------------------------------------------

ClientInfo MqttSession::info() const {
  ClientInfo info;
  info.state = state_;
  info.gate = gate_;
  info.output_bytes = output_.size();
  info.heartbeat_s = keep_alive_s_;
  return info;
}

FieldTable MqttSession::details() const {
  const auto count = [](std::size_t number) {
    return FieldValue(static_cast<std::int64_t>(number));
  };
  FieldTable table;
  table.set("client_id", FieldValue(client_id()));
  table.set("clean_sess", FieldValue(clean_start_));
  table.set("will_msg", FieldValue(has_will_));
  const std::uint16_t prefetch = options_.prefetch == 0 ? UINT16_MAX : options_.prefetch;
  table.set("prefetch", count(context_ ? std::min(prefetch, context_->limits.receive_maximum) : 0));
  table.set("exchange", FieldValue(options_.exchange));
  table.set("messages_unconfirmed", count(publisher_ ? publisher_->unconfirmed() : 0));
  table.set("messages_unacknowledged",
            count(subscriber_ ? subscriber_->deliveries().unacknowledged() : 0));
  table.set("ssl_login_name", FieldValue(mechanism() == "EXTERNAL" ? user() : std::string("none")));
  return table;
}

}  // namespace warren::broker
