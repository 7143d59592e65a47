#include "node/protocols/websocket/websocket.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/text.h"
#include "node/broker/broker.h"
#include "node/clients/connection_timers.h"
#include "node/wire/websocket/frames.h"
#include "node/wire/websocket/upgrade.h"

namespace warren::broker {

namespace {

struct ServedEndpoint : WebSocketEndpoint {
  std::size_t connections{0};
};

/// Copies the first `most` bytes, or fewer if they lie in very many pieces.
std::string front_of(const OutputBuffer& buffer, std::size_t most) {
  std::array<std::string_view, 256> pieces;
  const std::size_t count = buffer.gather(pieces);
  std::string front;
  for (std::size_t i = 0; i < count && front.size() < most; ++i)
    front.append(pieces[i].substr(0, most - front.size()));
  return front;
}

class WebSocket final : public Protocol, private SessionDriver {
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
  OutputBuffer& output() override {
    if (inner_ && inner_->finished()) frame_output();
    return out_;
  }
  std::size_t output_max() const override { return inner_ ? inner_->output_max() : kFrameBytes; }
  void on_sent(Millis now) override;
  bool paused() const override {
    return inner_ && !closed_ &&
           (inner_->paused() || inner_->output().size() > inner_->output_max());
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

 private:
  static constexpr std::size_t kFrameBytes = 128 << 10;
  /// A larger message is not checked for UTF-8 in one step, so it is sent in binary fragments.
  static constexpr std::size_t kWholeMessageMax = 1 << 20;

  void want_write() override {
    frame_output();
    driver_.want_write();
  }
  void want_read() override { driver_.want_read(); }
  /// Bytes that wait because the client reads no answers must not extend its time-outs.
  std::size_t unread_bytes() const override {
    return out_.size() > output_max() / 2 ? 0 : driver_.unread_bytes();
  }

  std::size_t upgrade(std::string_view bytes, Millis now);
  void refuse(int status, std::string_view reason);
  void offer(Millis now);
  void frame_output();
  void frame_some();
  void write_fragment(bool first);
  void close(std::uint16_t code, const std::string& why);

  Broker& broker_;
  const std::shared_ptr<ServedEndpoint> endpoint_;
  SessionDriver& driver_;
  std::unique_ptr<PeerInfo> peer_;  // until the upgrade
  OutputBuffer out_;
  std::unique_ptr<websocket::Frames> frames_;  // from the upgrade on
  std::string plain_;                          // payload that the inner protocol has not taken
  std::optional<websocket::Closure> closure_;  // follows plain_
  std::size_t message_left_{0};  // unframed bytes of a message that is sent in fragments
  ConnectionTimers timers_;      // for the upgrade, and then for the idle time
  bool closed_{false};           // nothing more is added to the output
  std::unique_ptr<Protocol> inner_;
};

std::size_t WebSocket::on_bytes(std::string_view bytes, Millis now) {
  if (closed_) return bytes.size();
  if (!bytes.empty()) timers_.heard(now);
  if (!inner_) return upgrade(bytes, now);
  const std::size_t unsent = out_.size();
  if (!closure_) closure_ = frames_->read(bytes, plain_);
  offer(now);
  if (closure_ && (!closure_->violation.empty() || !paused()) && !inner_->finished())
    close(closure_->code, closure_->violation);
  if (!inner_->output().empty()) broker_.clients().touch(inner_->client());
  if (out_.size() != unsent) driver_.want_write();
  return bytes.size();
}

void WebSocket::offer(Millis now) {
  std::size_t done = 0;
  while (done < plain_.size() && !inner_->finished()) {
    const std::size_t taken = inner_->on_bytes(std::string_view(plain_).substr(done), now);
    done += taken;
    if (taken == 0 || inner_->paused()) break;
  }
  plain_.erase(0, done);
  if (plain_.empty() && plain_.capacity() > 4096) std::string().swap(plain_);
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
  out_.append(websocket::accepting_response(asked.key, chosen == known.end() ? "" : *chosen));
  frames_ = std::make_unique<websocket::Frames>(out_, endpoint_->takes_text, endpoint_->frame_max);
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
  out_.append(websocket::refusing_response(status, reason));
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

void WebSocket::frame_output() {
  if (closed_ || !inner_ || out_.size() >= kFrameBytes / 2) return;
  if (!inner_->output().empty()) frame_some();
  if (!inner_->finished() || !inner_->output().empty()) return;
  frames_->write_close(closure_ ? closure_->code : websocket::kNormalClosure, {});
  closed_ = true;
}

void WebSocket::frame_some() {
  OutputBuffer& from = inner_->output();
  if (endpoint_->message_size == nullptr)
    return frames_->write(from, std::min(from.size(), kFrameBytes));
  if (message_left_ != 0) return write_fragment(false);
  const auto write_whole = [&](std::string_view message) {
    frames_->write(endpoint_->sends_text && is_utf8(message), message);
    from.consume(message.size());
  };
  const std::string front = front_of(from, kFrameBytes);
  std::string_view rest = front;
  std::size_t size = endpoint_->message_size(rest);
  for (; size != 0 && size <= rest.size(); size = endpoint_->message_size(rest)) {
    write_whole(rest.substr(0, size));
    rest.remove_prefix(size);
    if (rest.empty()) return;
  }
  if (rest.size() != front.size()) return;  // the next step begins with the message that was cut
  size = size == 0 ? from.size() : std::min(size, from.size());
  if (size <= kWholeMessageMax)
    if (const std::string whole = front_of(from, size); whole.size() == size)
      return write_whole(whole);
  message_left_ = size;
  write_fragment(true);
}

void WebSocket::write_fragment(bool first) {
  const std::size_t size = std::min({message_left_, kFrameBytes, inner_->output().size()});
  message_left_ -= size;
  frames_->write(inner_->output(), size, first, message_left_ == 0);
}

/// `why` is empty if the client has sent a close frame.
void WebSocket::close(std::uint16_t code, const std::string& why) {
  frame_output();
  if (!closed_) frames_->write_close(code, why);
  disconnected(why.empty() ? "client closed the WebSocket" : why);
}

void WebSocket::tick() {
  using Due = ConnectionTimers::Due;
  if (inner_) inner_->tick();
  if (finished()) return;
  const Due due = timers_.tick(broker_.steady_ms(), {paused(), out_.size(), output_max()}, driver_);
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
