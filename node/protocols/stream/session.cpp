#include "node/protocols/stream/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <utility>

#include "base/text.h"
#include "node/broker/memory/object_costs.h"
#include "node/protocols/stream/consumers.h"
#include "node/protocols/stream/held_frames.h"
#include "node/protocols/stream/login.h"
#include "node/protocols/stream/publishers.h"
#include "node/protocols/stream/queries.h"
#include "node/protocols/stream/stream_admin.h"

namespace warren::stream_protocol {
namespace {

using broker::PublishGate;

constexpr broker::ProtocolNames kStreamNames{"stream", "stream", "stream", "stream"};
constexpr std::size_t kSizeBytes = 4, kHeadBytes = 8;  // the head is the size, key and version
constexpr std::size_t kFrameBeforeOpenMax = 64 << 10;
/// A larger frame must be a Publish, and is handled in parts.
constexpr std::size_t kWholeFrameMax = 1 << 20;
constexpr std::size_t kPublishBytesMax = 1 << 30;
/// A message becomes part of one record, which must fit into an entry of the log.
constexpr std::size_t kEntryBytesMax = 40 << 20;
/// A command counts as this many bytes in the budget of a turn.
constexpr std::size_t kCommandCostBytes = 4096;
constexpr Millis kCloseAnswerMs = 2'000;

/// A stored offset takes space on disc. It needs no memory, so a memory alarm lets it pass.
bool waits_for_disc(std::string_view frame, const broker::Alarms& alarms) {
  return alarms.any() && frame.size() >= sizeof(std::uint16_t) &&
         static_cast<Key>(load_be<std::uint16_t>(frame.data())) == Key::store_offset &&
         std::ranges::any_of(alarms.list(),
                             [](const auto& alarm) { return alarm.second == "disk"; });
}

/// Whether the command has a response, and acts outside its connection. The query sets a fence.
bool is_awaited_command(Key key) {
  return key == Key::create_stream || key == Key::delete_stream ||
         key == Key::create_super_stream || key == Key::delete_super_stream ||
         key == Key::subscribe || key == Key::query_publisher_sequence;
}

}  // namespace

struct Session::Parts {
  Parts(Session& session, OpenCommands& commands)
      : context(session, session.options_, commands),
        admin(context),
        publishers(context, session.frame_max_),
        consumers(context, session.frame_max_),
        queries(context) {}

  /// Ends the publishers and subscriptions of streams that are deleted or no longer permitted, and
  /// tells the client once for each stream.
  void drop_lost(bool check_permissions) {
    StreamNames lost;
    publishers.find_lost(check_permissions, lost);
    consumers.find_lost(check_permissions, lost);
    publishers.drop(lost);
    consumers.drop(lost);
    for (const std::string& name : lost)
      context.send(
          FrameWriter::command(Key::metadata_update).code(Code::stream_not_available).text(name));
  }

