#include "node/protocols/amqp10/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "node/broker/held_publishers.h"
#include "node/broker/memory/object_costs.h"
#include "node/protocols/amqp10/faults.h"
#include "node/protocols/amqp10/handshake.h"
#include "node/protocols/amqp10/link.h"
#include "node/protocols/amqp10/session.h"
#include "node/wire/amqp10/plain_transfer.h"

namespace warren::amqp10 {
namespace {

using broker::PublishGate;

constexpr broker::ProtocolNames kPlainNames{"{1,0}", "AMQP 1.0", "amqp10", "amqp"};
constexpr broker::ProtocolNames kWebNames{"Web AMQP 1-0", "Web AMQP 1.0", "amqp10", "amqp"};
/// A shorter idle time-out than two ticks cannot be served.
constexpr Millis kIdleTimeOutLeastMs = 2 * broker::ConnectionTimers::kTickMs;
constexpr Millis kCloseWaitMs = 1000;
/// Slows down a client that connects again at once.
constexpr Millis kRefusedOpenWaitMs = 3000;
/// An incomplete message cannot leave the memory, so it could sustain the alarm that holds it.
constexpr Millis kPartialInAlarmMs = 30'000;
constexpr std::uint64_t kAttachBytesMax = 8 << 20;
/// An attach or a begin counts as this many bytes in the budget of a turn.
constexpr std::size_t kSetupCostBytes = 32 << 10;
/// A close waits for the frames of all sessions, on a channel that no session can have.
constexpr broker::WaitingFrames::ChannelId kCloseChannel = 1 << 16;

bool is_close_frame(std::string_view body) {
  const auto performative = read_performative(body);
  return performative && std::holds_alternative<Close>(*performative);
}

}  // namespace

Connection::Connection(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
                       broker::Amqp10Options options)
    : ClientSession(broker, driver, std::move(peer), options.web ? kWebNames : kPlainNames,
                    options.handshake_ms),
      options_(std::move(options)) {
  set_output(output_);
  note_first_byte();
}

Connection::~Connection() { disconnected("the node closed the connection"); }

// ---- input --------------------------------------------------------------------------------------

bool Connection::paused() const {
  if (state_ > State::running) return state_ == State::ending;
  if (gate_ != PublishGate::open) return true;
  if (busy_channels_.empty()) return !waiting_.empty();
  return state_ != State::running || !waiting_.allows_overtaking() || waiting_.is_full() ||
         waiting_.front(kCloseChannel) != nullptr;
}

void Connection::hold(std::uint16_t channel, std::size_t kept_bytes) {
  busy_channels_[channel] += kept_bytes;
  waiting_.add_bytes(kept_bytes);
}

void Connection::go_on(std::uint16_t channel) {
  if (const auto busy = busy_channels_.extract(channel)) waiting_.remove_bytes(busy.mapped());
  touch();
}

std::size_t Connection::on_bytes(std::string_view bytes, Millis now) {
  timers_.heard(now);
  std::size_t done = 0;
  while (done < bytes.size() && !paused() && !finished() && output_.size() <= output_max()) {
    const std::string_view rest = bytes.substr(done);
    const bool header = state_ == State::sasl_header || state_ == State::amqp_header;
    const std::size_t taken = header                     ? take_header(rest)
                              : state_ == State::closing ? skip_to_close(rest)
                                                         : take_frame(rest);
    if (taken == 0) break;
    done += taken;
  }
  for (const auto& [channel, session] : sessions_) session->writer().flush();
  touch();
  return done;
}

std::size_t Connection::take_header(std::string_view bytes) {
  const bool sasl = state_ == State::sasl_header;
  const std::string_view wanted = sasl ? kSaslHeader : kAmqpHeader;
  if (bytes.size() < wanted.size()) return 0;
  if (bytes.starts_with(wanted)) {
    output_.append(sasl ? sasl_greeting(*this, options_) : std::string(wanted));
    state_ = sasl ? State::sasl : State::opening;
  } else {
    output_.append(wanted);
    drop(LogLevel::warning,
         sasl ? "the client did not begin with SASL" : "wrong protocol header after SASL");
  }
  return wanted.size();
}

std::size_t Connection::take_frame(std::string_view bytes) {
  const auto frame =
      read_frame(bytes, state_ == State::running ? options_.frame_max : options_.initial_frame_max);
  if (!frame) {
    framing_lost_ = true;
    fail(make_fault(condition::kFramingError, frame.error().text));
    return bytes.size();
  }
  if (frame->size == 0 && state_ == State::running) admits_partial(bytes.size());
  if (frame->body.empty()) return frame->size;
  if ((frame->type == FrameType::sasl) != (state_ == State::sasl)) {
    fail({condition::kFramingError, "unexpected frame type"});
  } else if (state_ == State::sasl) {
    on_sasl(frame->body);
  } else if (!busy_channels_.empty() && is_close_frame(frame->body)) {
    waiting_.push(kCloseChannel, frame->body);
  } else if (!busy_channels_.empty() &&
             (is_busy(frame->channel) || waiting_.front(frame->channel) != nullptr)) {
    waiting_.push(frame->channel, frame->body);
    if (partial_bytes == 0) admission().end_body();
  } else if (!handle_frame(frame->channel, frame->body)) {
    return 0;
  }
  return frame->size;
}

bool Connection::handle_frame(std::uint16_t channel, std::string_view body) {
  if (busy_channels_.empty()) waiting_.note_idle();
  if (const auto transfer = read_plain_transfer(body)) return dispatch(channel, *transfer, body);
  const auto performative = read_performative(body);
  if (performative) return dispatch(channel, *performative, body);
  const Error& error = performative.error();
  fail({error.code == Errc::corruption ? condition::kDecodeError : condition::kInvalidField,
        error.text});
  return true;
}

bool Connection::is_busy(broker::WaitingFrames::ChannelId channel) const {
  if (channel == kCloseChannel) return !busy_channels_.empty() || waiting_.channels().size() > 1;
  return busy_channels_.contains(static_cast<std::uint16_t>(channel));
}

void Connection::handle_waiting_frames() {
  constexpr std::size_t kWaitingFrameCostBytes = 256;  // in the budget of a turn
  for (const auto channel : waiting_.channels())
    while (waiting_.front(channel) != nullptr && !is_busy(channel)) {
      if (state_ != State::running || gate_ != PublishGate::open ||
          !passes(admission().command()) ||
          !handle_frame(static_cast<std::uint16_t>(channel), waiting_.front(channel)->bytes))
        return;
      broker().flow().count_bytes(kWaitingFrameCostBytes + waiting_.pop(channel).bytes.size());
    }
}

std::size_t Connection::skip_to_close(std::string_view bytes) {
  if (framing_lost_) return bytes.size();
  const auto frame = read_frame(bytes, options_.frame_max);
  framing_lost_ = !frame;
  if (!frame) return bytes.size();
  if (is_close_frame(frame->body)) state_ = State::closed;
  return frame->size;
}

bool Connection::dispatch(std::uint16_t channel, const Performative& performative,
                          std::string_view body) {
  const auto found = sessions_.find(channel);
  const auto* open = std::get_if<Open>(&performative);
  if (const auto* close = std::get_if<Close>(&performative)) {
    client_closed_ = true;
    const bool plain = close->error.condition.empty();
    shut({}, plain ? LogLevel::info : LogLevel::warning,
         plain ? "closed by the client" : "closed by the client with " + log_text(close->error));
  } else if ((open != nullptr) != (state_ == State::opening)) {
    fail({condition::kIllegalState, "open must be the first frame, and be sent only once"});
  } else if (open != nullptr) {
    on_open(*open);
  } else if (const auto* begin = std::get_if<Begin>(&performative)) {
    on_begin(channel, *begin);
  } else if (found == sessions_.end()) {
    // A client may close a session or a link that is closed already.
    if (!std::holds_alternative<End>(performative) && !std::holds_alternative<Detach>(performative))
      fail({channel > channel_max_ ? condition::kFramingError : condition::kIllegalState,
            fmt::format("channel {} has no session", channel)});
  } else if (std::holds_alternative<End>(performative)) {
    found->second->on_end();
    sessions_.erase(found);
  } else if (const auto* transfer = std::get_if<Transfer>(&performative)) {
    if (!admits_transfer(*found->second, *transfer)) return false;
    found->second->on_transfer(*transfer);
  } else if (std::holds_alternative<Attach>(performative)) {
    if (!passes(admission().command())) return false;
    broker().flow().count_bytes(kSetupCostBytes);
    found->second->on_attach(body);
    if (attach_bytes > kAttachBytesMax)
      fail({condition::kResourceLimit,
            fmt::format("the attach frames of this connection exceed {} bytes", kAttachBytesMax)});
  } else {
    found->second->on_frame(performative);
  }
  if (partial_bytes == 0) admission().end_body();
  return true;
}

/// During an alarm the sessions close their windows, and the transfers that were allowed before are
/// still taken. The connection is therefore still read, and its receivers can empty the queues.
bool Connection::admits_transfer(const Session& session, const Transfer& transfer) {
  const auto is_begun = [&] {
    const auto link = session.links().find(transfer.handle);
    return link != session.links().end() && link->second->is_in_delivery();
  };
  const bool is_granted = session.expects_transfers() || !broker().alarms().any();
  if (!passes(is_granted ? admission().granted_message(partial_bytes != 0 && is_begun())
                         : admission().message()))
    return false;
  return !transfer.more || transfer.aborted || admits_partial(transfer.payload.size());
}

/// Asks for the memory of the incomplete messages, with `more` bytes. Their size is not announced,
/// so a large one counts as the largest that is allowed. A connection without receivers that waits
/// when an alarm begins keeps waiting, because its transfers would only prolong the alarm.
bool Connection::admits_partial(std::size_t more) {
  const std::uint64_t most = std::min(options_.message_max, broker().options().max_message_size);
  const std::uint64_t received = partial_bytes + more;
  broker::PartialBody body{received, most - std::min(most, received), false};
  if (broker().alarms().any() && (!admission().waits_with_body() || broker::is_consuming(*this)))
    body.in_alarm = broker::BodyInAlarm::reads_on;
  return passes(admission().body(body));
}

// ---- the handshake ------------------------------------------------------------------------------

void Connection::on_sasl(std::string_view body) {
  const auto said = read_sasl_response(body);
  if (!said) return drop(LogLevel::warning, said.error().text);
  const bool first = challenged_.empty();
  const std::string mechanism = first ? std::string(said->mechanism) : challenged_;
  if (first && !said->response && (mechanism == "PLAIN" || mechanism == "AMQPLAIN")) {
    challenged_ = mechanism;
    scratch_.clear();
    append_empty_sasl_challenge(scratch_);
    return output_.append(scratch_);
  }
  const auto claim = sasl_claim(*this, options_, mechanism, said->response.value_or(""));
  if (!claim) {
    refuse_login(make_fault({}, mechanism).description, fault_of(claim.error()).description);
    return refuse_sasl(SaslCode::refused);
  }
  hold();
  log_in(mechanism, *claim, [this](const Result<void>& known) {
    go_on();
    if (!known)
      return refuse_sasl(known.error().code == Errc::unavailable ? SaslCode::temporary_failure
                                                                 : SaslCode::refused);
    scratch_.clear();
    append_sasl_outcome(scratch_, SaslCode::ok);
    output_.append(scratch_);
    state_ = State::amqp_header;
  });
}

void Connection::refuse_sasl(SaslCode code) {
  scratch_.clear();
  append_sasl_outcome(scratch_, code);
  output_.append(scratch_);
  drop(LogLevel::warning, "the login was refused");
}

void Connection::on_open(const Open& open) {
  if (open.max_frame_size < kFrameSizeLeast)
    return fail({condition::kFrameSizeTooSmall,
                 fmt::format("max_frame_size ({} bytes) < minimum frame size ({} bytes)",
                             open.max_frame_size, kFrameSizeLeast)});
  if (open.idle_time_out_ms != 0 && open.idle_time_out_ms < kIdleTimeOutLeastMs)
    return fail({condition::kNotAllowed,
                 fmt::format("idle-time-out ({} ms) < minimum idle-time-out ({} ms)",
                             open.idle_time_out_ms, kIdleTimeOutLeastMs)});
  container_id_ = open.container_id;
  properties_ = client_properties_of(open);
  frame_max_ = open.max_frame_size;
  channel_max_ = static_cast<std::uint16_t>(
      std::min<std::uint32_t>(open.channel_max, options_.sessions_max - 1));
  const Millis idle_ms = open.idle_time_out_ms;
  hold();
  enter_vhost(vhost_of(open, options_), [this, idle_ms](const Result<void>& entered) {
    go_on();
    if (!entered) return refuse_open(entered.error());
    output_.append(open_frame(broker(), options_, channel_max_));
    state_ = State::running;
    timers_.end_step();
    timers_.set_heartbeats(broker().steady_ms(), idle_ms, options_.silence_max_ms);
  });
}

/// Sends no frame, as RabbitMQ does. A close frame would need an open frame before it, after which
/// libraries take the connection for established and try to restore it without end. That is
/// right only for a lack of memory or a failing login backend, which pass.
void Connection::refuse_open(const Error& error) {
  if (state_ != State::opening) return;
  if (broker::is_lack_of_memory(error) || access::is_backend_failure(error))
    return fail(fault_of(error));
  state_ = State::closing;
  framing_lost_ = true;
  timers_.expect_within(broker().steady_ms(), kRefusedOpenWaitMs);
  end(LogLevel::error, log_text(fault_of(error)), [] {});
}

void Connection::on_begin(std::uint16_t channel, const Begin& begin) {
  if (channel > channel_max_)
    return fail({condition::kFramingError,
                 fmt::format("channel number ({}) exceeds maximum channel number ({})", channel,
                             channel_max_)});
  if (sessions_.contains(channel) || begin.remote_channel)
    return fail({condition::kIllegalState, fmt::format("unexpected begin on channel {}", channel)});
  if (const auto room = broker().clients().admit_channel(*this); !room)
    return fail(fault_of(room.error()));
  sessions_.emplace(channel, std::make_unique<Session>(*this, channel, begin));
}

// ---- output -------------------------------------------------------------------------------------

void Connection::resume_deliveries() {
  for (const auto& [channel, session] : sessions_) session->output_drained();
}

std::size_t Connection::unsent_bytes() const {
  std::size_t bytes = ClientSession::unsent_bytes();
  for (const auto& [channel, session] : sessions_) bytes += session->deliveries().backlog_bytes();
  return bytes;
}

void Connection::flush() {
  if (!waiting_.empty()) handle_waiting_frames();
  for (const auto& [channel, session] : sessions_) session->flush();
  // The windows that were kept open for an admitted message close when that message has ended.
  if (broker().alarms().any()) [[unlikely]] {
    for (const auto& [channel, session] : sessions_)
      if (session->active()) session->alarm_changed();
  }
  notify_driver();
}

void Connection::alarm_changed() {
  for (const auto& [channel, session] : sessions_) session->alarm_changed();
  gate_changed();
}

// ---- the end ------------------------------------------------------------------------------------

void Connection::fail(Fault fault) {
  const std::string why = log_text(fault);
  shut(std::move(fault), LogLevel::error, why);
}

void Connection::close(broker::CloseReason reason, std::string text) {
  note_interruption();
  const bool expired = reason == broker::CloseReason::credentials_expired;
  // RabbitMQ's Go client recognises a close by an operator by these words.
  const bool by_operator = reason == broker::CloseReason::by_operator;
  const std::string description = by_operator ? "Connection forced: \"" + text + '"' : text;
  shut(make_fault(expired ? condition::kUnauthorized : condition::kForced, description),
       LogLevel::warning, text);
}

void Connection::shut(Fault fault, LogLevel level, const std::string& why) {
  if (state_ < State::opening) return drop(level, why);
  if (state_ > State::running) return;
  if (state_ == State::opening) output_.append(open_frame(broker(), options_, channel_max_));
  state_ = State::ending;
  for (const auto& [channel, session] : sessions_) session->stop();
  const auto finish = [this, last = Close{std::move(fault)}] {
    if (state_ != State::ending) return;
    send(0, last);
    state_ = client_closed_ ? State::closed : State::closing;
    timers_.expect_within(broker().steady_ms(), kCloseWaitMs);
  };
  if (end(level, why, finish)) finish();
}

void Connection::drop(LogLevel level, const std::string& why) {
  if (std::exchange(state_, State::closed) == State::closed) return;
  for (const auto& [channel, session] : sessions_) session->stop();
  end(level, why, [] {});
  touch();
}

void Connection::disconnected(const std::string& why) { drop(LogLevel::warning, why); }

void Connection::tick() {
  const Millis now = broker().steady_ms();
  const Due due = check_timers();
  if (due == Due::deadline && state_ < State::running)
    return drop(LogLevel::warning, "the connection was not opened in time");
  if (due == Due::deadline && state_ == State::closing) return drop(LogLevel::info, {});
  if (state_ != State::running) return;
  if (due == Due::silence)
    return fail(
        {condition::kResourceLimit,
         fmt::format("no frame received from the client for {} ms", options_.silence_max_ms)});
  if (partial_bytes <= options_.frame_max || unstuck_ms_ == 0 ||
      !broker().alarms().is_set(broker().options().node_name, "memory"))
    unstuck_ms_ = broker().env().running_ms();
  if (broker().env().running_ms() - unstuck_ms_ > kPartialInAlarmMs)
    return fail({condition::kResourceLimit,
                 "a memory alarm has held an incomplete message of this connection for too long"});
  if (due == Due::heartbeat) {
    output_.append(kEmptyFrame);
    touch();
  }
  // The messages for a held queue are meant to stay in the socket.
  if (!busy_channels_.empty() && Client::hold.waits == 0) waiting_.note_busy_tick();
  for (const auto& [channel, session] : sessions_) session->tick(now);
  close_if_expired();
}

// ---- what the broker asks for -------------------------------------------------------------------

void Connection::recheck() {
  for (const auto& [channel, session] : sessions_)
    if (session->active()) session->subscriptions().recheck_permissions();
}

broker::ClientInfo Connection::info() const {
  using broker::ClientState;
  broker::ClientInfo info;
  info.state = state_ < State::opening    ? ClientState::starting
               : state_ == State::opening ? ClientState::opening
               : state_ == State::running ? ClientState::running
               : state_ == State::closed  ? ClientState::closed
                                          : ClientState::closing;
  info.gate = gate_;
  for (const auto& [channel, session] : sessions_) {
    info.channels += session->active() ? 1 : 0;
    if (session->blocked()) info.gate = PublishGate::alarm;
  }
  info.output_bytes = output_.size();
  info.heartbeat_s = static_cast<std::uint16_t>(options_.silence_max_ms / 1000);
  info.channel_max = channel_max_;
  info.frame_max = std::min(frame_max_, options_.frame_max);
  return info;
}

FieldTable Connection::details() const {
  FieldTable table;
  table.set("container_id", FieldValue(container_id_));
  return table;
}

FieldArray Connection::sessions() const {
  FieldArray all;
  for (const auto& [channel, session] : sessions_)
    if (session->active()) all.emplace_back(session->describe());
  return all;
}

void Connection::each_channel(const std::function<void(const broker::ChannelInfo&)>& visit) const {
  for (const auto& [channel, session] : sessions_)
    if (session->active()) visit(session->info());
}

std::optional<broker::ChannelInfo> Connection::channel(std::uint16_t number) const {
  const auto found = sessions_.find(static_cast<std::uint16_t>(number - 1));
  if (found == sessions_.end() || !found->second->active()) return std::nullopt;
  return found->second->info();
}

}  // namespace warren::amqp10
