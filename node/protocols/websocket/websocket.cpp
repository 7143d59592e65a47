#include "node/protocols/websocket/websocket.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/broker/broker.h"
#include "node/clients/connection_timers.h"
#include "node/clients/framed_protocol.h"
#include "node/wire/websocket/message_codec.h"
#include "node/wire/websocket/upgrade.h"

namespace warren::broker {

namespace {

struct ServedEndpoint : WebSocketEndpoint {
  std::size_t connections{0};
};

class WebSocket final : public FramedProtocol, private SessionDriver {
 public:
  WebSocket(Broker& broker, std::shared_ptr<ServedEndpoint> endpoint, SessionDriver& driver,
            PeerInfo peer)
      : broker_(broker),
        endpoint_(std::move(endpoint)),
        driver_(driver),
        peer_(std::make_unique<PeerInfo>(std::move(peer))),
        timers_(broker.steady_ms(), endpoint_->handshake_ms) {}
  ~WebSocket() override {
    closed_ = true;
    if (inner_) --endpoint_->connections;
    inner_.reset();
  }

  bool has_client() const override { return inner_ != nullptr; }
  Client& client() override { return inner_->client(); }
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  bool holds_input() const override { return inner_ && (!plain_.empty() || closure_); }
  OutputBuffer& output() override;
  std::size_t output_max() const override {
    return inner_ ? inner_->output_max() : websocket::MessageCodec::kFrameBytes;
  }
  void on_sent(Millis now) override;
  bool paused() const override {
    return inner_ && !closed_ && (inner_->paused() || (codec_ && is_backed_up()));
  }
  bool finished() const override { return closed_ || (inner_ && inner_->finished()); }
  bool trusted() const override { return inner_ && inner_->trusted(); }
  void tick() override;
  void disconnected(const std::string& why) override {
    closed_ = true;
    if (inner_) inner_->disconnected(why);
  }
  bool held_in_message() const override { return inner_ && inner_->held_in_message(); }
  bool peer_gone() override { return inner_->peer_gone(); }
  std::unique_ptr<StreamCodec> release_codec() override { return std::move(codec_); }
  void on_control(const InputChunk& chunk, Millis now) override {
    timers_.heard(now);
    if (chunk.kind != InputChunk::kData) closure_ = websocket::Closure{chunk.kind, chunk.text};
  }
  std::string take_last_frame() override { return std::exchange(last_frame_, {}); }

 private:
  /// Without a codec, the driver sees the inner output, and stops reading by itself.
  bool is_backed_up() const { return inner_->output().size() > inner_->output_max(); }
  std::size_t unsent_frames() const { return codec_ ? codec_->output().size() : 0; }
  void want_write() override {
    frame_output();
    driver_.want_write();
  }
  void want_read() override { driver_.want_read(); }
  /// Bytes that wait because the client reads no answers must not extend its time-outs.
  std::size_t unread_bytes() const override {
    return unsent_frames() > output_max() / 2 ? 0 : driver_.unread_bytes();
  }
  std::size_t unsent_bytes() const override { return unsent_frames() + driver_.unsent_bytes(); }
  bool has_sent_within(Millis time) const override { return driver_.has_sent_within(time); }
  bool has_hung_up() const override { return driver_.has_hung_up(); }
  bool has_hung_up_in_stall() const override { return driver_.has_hung_up_in_stall(); }
  void abort() override { driver_.abort(); }

  std::size_t upgrade(std::string_view bytes, Millis now);
  void refuse(int status, std::string_view reason);
  std::size_t offer(std::string_view payload, Millis now);
  void frame_output();
  void end_output(std::uint16_t code, std::string_view why);
  void close(std::uint16_t code, const std::string& why);
  void close_after_debts();