  Context context;
  StreamAdmin admin;
  Publishers publishers;
  Consumers consumers;
  Queries queries;
  HeldFrames held{context, publishers, consumers};
};

Session::Session(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
                 const broker::StreamProtocolOptions& options)
    : ClientSession(broker, driver, std::move(peer), kStreamNames, options.login_timeout_ms),
      options_(options),
      input_age_(broker.steady_ms()) {
  set_output(output_);
}

Session::~Session() { leave(LogLevel::warning, "the node closed the connection"); }

// ---- input --------------------------------------------------------------------------------------

bool Session::paused() const {
  if (state_ >= State::closing) return false;
  return (!parts_ && commands_.any()) || gate_ != PublishGate::open ||
         (parts_ &&
          (parts_->publishers.full() || parts_->queries.full() || parts_->held.stops_reading()));
}

std::size_t Session::on_bytes(std::string_view bytes, Millis now) {
  const std::size_t offered = bytes.size();
  timers_.heard(now);
  input_age_.note_running(broker().steady_ms());
  if (state_ == State::connected) {
    note_first_byte();
    state_ = State::starting;
  }
  if (awaits_review) recheck();  // A Publish frame does not check its permission.
  while (!paused() && !finished() && output_.size() <= output_max() && read_frame(bytes)) continue;
  store_joined();
  std::string().swap(completed_);
  left_bytes_ = !bytes.empty();
  if (left_bytes_ || paused()) input_age_.stop_reading(broker().steady_ms());
  if (input_age_.is_behind() && !paused()) touch();
  return offered - bytes.size();
}

/// Order: not within on_bytes(), because the driver may have read more than it has offered so far.
void Session::update_input_age() {
  if (state_ == State::closed) return;
  const Millis now = broker().steady_ms();
  input_age_.note_running(now);
  if (input_age_.is_behind() && !left_bytes_ && driver_.unread_bytes() == 0) input_age_.catch_up();
  if (paused() || output_.size() > output_max()) input_age_.stop_reading(now);
}

/// Returns false if more bytes are needed, or the frame may not be read yet.
bool Session::read_frame(std::string_view& bytes) {
  if (splitter_) return read_part(bytes);
  if (partial_.empty() && (bytes.size() < kSizeBytes || !admits(bytes))) return false;
  if (partial_.empty()) arrived_ms_ = input_age_.arrival(broker().steady_ms());
  const std::size_t size =
      kSizeBytes + load_be<std::uint32_t>(partial_.empty() ? bytes.data() : partial_.data());
  if (size - kSizeBytes > kWholeFrameMax) {
    splitter_ = std::make_unique<stream_wire::PublishSplitter>(size - kSizeBytes, kEntryBytesMax);
    bytes.remove_prefix(kSizeBytes);
    return true;
  }
  if (partial_.empty() && bytes.size() >= size) {
    on_frame(bytes.substr(kSizeBytes, size - kSizeBytes));
    bytes.remove_prefix(size);
    return true;
  }
  const std::size_t missing = size - partial_.size();
  const std::size_t taken = std::min(missing, bytes.size());
  if (state_ == State::running && taken < missing) {
    const bool is_message = stream_wire::is_publish(
        (partial_.empty() ? bytes : std::string_view(partial_)).substr(kSizeBytes));
    if (!passes(admission().body({partial_.size() + taken, missing - taken, true, is_message})))
      return false;
    partial_.reserve(size);
  }
  partial_.append(bytes.substr(0, taken));
  bytes.remove_prefix(taken);
  if (taken < missing) return false;
  admission().end_body();
  completed_ = std::exchange(partial_, {});
  on_frame(std::string_view(completed_).substr(kSizeBytes));
  return true;
}

/// Each part of a large Publish frame passes the gate as a frame would.
bool Session::read_part(std::string_view& bytes) {
  if (bytes.empty()) return false;
  if (state_ == State::running) {
    if (splitter_->is_between_parts() && !passes(admission().message())) return false;
    if (splitter_->missing() > bytes.size() &&
        !passes(admission().body({splitter_->buffered(), splitter_->missing()})))
      return false;
  }
  const auto part = splitter_->read(bytes);
  if (!part) {
    const bool too_large = part.error().code == Errc::exhausted;
    refuse_frame(too_large ? Code::frame_too_large : Code::unknown_frame, part.error().text);
    return false;
  }
  if (part->empty()) return true;
  admission().end_body();
  if (splitter_->is_done()) splitter_.reset();
  on_frame(*part);
  store_joined();
  return true;
}

/// Checks the size of the frame with which `head` begins, and whether it may be read now. As in
/// RabbitMQ, the size that was agreed in Tune does not count.
bool Session::admits(std::string_view head) {
  const std::size_t size = load_be<std::uint32_t>(head.data());
  std::size_t most = state_ < State::running ? kFrameBeforeOpenMax : kPublishBytesMax;
  if (size <= most && size >= kHeadBytes - kSizeBytes && head.size() < kHeadBytes) return false;
  const bool publish = stream_wire::is_publish(head.substr(kSizeBytes, size));
  if (!publish) most = std::min(most, kWholeFrameMax);
  if (size > most) {
    refuse_frame(Code::frame_too_large,
                 fmt::format("a frame of {} bytes is larger than the limit of {}", size, most));
    return false;
  }
  if (state_ != State::running) return passes(admission().command());
  if (publish) return passes(admission().message());
  return passes(
      admission().stored_command(waits_for_disc(head.substr(kSizeBytes, size), broker().alarms())));
}

void Session::on_frame(std::string_view frame) {
  if (state_ != State::running || !parts_->held.keep(frame, arrived_ms_))
    handle(frame, arrived_ms_);
}

void Session::handle_held_frames() {
  std::list<HeldFrames::Frame> taken;
  while (state_ == State::running && !parts_->publishers.full() && !parts_->queries.full()) {
    auto frame = parts_->held.take();
    if (!frame) break;
    taken.push_back(std::move(*frame));
    handle(taken.back().bytes, taken.back().arrived_ms);
  }
  store_joined();
}

void Session::store_joined() {
  if (state_ == State::running) parts_->publishers.store_joined();
}

void Session::handle(std::string_view frame, Millis arrived_ms) {
  if (state_ == State::running && stream_wire::is_publish(frame)) {
    broker().flow().count_bytes(frame.size());
    if (const auto taken = parts_->publishers.publish(frame, arrived_ms); !taken)
      send_close(Code::unknown_frame, taken.error().text);
    return;
  }
  store_joined();
  broker().flow().count_bytes(kCommandCostBytes + frame.size());
  commands_.begin(frame);
  auto command = stream_wire::decode_command(commands_.current().frame);
  if (state_ == State::closing) {
    if (command && command->key == Key::close) shut(LogLevel::error, close_reason_);
    return;
  }
  if (!command) return send_close(Code::unknown_frame, command.error().text);
  commands_.current().command = std::move(*command);
  if (commands_.current().command.key == Key::heartbeat) return;
  commands_.current().busy = true;
  if (commands_.current().command.key == Key::close && !commands_.current().command.response)
    return respond_and_shut(Code::ok, LogLevel::info, "closed by the client");
  state_ == State::running ? dispatch(arrived_ms) : dispatch_before_open();
}

void Session::dispatch(Millis arrived_ms) {
  Parts& parts = *parts_;
  const Command& command = commands_.current().command;
  if (command.key == Key::credit) return parts.consumers.credit();
  if (is_awaited_command(command.key) && has_given_up()) return parts.context.end_command();
  if (command.key != Key::store_offset) {
    parts.queries.send_held_offsets();
    parts.drop_lost(false);
  }
  switch (command.key) {
    case Key::declare_publisher: return parts.publishers.declare();
    case Key::delete_publisher: return parts.publishers.remove();
    case Key::subscribe: return parts.consumers.subscribe();
    case Key::unsubscribe: return parts.consumers.unsubscribe();
    case Key::consumer_update: return parts.consumers.on_update_answer();
    case Key::store_offset: return parts.queries.store_offset(arrived_ms);
    case Key::query_offset:
    case Key::query_publisher_sequence:
    case Key::stream_stats: return parts.queries.ask();
    case Key::create_stream: return parts.admin.create();
    case Key::delete_stream: return parts.admin.remove();
    case Key::create_super_stream: return parts.admin.create_super_stream();
    case Key::delete_super_stream: return parts.admin.delete_super_stream();
    case Key::route:
    case Key::partitions: return parts.admin.list_partitions();
    case Key::metadata: return parts.admin.locate();
    case Key::sasl_handshake: return respond(sasl_mechanisms(*this, command.correlation));
    case Key::sasl_authenticate: return authenticate();
    case Key::exchange_command_versions:
      parts.consumers.set_deliver_version(command.deliver_version);
      return respond(command_versions(command.correlation));
    default: return send_close(Code::unknown_frame, "the connection is open already");
  }
}

// ---- login --------------------------------------------------------------------------------------

void Session::dispatch_before_open() {
  const Command& command = commands_.current().command;
  if (state_ == State::starting && command.key == Key::peer_properties) {
    properties_ = {};
    for (const auto& [name, value] : command.properties)
      if (name.size() <= broker::kMaxNameBytes && properties_.size() < 100)
        properties_.set(std::string(name), FieldValue(std::string(value)));
    return respond(server_properties(broker(), command.correlation));
  }
  if (state_ == State::starting && command.key == Key::sasl_handshake)
    return respond(sasl_mechanisms(*this, command.correlation));
  if (state_ == State::starting && command.key == Key::sasl_authenticate) return authenticate();
  if (state_ == State::tuning && command.key == Key::tune) return tune();
  if (state_ == State::opening && command.key == Key::open) return open();
  send_close(Code::unknown_frame, "a command came before the connection was open");
}

void Session::authenticate() {
  const Command& command = commands_.current().command;
  if (state_ == State::running && command.name != mechanism())
    return respond_and_shut(Code::sasl_cannot_change_mechanism, LogLevel::warning,
                            "the client tried to change its mechanism");
  const auto claim = access::parse_sasl(command.name, command.text, sasl_context_of(*this));
  if (claim)
    return log_in(command.name, *claim, [this, before = who_](const Result<void>& known) {
      authenticated(before, known);
    });
  const Errc code = claim.error().code;
  refuse_login(printable(command.name.substr(0, 64)), printable(claim.error().text.substr(0, 200)));
  respond_and_shut(code == Errc::unsupported        ? Code::sasl_mechanism_not_supported
                   : code == Errc::invalid_argument ? Code::sasl_error
                                                    : Code::authentication_failure,
                   LogLevel::info, "the login was refused");
}

void Session::authenticated(const access::Identity& before, const Result<void>& known) {
  if (!known && known.error().code == Errc::unavailable)
    return respond_and_shut(Code::internal_error, LogLevel::info, "a login backend is unavailable");
  if (!known)
    return respond_and_shut(known.error().code == Errc::permission_denied
                                ? Code::authentication_failure_loopback
                                : Code::authentication_failure,
                            LogLevel::info, "the login was refused");
  if (state_ == State::running && who_.name != before.name) {
    who_ = before;
    return respond_and_shut(Code::sasl_cannot_change_username, LogLevel::warning,
                            "the client tried to change its user");
  }
  respond(FrameWriter::response(Key::sasl_authenticate, commands_.current().command.correlation,
                                Code::ok));
  if (state_ == State::running) return recheck();
  state_ = State::tuning;
  output_.append(
      FrameWriter::command(Key::tune).u32(options_.frame_max).u32(options_.heartbeat_s).bytes());
}

/// As in RabbitMQ, the client's heartbeat applies. Its frame size is only shown in listings.
void Session::tune() {
  frame_max_ = commands_.current().command.frame_max;
  heartbeat_s_ = commands_.current().command.heartbeat_s;
  const Millis interval = Millis{heartbeat_s_} * 1000;
  timers_.set_heartbeats(broker().steady_ms(), interval, interval * 5 / 2);
  state_ = State::opening;
  commands_.end_current();
}

void Session::open() {
  enter_vhost(std::string(commands_.current().command.name), [this](const Result<void>& entered) {
    if (!entered && (broker::is_lack_of_memory(entered.error()) ||
                     access::is_backend_failure(entered.error()))) {
      // A response has only a code, so a Close frame carries the reason.
      const std::string& why = entered.error().text;
      respond(std::move(FrameWriter::response(Key::open, commands_.current().command.correlation,
                                              Code::internal_error)
                            .properties({})));
      return send_close(Code::internal_error, why);
    }
    if (!entered)
      return respond_and_shut(Code::virtual_host_access_failure, LogLevel::error,
                              printable(entered.error().text.substr(0, 600)));
    state_ = State::running;
    timers_.end_step();
    parts_ = std::make_unique<Parts>(*this, commands_);
    respond(opened(own_address(options_, *this), commands_.current().command.correlation));
  });
}

// ---- output -------------------------------------------------------------------------------------

void Session::respond(FrameWriter frame) {
  output_.append(frame.bytes());
  commands_.end_current();
  touch();
}

void Session::resume_deliveries() {
  if (state_ == State::running) parts_->consumers.resume();
}

void Session::flush() {
  if (state_ == State::running) parts_->publishers.write_answers();
  handle_held_frames();
  if (state_ == State::running) {
    if (parts_->publishers.lost_some() || parts_->consumers.lost_some()) parts_->drop_lost(false);
    if (parts_->publishers.resend_is_due()) parts_->publishers.resend_held();
    if (parts_->publishers.must_close()) shut(LogLevel::error, parts_->publishers.close_reason());
  } else if (state_ >= State::closing) {
    parts_.reset();  // Not earlier, since one of the parts may have been running.
  }
  update_input_age();
  notify_driver();
}

// ---- the end ------------------------------------------------------------------------------------

void Session::respond_and_shut(Code code, LogLevel level, const std::string& why) {
  if (state_ == State::running) parts_->publishers.write_answers();
  FrameWriter frame = FrameWriter::response(commands_.current().command.key,
                                            commands_.current().command.correlation, code);
  if (commands_.current().command.key == Key::open) frame.properties({});
  respond(std::move(frame));
  shut(level, why);
}

/// The connection ends when the client has answered. `why` is logged.
void Session::send_close(Code code, const std::string& why) {
  if (state_ >= State::closing) return;
  store_joined();
  std::string_view reason = code == Code::frame_too_large ? "frame too large" : "unknown frame";
  if (code == Code::internal_error) reason = why;
  respond(std::move(FrameWriter::command(Key::close).u32(1).code(code).text(reason)));
  if (state_ != State::running) return shut(LogLevel::error, why);
  parts_->queries.send_held_offsets();
  parts_->context.caller.close();
  parts_->consumers.stop();
  state_ = State::closing;
  close_reason_ = why;
  timers_.expect_within(broker().steady_ms(), kCloseAnswerMs);
}

/// The rest of the frame is not read, so the client's answer to Close cannot be awaited.
void Session::refuse_frame(Code code, const std::string& why) {
  if (state_ == State::running) parts_->publishers.write_answers();
  send_close(code, why);
  shut(LogLevel::error, why);
}

void Session::shut(LogLevel level, const std::string& why) {
  if (state_ == State::running) parts_->queries.send_held_offsets();
  leave(level, why);
}

void Session::leave(LogLevel level, const std::string& why) {
  store_joined();
  const State before = std::exchange(state_, State::closed);
  if (before == State::closed) return;
  if (before == State::running) {
    parts_->context.caller.close();
    parts_->consumers.stop();
  }
  end(level, why, [] {});
  touch();
}

/// No Close frame is sent, because client libraries do not reconnect after one.
void Session::close(broker::CloseReason, std::string text) { shut(LogLevel::warning, text); }

void Session::tick() {
  update_input_age();
  const Due due = check_timers();
  if (due == Due::deadline && state_ == State::closing) return shut(LogLevel::error, close_reason_);
  if (state_ >= State::closing) return;
  if (due == Due::deadline)
    return shut(LogLevel::warning, "the client did not open a virtual host in time");
  if (due == Due::silence)
    return shut(LogLevel::error,
                fmt::format("missed heartbeats from the client, timeout: {}s", heartbeat_s_));
  // A connection that is not read shows only by a failed write that its client has left. Its held
  // messages must not be stored then, because the next connection may use their ids for others.
  const bool probes = state_ == State::running && paused() && output_.empty() && is_input_void();
  if (due == Due::heartbeat || probes) {
    output_.append(FrameWriter::command(Key::heartbeat).bytes());
    touch();
  }
  if (state_ != State::running) return;
  parts_->drop_lost(false);
  if (parts_->queries.idle()) parts_->context.forget_deleted_streams();
  parts_->publishers.resend_held();
  parts_->held.tick();
  parts_->consumers.tick(broker().steady_ms(), paused() || parts_->held.has_update_answer());
  close_if_expired();
}

// ---- what the broker asks for -------------------------------------------------------------------

void Session::recheck() {
  if (state_ == State::running) parts_->drop_lost(true);
}

std::size_t Session::waiting_input() const { return parts_ ? parts_->held.bytes() : 0; }

/// The next connection may use the ids of held messages for others.
bool Session::is_input_void() const {
  return parts_ && (parts_->context.held_bytes() != 0 || hold.waits != 0);
}

broker::ClientInfo Session::info() const {
  broker::ClientInfo info;
  info.state = state_;
  info.gate = gate_;
  info.output_bytes = output_.size();
  info.heartbeat_s = static_cast<std::uint16_t>(std::min<std::uint32_t>(heartbeat_s_, UINT16_MAX));
  info.frame_max = frame_max_;
  return info;
}

FieldTable Session::details() const {
  const bool open = state_ == State::running;
  FieldArray consumers = open ? parts_->consumers.describe() : FieldArray();
  FieldTable table;
  table.set("heartbeat", FieldValue(std::int64_t{heartbeat_s_}));
  table.set("subscriptions", FieldValue(static_cast<std::int64_t>(consumers.size())));
  table.set("stream_consumers", FieldValue(std::move(consumers)));
  table.set("stream_publishers", FieldValue(open ? parts_->publishers.describe() : FieldArray()));
  return table;
}

}  // namespace warren::stream_protocol

namespace warren::broker {

std::unique_ptr<Protocol> make_stream_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                              const StreamProtocolOptions& options) {
  return std::make_unique<stream_protocol::Session>(broker, driver, std::move(peer), options);
}

}  // namespace warren::broker
