#include "node/shovel/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/message/frame_fit.h"

namespace warren::shovel {

using amqp::decode;

namespace {

constexpr std::size_t kFrameFloor = 131'072;  // the frame limit before tuning
constexpr std::uint32_t kHeartbeatMax = 3'600;

FieldTable client_properties(const ClientOptions& options) {
  FieldTable capabilities;
  for (const char* can : {"publisher_confirms", "basic.nack", "consumer_cancel_notify",
                          "connection.blocked", "authentication_failure_close"})
    capabilities.set(can, FieldValue(true));
  FieldTable out;
  out.set("product", FieldValue(std::string("Warren")));
  out.set("information", FieldValue(options.information));
  out.set("connection_name", FieldValue(options.name));
  out.set("capabilities", FieldValue(std::move(capabilities)));
  return out;
}

}  // namespace

ClientOptions client_options(const Uri& uri, std::string name) {
  ClientOptions out;
  if (uri.user) out.user = *uri.user;
  if (uri.password) out.password = *uri.password;
  if (uri.option("auth_mechanism") == "external") out.mechanism = "EXTERNAL";
  out.vhost = uri.vhost;
  out.name = std::move(name);
  out.heartbeat_s =
      uri.is_here()
          ? 0
          : static_cast<std::uint16_t>(uri.number("heartbeat", out.heartbeat_s, kHeartbeatMax));
  return out;
}

Client::Client(ClientHandler& handler, ClientOptions options, Millis now)
    : handler_(handler),
      options_(std::move(options)),
      frame_max_(kFrameFloor),
      now_(now),
      received_(now),
      beat_(now),
      asked_(now) {
  output_.append(amqp::kProtocolHeader);
}

void Client::on_bytes(std::string_view bytes, Millis now) {
  now_ = received_ = now;
  const bool had_some = !kept_.empty();
  if (had_some) kept_.append(bytes);
  std::string_view left = had_some ? std::string_view(kept_) : bytes;
  while (!left.empty() && state_ != State::over) {
    const std::size_t taken = take_frame(left);
    if (taken == 0) break;
    left.remove_prefix(taken);
  }
  if (state_ == State::over) left = {};
  if (had_some)
    kept_.erase(0, kept_.size() - left.size());
  else
    kept_.assign(left);
}

std::size_t Client::take_frame(std::string_view bytes) {
  const auto type = static_cast<std::uint8_t>(bytes[0]);
  if (type == 'A') return fail("the peer does not speak AMQP 0-9-1"), 0;
  if (bytes.size() < amqp::kFrameHeaderBytes) return 0;
  const auto channel = load_be<std::uint16_t>(bytes.data() + 1);
  const std::size_t size = load_be<std::uint32_t>(bytes.data() + 3);
  const std::size_t allowed = type == amqp::kFrameHeader ? amqp::kForwardedHeaderMax : kFrameFloor;
  if (size > std::max<std::size_t>(frame_max_, allowed))
    return fail(fmt::format("a frame of {} bytes came, more than was agreed on", size)), 0;
  if (bytes.size() < size + amqp::kFrameOverhead) return 0;
  const std::string_view payload = bytes.substr(amqp::kFrameHeaderBytes, size);
  if (static_cast<std::uint8_t>(bytes[size + amqp::kFrameHeaderBytes]) != amqp::kFrameEnd)
    return fail("a frame without its end came"), 0;
  if (channel > kChannel && handler_.on_frame(channel, type, payload))
    return size + amqp::kFrameOverhead;
  if (type == amqp::kFrameMethod && size >= 4) {
    const auto id = load_be<amqp::MethodId>(payload.data());
    if (channel == 0)
      connection_method(id, payload.substr(4));
    else
      channel_method(id, payload.substr(4));
  } else if (type == amqp::kFrameHeader || type == amqp::kFrameBody) {
    content_frame(type, payload);
  } else if (type != amqp::kFrameHeartbeat) {
    fail(fmt::format("a frame of unknown type {} came", type));
  }
  return size + amqp::kFrameOverhead;
}

// ---- the connection -----------------------------------------------------------------------------

void Client::connection_method(amqp::MethodId id, std::string_view arguments) {
  switch (id) {
    case amqp::ConnectionStart::kId: return on_start(arguments);
    case amqp::ConnectionTune::kId: return on_tune(arguments);
    case amqp::ConnectionOpenOk::kId:
      if (state_ != State::open) return fail_unexpected("connection.open-ok");
      state_ = State::channel;
      return output_.method(kChannel, amqp::ChannelOpen{});
    case amqp::ConnectionClose::kId: {
      amqp::ConnectionClose close;
      decode(arguments, close);
      output_.method(0, amqp::ConnectionCloseOk{});
      return fail(std::string(close.reply_text));
    }
    case amqp::ConnectionCloseOk::kId:
      if (state_ != State::closing) return fail_unexpected("connection.close-ok");
      state_ = State::over;
      return handler_.on_end({});
    case amqp::ConnectionBlocked::kId: return handler_.on_blocked(true);
    case amqp::ConnectionUnblocked::kId: return handler_.on_blocked(false);
    default: return fail(fmt::format("method {}.{} is not expected", id >> 16, id & 0xFFFF));
  }
}

void Client::on_start(std::string_view arguments) {
  amqp::ConnectionStart start;
  if (state_ != State::start || !decode(arguments, start))
    return fail_unexpected("connection.start");
  if (const auto server = FieldTable::decode(start.server_properties.pairs))
    if (const FieldValue* name = server->find("cluster_name"))
      cluster_name_ = name->as_string().value_or("");
  const std::string offered = fmt::format(" {} ", start.mechanisms.text);
  if (offered.find(" " + options_.mechanism + " ") == std::string::npos)
    return fail(fmt::format("the broker takes no login by {}, only by {}", options_.mechanism,
                            start.mechanisms.text));
  const std::string properties = client_properties(options_).encode();
  std::string response;
  if (options_.mechanism == "PLAIN") {
    response.push_back('\0');
    response += options_.user;
    response.push_back('\0');
    response += options_.password;
  }
  amqp::ConnectionStartOk ok;
  ok.client_properties.pairs = properties;
  ok.mechanism = options_.mechanism;
  ok.response.text = response;
  ok.locale = "en_US";
  output_.method(0, ok);
  state_ = State::tune;
}

void Client::on_tune(std::string_view arguments) {
  amqp::ConnectionTune tune;
  if (state_ != State::tune || !decode(arguments, tune)) return fail_unexpected("connection.tune");
  frame_max_ = options_.frame_max;
  if (tune.frame_max != 0) frame_max_ = std::min(frame_max_, tune.frame_max);
  heartbeat_s_ = options_.heartbeat_s;
  if (tune.heartbeat != 0) heartbeat_s_ = std::min(heartbeat_s_, tune.heartbeat);
  channel_max_ = tune.channel_max == 0 ? UINT16_MAX : tune.channel_max;
  amqp::ConnectionTuneOk ok;
  ok.channel_max = tune.channel_max;
  ok.frame_max = frame_max_;
  ok.heartbeat = heartbeat_s_;
  output_.method(0, ok);
  amqp::ConnectionOpen open;
  open.virtual_host = options_.vhost;
  output_.method(0, open);
  state_ = State::open;
}

void Client::close() {
  if (state_ == State::closing || state_ == State::over) return;
  amqp::ConnectionClose close;
  close.reply_code = static_cast<std::uint16_t>(amqp::ReplyCode::success);
  close.reply_text = "Goodbye";
  output_.method(0, close);
  state_ = State::closing;
  asked_ = now_;
}

void Client::on_tick(Millis now, bool reading) {
  now_ = now;
  if (state_ == State::over) return;
  if (!reading) received_ = now;  // unread input is not the server's silence
  if (!reading && asked_ != 0) asked_ = now;
  if (asked_ != 0 && now - asked_ > options_.answer_ms)
    return fail(fmt::format("the broker gave no answer within {} s", options_.answer_ms / 1000));
  if (heartbeat_s_ == 0) return;
  const Millis interval = heartbeat_s_ * Millis{1000};
  if (now - received_ > 2 * interval) return fail("the broker missed its heartbeats");
  if (now - beat_ < interval / 2) return;
  beat_ = now;
  constexpr std::string_view kBeat("\x08\0\0\0\0\0\0\xCE", 8);
  if (output_.empty()) output_.append(kBeat);
}

void Client::fail(const std::string& why) {
  if (state_ == State::over) return;
  const bool closing = state_ == State::closing;
  state_ = State::over;
  handler_.on_end(closing ? std::string() : why.empty() ? "the broker closed the connection" : why);
}

void Client::fail_unexpected(std::string_view what) {
  fail(fmt::format("{} came out of turn or is malformed", what));
}

// ---- the channel --------------------------------------------------------------------------------

void Client::begin_call(amqp::MethodId answer, Answer done, Refusal refused) {
  WARREN_ASSERT(state_ == State::running && answer_ == 0);
  answer_ = answer;
  done_ = std::move(done);
  refused_ = std::move(refused);
  asked_ = now_;
}

void Client::channel_method(amqp::MethodId id, std::string_view arguments) {
  if (state_ == State::closing) return;
  if (id == amqp::ChannelOpenOk::kId && state_ == State::channel) {
    state_ = State::running;
    asked_ = 0;
    if (auto again = std::exchange(reopened_, nullptr)) return again();
    return handler_.on_open();
  }
  if (id == amqp::ChannelClose::kId) return on_channel_close(arguments);
  if (state_ != State::running) return fail_unexpected("a method of the channel");
  if (id == answer_ && answer_ != 0) {
    answer_ = 0;
    asked_ = 0;
    const Answer done = std::exchange(done_, nullptr);
    refused_ = nullptr;
    if (!done(arguments)) fail_unexpected("an answer");
    return;
  }
  const Result<bool> has_content = content_.begin(id, arguments);
  if (!has_content) return fail(has_content.error().text);
  if (*has_content) return;
  if (id == amqp::BasicGetEmpty::kId) return handler_.on_empty();
  if (id == amqp::BasicAck::kId) {
    amqp::BasicAck ack;
    if (!decode(arguments, ack)) return fail_unexpected("basic.ack");
    return handler_.on_confirm(ack.delivery_tag, ack.multiple, true);
  }
  if (id == amqp::BasicNack::kId) {
    amqp::BasicNack nack;
    if (!decode(arguments, nack)) return fail_unexpected("basic.nack");
    return handler_.on_confirm(nack.delivery_tag, nack.multiple, false);
  }
  if (id == amqp::BasicCancel::kId)
    return fail("the consumer was cancelled: its queue was deleted or has moved");
  if (id == amqp::ChannelFlow::kId) {
    amqp::ChannelFlow flow;
    decode(arguments, flow);
    return output_.method(kChannel, amqp::ChannelFlowOk{flow.active});
  }
  fail(fmt::format("method {}.{} is not expected", id >> 16, id & 0xFFFF));
}

void Client::on_channel_close(std::string_view arguments) {
  amqp::ChannelClose close;
  if (!decode(arguments, close)) return fail_unexpected("channel.close");
  output_.method(kChannel, amqp::ChannelCloseOk{});
  if (answer_ == 0 || !refused_) return fail(std::string(close.reply_text));
  reopened_ = [refused = std::exchange(refused_, nullptr), code = close.reply_code,
               text = std::string(close.reply_text)] { refused(code, text); };
  done_ = nullptr;
  answer_ = 0;
  content_ = {};
  state_ = State::channel;
  asked_ = now_;
  output_.method(kChannel, amqp::ChannelOpen{});
}

void Client::reopen_channel(std::function<void()> done) {
  too_large_.clear();
  amqp::ChannelClose close;
  close.reply_code = 200;
  call<amqp::ChannelCloseOk>(close, [this, done = std::move(done)](const amqp::ChannelCloseOk&) {
    reopened_ = done;
    state_ = State::channel;
    asked_ = now_;
    output_.method(kChannel, amqp::ChannelOpen{});
  });
}

void Client::publish(const amqp::BasicPublish& to, std::string_view properties,
                     std::string_view body, const BlockRef& keep) {
  if (const auto sent = publish_on(kChannel, to, properties, body, keep); !sent)
    too_large_ = sent.error().text;
}

Result<void> Client::publish_on(std::uint16_t channel, const amqp::BasicPublish& to,
                                std::string_view properties, std::string_view body,
                                const BlockRef& keep) {
  if (state_ != State::running) return {};
  if (!amqp::fits_frame(properties, frame_max_))
    return make_error(Errc::exhausted,
                      fmt::format("a message has {} bytes of properties, which do not fit into its "
                                  "frame_max of {} bytes",
                                  properties.size(), frame_max_));
  output_.method(channel, to);
  output_.content(channel, properties, body, std::min<std::uint32_t>(frame_max_, kFrameFloor),
                  keep);
  return {};
}

void Client::content_frame(std::uint8_t type, std::string_view payload) {
  if (state_ == State::closing) return;
  const Result<bool> is_complete = content_.add(type, payload);
  if (!is_complete) return fail(is_complete.error().text);
  if (!*is_complete) return;
  if (content_.is_return()) return handler_.on_return(content_.take().exchange);
  handler_.on_delivery(content_.take());
}

}  // namespace warren::shovel