  Broker& broker_;
  const std::shared_ptr<ServedEndpoint> endpoint_;
  SessionDriver& driver_;
  std::unique_ptr<PeerInfo> peer_;  // until the upgrade
  // The codec is null before the upgrade, and once an I/O thread has taken it.
  std::unique_ptr<websocket::MessageCodec> codec_;
  OutputBuffer last_output_;  // without a codec: a refusal, or the payload before last_frame_
  std::string last_frame_;
  std::string plain_;                          // payload that the inner protocol has not taken
  std::optional<websocket::Closure> closure_;  // follows plain_
  ConnectionTimers timers_;                    // for the upgrade, and then for the idle time
  bool closed_{false};                         // nothing more is added to the output
  bool awaits_debts_{false};                   // the client's close frame is answered after them
  std::unique_ptr<Protocol> inner_;
};

std::size_t WebSocket::on_bytes(std::string_view bytes, Millis now) {
  if (closed_) return bytes.size();
  if (!bytes.empty()) timers_.heard(now);
  if (!inner_) return upgrade(bytes, now);
  const std::size_t unsent = unsent_frames();
  if (!codec_ && plain_.empty()) {
    plain_ = bytes.substr(offer(bytes, now));
  } else {
    if (!codec_) plain_.append(bytes);
    if (codec_ && !closure_) closure_ = codec_->read(bytes, plain_);
    plain_.erase(0, offer(plain_, now));
    if (plain_.empty() && plain_.capacity() > 4096) std::string().swap(plain_);
  }
  if (closure_ && !inner_->finished()) {
    if (!closure_->violation.empty())
      close(closure_->code, closure_->violation);
    else if (!paused() && !is_backed_up())
      close_after_debts();
  }
  if (!inner_->output().empty()) broker_.clients().touch(inner_->client());
  if (unsent_frames() != unsent || closed_) driver_.want_write();
  return bytes.size();
}

/// Returns the number of bytes that the inner protocol has taken.
std::size_t WebSocket::offer(std::string_view payload, Millis now) {
  std::size_t done = 0;
  while (done < payload.size() && !inner_->finished()) {
    const std::size_t taken = inner_->on_bytes(payload.substr(done), now);
    done += taken;
    if (taken == 0 || inner_->paused()) break;
  }
  return done;
}

std::size_t WebSocket::upgrade(std::string_view bytes, Millis now) {
  const std::size_t end = bytes.substr(0, websocket::kUpgradeBytesMax).find("\r\n\r\n");
  if (end == std::string_view::npos) {
    if (!bytes.empty() && (bytes[0] < 'A' || bytes[0] > 'Z'))
      refuse(400, "this port serves WebSocket only");
    else if (bytes.size() >= websocket::kUpgradeBytesMax)
      refuse(431, "the request's header is too large");
    return 0;
  }
  const websocket::Upgrade asked = websocket::parse_upgrade(bytes.substr(0, end + 4));
  const auto& known = endpoint_->subprotocols;
  const auto chosen = std::find_first_of(known.begin(), known.end(), asked.subprotocols.begin(),
                                         asked.subprotocols.end());
  if (!asked.path.empty() && !endpoint_->path.empty() && asked.path != endpoint_->path)
    refuse(404, "there is no WebSocket at this path");
  else if (asked.refusal != 0)
    refuse(asked.refusal, asked.reason);
  else if (chosen == known.end() && endpoint_->needs_subprotocol)
    refuse(400, "Sec-WebSocket-Protocol must offer " + known.front());
  else if (endpoint_->connections >= endpoint_->connections_max)
    refuse(503, "this port has reached its limit of connections");
  if (closed_) return bytes.size();
  codec_ = std::make_unique<websocket::MessageCodec>(websocket::MessageCodec::Options{
      endpoint_->takes_text, endpoint_->sends_text, endpoint_->message_size, endpoint_->frame_max});
  codec_->output().append(
      websocket::accepting_response(asked.key, chosen == known.end() ? "" : *chosen));
  inner_ = endpoint_->make(*this, std::move(*peer_), asked.authorization);
  peer_.reset();
  ++endpoint_->connections;
  timers_.end_step();
  timers_.set_heartbeats(now, 0, endpoint_->idle_ms);
  driver_.want_write();
  return end + 4;
}

void WebSocket::refuse(int status, std::string_view reason) {
  // Health checks of load balancers ask for a plain page, and would fill the log.
  const bool probe = status == 404 || status == 408 || status == 426;
  broker_.log().log(probe ? LogLevel::debug : LogLevel::warning, LogArea::connection,
                    "refusing WebSocket connection {}:{} -> {}:{}: {}", peer_->peer_host,
                    peer_->peer_port, peer_->host, peer_->port, reason);
  last_output_.append(websocket::refusing_response(status, reason));
  closed_ = true;
  driver_.want_write();
}

void WebSocket::on_sent(Millis now) {
  if (!inner_ || closed_) return;
  const bool was_paused = paused();
  frame_output();
  inner_->on_sent(now);
  if (was_paused && !paused()) driver_.want_read();
}

OutputBuffer& WebSocket::output() {
  if (inner_ && inner_->finished()) frame_output();
  if (codec_) return codec_->output();
  return inner_ && !closed_ ? inner_->output() : last_output_;
}

void WebSocket::frame_output() {
  if (closed_ || !inner_) return;
  if (codec_) codec_->encode(inner_->output(), false);
  if (inner_->finished() && inner_->output().empty())
    end_output(closure_ ? closure_->code : websocket::kNormalClosure, {});
}

void WebSocket::end_output(std::uint16_t code, std::string_view why) {
  closed_ = true;
  if (codec_) return codec_->output().append(websocket::close_frame(code, why));
  inner_->output().move_to(last_output_, inner_->output().size());
  last_frame_ = websocket::close_frame(code, why);
}

/// `why` is empty if the client has sent a close frame.
void WebSocket::close(std::uint16_t code, const std::string& why) {
  frame_output();
  if (!closed_) end_output(code, why);
  disconnected(why.empty() ? "client closed the WebSocket" : why);
}

void WebSocket::close_after_debts() {
  if (std::exchange(awaits_debts_, true)) return;
  const auto count_input = [this] { return std::size_t{paused() ? 1U : 0U}; };
  inner_->client().debts.end_input(count_input, [this] {
    if (finished()) return;
    close(closure_->code, {});
    driver_.want_write();
  });
}

void WebSocket::tick() {
  using Due = ConnectionTimers::Due;
  if (inner_) inner_->tick();
  if (finished()) return;
  const Due due = timers_.tick(
      broker_.steady_ms(), {paused() || (inner_ && is_backed_up()), unsent_frames(), output_max()},
      driver_);
  if (due == Due::deadline) return refuse(408, "the upgrade request did not arrive in time");
  if (due != Due::silence) return;
  close(websocket::kNormalClosure, "the WebSocket was idle for too long");
  driver_.want_write();
}

}  // namespace

MakeProtocol over_websocket(Broker& broker, WebSocketEndpoint endpoint) {
  return [&broker, served = std::make_shared<ServedEndpoint>(ServedEndpoint{std::move(endpoint)})](
             SessionDriver& driver, PeerInfo peer) -> std::unique_ptr<Protocol> {
    return std::make_unique<WebSocket>(broker, served, driver, std::move(peer));
  };
}

}  // namespace warren::broker
