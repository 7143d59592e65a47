#include "node/protocols/stomp/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "node/broker/memory/object_costs.h"
#include "node/clients/gathered_body.h"

namespace warren::stomp {
namespace {

using broker::PublishGate;

constexpr std::size_t kFrameBeforeLoginMax = FrameReader::kHeadBytesMax;
constexpr int kRefusedLoginsMax = 3;
constexpr Millis kDrainAfterErrorMs = 2'000;
constexpr Millis kDrainAfterDisconnectMs = 30'000;
/// A frame without a body counts as this many bytes in the budget of a turn.
constexpr std::size_t kFrameCostBytes = 4096;

const broker::ProtocolNames& names_of(bool web, Version version) {
  using Names = std::array<broker::ProtocolNames, 3>;
  static constexpr Names kPlain{{{"STOMP 1.0", "STOMP", "stomp", "stomp"},
                                 {"STOMP 1.1", "STOMP", "stomp", "stomp"},
                                 {"STOMP 1.2", "STOMP", "stomp", "stomp"}}};
  static constexpr Names kWeb{{{"Web STOMP 1.0", "Web STOMP", "stomp", "stomp"},
                               {"Web STOMP 1.1", "Web STOMP", "stomp", "stomp"},
                               {"Web STOMP 1.2", "Web STOMP", "stomp", "stomp"}}};
  return (web ? kWeb : kPlain).at(static_cast<std::size_t>(version));
}

/// `name` and `value` are a further header, if the name is not empty.
std::string error_frame(Version version, const Refusal& refusal, std::string_view name,
                        std::string_view value) {
  std::string frame = "ERROR\n";
  append_header(frame, version, "message", refusal.message);
  append_header(frame, version, name, value);
  frame += fmt::format("content-type:text/plain\nversion:{}\ncontent-length:{}\n\n{}", kAllVersions,
                       refusal.detail.size(), refusal.detail);
  return frame.append(kFrameEnd);
}

std::string error_frame(Version version, const Refusal& refusal, const std::string* receipt) {
  return receipt == nullptr ? error_frame(version, refusal, {}, {})
                            : error_frame(version, refusal, "receipt-id", *receipt);
}

/// Whether a receipt or an acknowledgement depends on the messages of a transaction. `rest` holds
/// its remaining frames, of which COMMIT is the last.
bool awaits_messages(const std::list<Frame>& rest) {
  return rest.back().find("receipt") != nullptr ||
         (rest.size() > 1 && std::prev(rest.end(), 2)->command != "SEND");
}

std::string log_text(const Refusal& refusal) {
  constexpr std::size_t kLongest = 512;
  std::string_view detail = std::string_view(refusal.detail).substr(0, kLongest);
  if (detail.ends_with('\n')) detail.remove_suffix(1);
  return printable(fmt::format("{}: {}", refusal.message, detail));
}

}  // namespace

Session::Session(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
                 broker::StompOptions options)
    : ClientSession(broker, driver, std::move(peer), names_of(options.web, Version::v1_0),
                    options.login_timeout_ms),
      options_(std::move(options)),
      reader_(options_.implicit_connect ? options_.max_frame_size
                                        : std::min(options_.max_frame_size, kFrameBeforeLoginMax)) {
  set_output(output_);
}

Session::~Session() { disconnected("the node closed the connection"); }

// ---- input --------------------------------------------------------------------------------------

bool Session::paused() const {
  if (state_ >= State::draining) return state_ != State::closed;
  const bool frame_waits = busy_ && !(channel_ && channel_->consumers.owes_receipt());
  return frame_waits || held_ || gate_ != PublishGate::open || !committed_.empty() ||
         (channel_ && channel_->receipts.full());
}

std::size_t Session::on_bytes(std::string_view bytes, Millis now) {
  const std::size_t offered = bytes.size();
  timers_.heard(now);
  if (state_ == State::silent) {
    note_first_byte();
    state_ = State::connecting;
  }
  while (!paused() && !finished() && output_.size() <= output_max() && read_frame(bytes)) {
    busy_ = true;
    dispatch(false);
    if (busy_) frame_.own_body();
    apply_committed();
  }
  if (state_ == State::running) channel_->sender.writer().flush();
  return offered - bytes.size();
}

/// Returns true when frame_ is complete. The body of a SEND is not read while the gate is closed.
bool Session::read_frame(std::string_view& bytes) {
  if (channel_ && channel_->consumers.owes_receipt()) [[unlikely]] {
    bytes.remove_prefix(std::min(bytes.find_first_not_of("\r\n"), bytes.size()));  // heart-beats
    if (bytes.empty()) return false;
    channel_->consumers.finish_settlement();
  }
  if (!reader_.in_body() && !admits_head()) return false;
  Result<bool> read = reader_.in_body() ? Result<bool>(true) : reader_.read_head(bytes, frame_);
  if (read && !*read) admits_head();
  if (read && *read) {
    if (channel_ && frame_.command == "SEND" && !admits_send()) return false;
    if (channel_ && !reader_.ends_within(bytes, frame_) && !admits_body(bytes.size())) return false;
    read = reader_.read_body(bytes, frame_);
  }
  if (!read) {
    const char* message =
        read.error().code == Errc::exhausted ? "Frame too large" : "Malformed frame";
    refuse({message, read.error().text, true});
    return false;
  }
  if (!*read) return false;
  admitted_ = false;
  admission().end_body();
  return true;
}

/// A SEND passes the gate once.
bool Session::admits_send() {
  if (!admitted_ && broker().alarms().has_holds()) {
    held_ = channel_->sender.waits_before_body([this] {
      held_ = false;
      touch();
    });
    if (held_) return false;
  }
  admitted_ = admitted_ || passes(admission().message());
  return admitted_;
}

/// Long headers need memory as a body of unknown size does.
bool Session::admits_head() {
  const std::size_t received = reader_.long_head_bytes();
  return received == 0 || !channel_ ||
         passes(admission().body({received, options_.max_frame_size - received, false}));
}

/// Asks for the memory of a body that the `arrived` bytes do not complete.
bool Session::admits_body(std::size_t arrived) {
  const std::size_t received = frame_.stored_body.size(), missing = reader_.missing(frame_);
  if (!passes(admission().body({reader_.long_head_bytes() + received + arrived,
                                missing - std::min(missing, arrived), reader_.is_size_known(),
                                frame_.command == "SEND"})))
    return false;
  broker::reserve_gathered(frame_.stored_body, arrived, received + missing);
  return true;
}

/// `committed` says that the frame comes from a transaction that is being applied.
void Session::dispatch(bool committed) {
  const std::string& command = frame_.command;
  if (!channel_) {
    const bool is_connect = command == "CONNECT" || command == "STOMP";
    if (is_connect || options_.implicit_connect) return connect(!is_connect);
    return refuse({"Illegal command", "You must log in using CONNECT first"});
  }
  const bool is_send = command == "SEND", is_ack = command == "ACK";
  // The messages that have been gathered must reach their queues before this frame does.
  if (!is_send && !is_ack && command != "BEGIN" && command != "COMMIT")
    channel_->sender.writer().flush();
  // A receipt covers the earlier frames, so only a SEND without one passes a long ACK or NACK.
  if (channel_->consumers.subscriptions().is_settling() &&
      (!is_send || frame_.find("receipt") != nullptr))
    channel_->consumers.finish_settlement();
  if (is_send || is_ack || command == "NACK") {
    if (committed || frame_.find("transaction") == nullptr) {
      if (is_send)
        return channel_->sender.on_send(committed && awaits_messages(committed_),
                                        committed ? channel_->transactions.ended_bytes() : 0);
      return is_ack ? channel_->consumers.on_ack() : channel_->consumers.on_nack();
    }
    if (const auto refusal = channel_->transactions.keep(frame_)) return refuse(*refusal);
    // As in RabbitMQ, a SEND gets its receipt after the commit, and an ACK gets it at once.
    return is_send ? end_frame() : complete();
  }
  if ((command == "SUBSCRIBE" || command == "UNSUBSCRIBE") && frame_.find("receipt") != nullptr &&
      has_given_up())
    return end_frame();
  if (command == "SUBSCRIBE") return channel_->consumers.on_subscribe();
  if (command == "UNSUBSCRIBE") return channel_->consumers.on_unsubscribe();
  if (command == "BEGIN") {
    const auto refusal = channel_->transactions.begin(frame_);
    return refusal ? refuse(*refusal) : complete();
  }
  if (command == "COMMIT" || command == "ABORT")
    return committed ? finish_commit() : end_transaction();
  if (command != "DISCONNECT")
    return refuse({"Bad command", fmt::format("Could not interpret command {}\n",
                                              in_quotes(printable(command.substr(0, 64))))});
  const std::string* receipt = frame_.find("receipt");
  drain(receipt == nullptr ? "" : receipt_frame(version_, *receipt), LogLevel::info,
        "closed by the client");
}

void Session::end_frame() {
  busy_ = false;
  if (!frame_.stored_body.empty()) std::string().swap(frame_.stored_body);
  if (frame_.has_long_headers()) frame_.headers.clear();
  touch();
}

void Session::complete_then(std::function<void()> then) {
  const std::string* receipt = frame_.find("receipt");
  if (receipt != nullptr && frame_.command == "SEND" && channel_->sender.is_keeping())
    channel_->sender.kept_commit()->keep_receipt(*receipt);
  else if (receipt != nullptr)
    channel_->receipts.add(*receipt, frame_.command == "SEND", std::move(then));
  else if (then)
    then();
  end_frame();
}

void Session::refuse(const Refusal& refusal) {
  // After an error of the reader, the headers may be those of the previous frame.
  const std::string* receipt = busy_ || reader_.in_body() ? frame_.find("receipt") : nullptr;
  std::string error = error_frame(version_, refusal, receipt);
  // A transaction that cannot be applied as a whole must not get the receipt of its COMMIT.
  if (refusal.closes || !committed_.empty())
    return drain(std::move(error), LogLevel::error, log_text(refusal));
  broker().log().debug(LogArea::connection, "STOMP connection {}: {}", name(), log_text(refusal));
  to_client().append(error);
  broker().flow().count_bytes(kFrameCostBytes);
  if (gate_ == PublishGate::open) passes(admission().command());
  end_frame();
}

void Session::report(const Refusal& refusal, std::string_view subscription) {
  if (state_ == State::running)
    to_client().append(error_frame(version_, refusal, "subscription", subscription));
}

// ---- transactions -------------------------------------------------------------------------------

void Session::end_transaction() {
  std::list<Frame> frames;
  if (const auto refusal = channel_->transactions.end(frame_, frames)) return refuse(*refusal);
  if (frame_.command == "ABORT") return complete();
  for (Frame& kept : frames)
    if (kept.command != "SEND")
      std::erase_if(kept.headers, [](const auto& header) { return header.first == "receipt"; });
  // The acknowledgements go behind the messages, because they depend on them.
  std::list<Frame> acknowledgements;
  for (auto next = frames.begin(); next != frames.end();)
    if (const auto at = next++; at->command != "SEND")
      acknowledgements.splice(acknowledgements.end(), frames, at);
  frames.splice(frames.end(), acknowledgements);
  frames.emplace_back(frame_).borrowed_body = {};  // for its receipt
  committed_ = std::move(frames);
  channel_->sender.commit_check().begin(committed_, channel_->transactions.ended_bytes(),
                                        awaits_messages(committed_));
  end_frame();
}

void Session::finish_commit() {
  if (!channel_->sender.is_keeping()) return complete();
  KeptCommit& kept = *channel_->sender.kept_commit();
  kept.commit([this, &kept](broker::TransactionCommit::Outcome outcome) {
    const std::vector<std::string> receipts = kept.take_receipts();
    if (outcome != broker::TransactionCommit::Outcome::done)
      return fail({"Message refused", broker::failure_text(outcome), true},
                  receipts.empty() ? frame_.find("receipt") : &receipts.front());
    for (const std::string& id : receipts) channel_->receipts.add(id, false, {});
    complete();
  });
}

/// An ACK or NACK waits until the earlier messages are stored. If one is refused, the connection
/// ends, and the deliveries return to their queues.
bool Session::may_apply(const Frame& committed) {
  if (committed.command == "SEND")
    return admission().buffered_message() == broker::WaitReason::none;
  // A kept commit must not overtake the earlier messages.
  return ((committed.command == "COMMIT" && !channel_->sender.is_keeping()) ||
          channel_->receipts.unconfirmed() == 0) &&
         admission().command() == broker::WaitReason::none;
}

/// A large transaction takes several turns. No alarm stops it, because its messages are in memory.
void Session::apply_committed() {
  while (state_ == State::running && !busy_ && !committed_.empty() &&
         may_apply(committed_.front())) {
    busy_ = true;
    if (CommitCheck& check = channel_->sender.commit_check(); check.is_running()) {
      broker().flow().count_bytes(kFrameCostBytes);
      check.step([this] { end_frame(); });
      continue;
    }
    if (channel_->sender.commit_check().take_atomic()) channel_->sender.begin_keeping();
    frame_ = std::move(committed_.front());
    committed_.pop_front();
    broker().flow().count_bytes(frame_.body().size() + kFrameCostBytes);
    dispatch(true);
  }
}

// ---- login --------------------------------------------------------------------------------------

void Session::connect(bool implicit) {
  const auto request = read_connect(implicit ? Frame() : frame_, options_, peer());
  if (!request) return refuse(request.error());
  // The event for the new connection shows the version and the properties.
  set_protocol(names_of(options_.web, request->version));
  session_id_ = broker().random_name("session-");
  properties_.set("product", FieldValue("STOMP client"));
  properties_.set("session_id", FieldValue(session_id_));
  log_in(request->mechanism, request->claim,
         [this, asked = *request, implicit](const Result<void>& known) {
           if (!known && known.error().code == Errc::unavailable)
             return refuse_connect("A login backend is unavailable");
           if (!known && known.error().code == Errc::permission_denied)
             return refuse_connect("non-loopback access denied");
           if (!known)
             return refuse_connect(fmt::format("Access refused for user '{}'", asked.claim.user));
           enter_vhost(asked.vhost, [this, asked, implicit](const Result<void>& entered) {
             if (entered) return open(asked, implicit);
             broker().log().error(LogArea::connection, "STOMP connection {}: {}", name(),
                                  printable(entered.error().text));
             if (broker::is_lack_of_memory(entered.error()) ||
                 access::is_backend_failure(entered.error()))
               return refuse_connect(entered.error().text);
             refuse_connect(fmt::format("Virtual host '{}' access denied", asked.vhost));
           });
         });
}

void Session::refuse_connect(const std::string& detail) {
  who_ = {};
  refuse({"Bad CONNECT", detail, ++refused_logins_ == kRefusedLoginsMax});
}

void Session::open(const ConnectRequest& request, bool implicit) {
  if (const auto room = broker().clients().admit_channel(*this); !room)
    return refuse({"Bad CONNECT", room.error().text, true});
  state_ = State::running;
  heart_beats_ = request.heart_beats;
  timers_.end_step();
  timers_.set_heartbeats(broker().steady_ms(), heart_beats_.send, heart_beats_.silence);
  reader_.set_version(version_ = request.version);
  reader_.set_frame_max(options_.max_frame_size);
  channel_ = std::make_unique<Channel>(*this, static_cast<Connection&>(*this));
  broker().clients().channel_opened(*this, Channel::kNumber);
  if (implicit) return dispatch(false);
  const std::string server =
      broker().options().product + "/" + rabbitmq_version(broker().catalogue().cluster().level);
  to_client().append(
      connected_frame(request, session_id_, options_.hide_server_info ? "" : server));
  end_frame();
}

// ---- output -------------------------------------------------------------------------------------

OutputBuffer& Session::to_client() {
  touch();
  return output_;
}

void Session::resume_deliveries() {
  if (state_ == State::running) channel_->consumers.subscriptions().resume_consumers();
}

void Session::flush() {
  if (KeptCommit* kept = channel_ ? channel_->sender.kept_commit() : nullptr)
    kept->running().continue_commit();
  apply_committed();
  if (channel_ && state_ <= State::draining) {
    channel_->sender.writer().flush();
    auto refused = channel_->receipts.flush();
    // The receipt of a DISCONNECT covers all messages, but it does not pass through Receipts.
    if (!refused && channel_->receipts.has_uncertain() && frame_.command == "DISCONNECT" &&
        state_ == State::draining)
      if (const std::string* receipt = frame_.find("receipt"))
        refused = Receipts::RefusedMessage{*receipt};
    if (refused) note_interruption();
    if (refused)
      fail({"Message refused",
            "A queue has refused a message or cannot be reached. The message may not be stored.",
            true},
           refused->receipt ? &*refused->receipt : nullptr);
    else if (state_ == State::draining && channel_->receipts.idle())
      shut();
    else
      apply_committed();  // The confirms may have freed its acknowledgements.
  }
  notify_driver();
}

// ---- the end ------------------------------------------------------------------------------------

/// Stops deliveries at once. `last_frame` is sent when the earlier frames have their receipts.
void Session::drain(std::string last_frame, LogLevel level, std::string why) {
  if (state_ >= State::ending) return;
  const bool was_running = state_ == State::running;
  state_ = State::draining;
  ending_ = {std::move(last_frame), std::move(why), level, broker().env().running_ms()};
  touch();
  if (!channel_) return shut();
  if (!was_running) return;
  channel_->caller.close();
  channel_->sender.writer().flush();
  if (KeptCommit* kept = channel_->sender.kept_commit()) kept->running().abandon();
  channel_->consumers.subscriptions().release();
  channel_->queues.abandon_subscription();
  channel_->transactions.clear();
  committed_.clear();
}

void Session::fail(const Refusal& refusal, const std::string* receipt) {
  drain(error_frame(version_, refusal, receipt), LogLevel::warning, log_text(refusal));
  shut();
}

void Session::shut() {
  if (state_ != State::draining) return;
  state_ = State::ending;
  if (channel_) {
    channel_->receipts.abandon();
    channel_->sender.writer().abandon();
    broker().clients().channel_closed(*this, Channel::kNumber);
  }
  const auto finish = [this] {
    if (std::exchange(state_, State::closed) == State::closed) return;
    if (!ending_.last_frame.empty()) output_.append(ending_.last_frame);
    touch();
  };
  if (end(ending_.level, ending_.why, finish)) finish();
}

void Session::close(broker::CloseReason, std::string text) {
  note_interruption();
  fail({"connection_forced", "CONNECTION_FORCED - " + text, true});
}

void Session::disconnected(const std::string& why) {
  if (state_ < State::draining) drain({}, LogLevel::warning, why);
  ending_.last_frame.clear();
  shut();
  state_ = State::closed;
}

void Session::tick() {
  const Millis now = broker().env().running_ms();
  const Due due = check_timers();
  if (state_ < State::running && due == Due::deadline) {
    drain({}, LogLevel::warning, "no CONNECT frame was accepted in time");
  } else if (state_ == State::running) {
    check_time_limits(now, due);
  } else if (state_ == State::draining) {
    const bool after_error = ending_.level != LogLevel::info;
    if (now - ending_.since_ms > (after_error ? kDrainAfterErrorMs : kDrainAfterDisconnectMs))
      after_error
          ? shut()
          : fail({"Message not confirmed",
                  "A queue has not confirmed a message in time. The message may not be stored.",
                  true});
  }
  if (due == Due::heartbeat && state_ != State::closed && output_.empty()) to_client().append("\n");
}

void Session::check_time_limits(Millis now, Due due) {
  if (due == Due::silence) {
    drain({}, LogLevel::error,
          fmt::format("missed heart-beats from the client for {} ms", heart_beats_.silence));
    return shut();
  }
  if (const auto limit = channel_->consumers.subscriptions().timed_out(now))
    return fail(refusal_of(make_error(
        Errc::conflict,
        fmt::format("delivery acknowledgement timed out. Timeout value used: {} ms", *limit))));
  close_if_expired();
}

// ---- what the broker asks for -------------------------------------------------------------------

void Session::recheck() {
  if (state_ == State::running) channel_->consumers.subscriptions().recheck_permissions();
}

broker::ClientInfo Session::info() const {
  using broker::ClientState;
  constexpr std::array kStates{ClientState::connected, ClientState::starting, ClientState::running,
                               ClientState::closing,   ClientState::closing,  ClientState::closed};
  broker::ClientInfo info;
  info.state = kStates.at(static_cast<std::size_t>(state_));
  info.gate = gate_;
  info.channels = channel_ && state_ <= State::draining ? 1 : 0;
  info.output_bytes = output_.size();
  info.heartbeat_s = static_cast<std::uint16_t>(heart_beats_.receive / 1000);
  return info;
}

FieldTable Session::details() const {
  FieldTable table;
  table.set("session_id", FieldValue(session_id_));
  table.set("implicit_connect", FieldValue(options_.implicit_connect));
  return table;
}

void Session::each_channel(const std::function<void(const broker::ChannelInfo&)>& visit) const {
  if (const auto only = channel(Channel::kNumber)) visit(*only);
}

std::optional<broker::ChannelInfo> Session::channel(std::uint16_t number) const {
  if (!channel_ || state_ > State::draining || number != Channel::kNumber) return std::nullopt;
  return channel_->info();
}

}  // namespace warren::stomp

namespace warren::broker {

std::unique_ptr<Protocol> make_stomp_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                             StompOptions options) {
  return std::make_unique<stomp::Session>(broker, driver, std::move(peer), std::move(options));
}

}  // namespace warren::broker
