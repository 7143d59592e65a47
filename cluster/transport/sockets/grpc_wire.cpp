#include "cluster/transport/sockets/grpc_wire.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "base/bytes.h"
#include "base/uri.h"
#include "cluster/transport/auth/crypto.h"

namespace warren::transport {
namespace {

constexpr std::size_t kMessageHead = 5;
constexpr std::int32_t kWindow = 4 << 20;
constexpr std::size_t kMessageMax = std::size_t{64} << 20;
constexpr std::chrono::seconds kSilence{
    10};  // then the server is pinged and gets the same time again

Error malformed() { return make_error(Errc::corruption, "the other side does not speak gRPC"); }

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

/// gRPC forbids dropping a status message because of its encoding, so a malformed escape is kept
/// as it is, and the others are still decoded.
std::string without_percent(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const auto byte = text.front() == '%' ? percent_decode(text.substr(0, 3)) : std::nullopt;
    out += byte ? byte->front() : text.front();
    text.remove_prefix(byte ? 3 : 1);
  }
  return out;
}

}  // namespace

Errc errc_of_status(int code) {
  static constexpr std::array<Errc, 17> kCodes{Errc::internal,
                                               Errc::cancelled,
                                               Errc::internal,
                                               Errc::invalid_argument,
                                               Errc::timeout,
                                               Errc::not_found,
                                               Errc::already_exists,
                                               Errc::permission_denied,
                                               Errc::exhausted,
                                               Errc::conflict,
                                               Errc::io,
                                               Errc::internal,
                                               Errc::unsupported,
                                               Errc::internal,
                                               Errc::unavailable,
                                               Errc::corruption,
                                               Errc::unauthenticated};
  return code >= 0 && static_cast<std::size_t>(code) < kCodes.size()
             ? kCodes[static_cast<std::size_t>(code)]
             : Errc::internal;
}

/// Each callback receives the GrpcWire that created the nghttp2 session.
struct GrpcWire::Callbacks {
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* object) {
    GrpcWire& wire = *static_cast<GrpcWire*>(object);
    if (frame->hd.stream_id != wire.stream_) return 0;
    const std::string_view text = text_of(value, value_size);
    if (text_of(name, name_size) == "grpc-message") wire.text_ = without_percent(text);
    if (text_of(name, name_size) != "grpc-status" || text.empty() || text.size() > 2) return 0;
    wire.status_ = 0;
    for (const char c : text) wire.status_ = wire.status_ * 10 + (c - '0');
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* object) {
    GrpcWire& wire = *static_cast<GrpcWire*>(object);
    if (stream == wire.stream_) wire.data_ += text_of(data, size);
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t reason, void* object) {
    GrpcWire& wire = *static_cast<GrpcWire*>(object);
    if (stream == wire.stream_) wire.on_end(reason);
    return 0;
  }
  static ssize_t read_question(nghttp2_session*, std::int32_t, std::uint8_t* into, std::size_t most,
                               std::uint32_t* flags, nghttp2_data_source*, void* object) {
    GrpcWire& wire = *static_cast<GrpcWire*>(object);
    const std::size_t size = std::min(most, wire.question_.size() - wire.asked_);
    wire.question_.copy(reinterpret_cast<char*>(into), size, wire.asked_);
    wire.asked_ += size;
    if (wire.asked_ == wire.question_.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }
};

void GrpcWire::End::operator()(nghttp2_session* session) const { nghttp2_session_del(session); }

GrpcWire::GrpcWire(std::unique_ptr<SocketStream> socket, std::string authority)
    : socket_(std::move(socket)),
      authority_(std::move(authority)),
      heard_(SocketStream::Clock::now()) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session* session = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_session_client_new(&session, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  http_.reset(session);
  const std::array<nghttp2_settings_entry, 2> settings{
      {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindow}}};
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kWindow);
}

Result<> GrpcWire::flush(Time deadline) {
  std::string out;
  const std::uint8_t* bytes = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(http_.get(), &bytes)) > 0;)
    out += text_of(bytes, static_cast<std::size_t>(size));
  if (out.empty()) return {};
  Result<> sent = socket_->write(out, deadline);
  over_ |= !sent;
  return sent;
}

Result<> GrpcWire::begin(std::string_view path, const Metadata& metadata, std::string_view message,
                         Time deadline) {
  if (!ended_) nghttp2_submit_rst_stream(http_.get(), NGHTTP2_FLAG_NONE, stream_, NGHTTP2_CANCEL);
  Metadata headers{{":method", "POST"},          {":scheme", "http"},
                   {":path", std::string(path)}, {":authority", authority_},
                   {"te", "trailers"},           {"content-type", "application/grpc"}};
  for (const auto& [name, value] : metadata)
    headers.emplace_back(name, name.ends_with("-bin") ? to_base64(value) : value);
  std::vector<nghttp2_nv> pairs;
  for (auto& [name, value] : headers)
    pairs.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                     reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(),
                     NGHTTP2_NV_FLAG_NONE});
  question_.assign(1, '\0');
  ByteWriter(question_).str32(message);
  asked_ = 0;
  data_.clear();
  text_.clear();
  failure_.text.clear();
  status_ = -1;
  nghttp2_data_provider body{};
  body.read_callback = Callbacks::read_question;
  stream_ =
      nghttp2_submit_request(http_.get(), nullptr, pairs.data(), pairs.size(), &body, nullptr);
  if (stream_ < 0) {
    over_ = true;
    return make_error(Errc::unavailable, "the node closes the connection");
  }
  ended_ = false;
  for (;;) {
    if (auto sent = flush(deadline); !sent) return sent;
    if (asked_ == question_.size() || ended_) return {};
    if (auto taken = take(deadline); !taken) return taken;  // wait for the send window
  }
}

Result<std::string> GrpcWire::ask(std::string_view path, std::string_view message, Time deadline) {
  if (auto begun = begin(path, {}, message, deadline); !begun) return begun.error();
  auto answer = next(deadline);
  if (!answer) return answer.error();
  if (!*answer) return malformed();
  auto end = next(deadline);
  if (!end) return end.error();
  return std::move(**answer);
}

Result<std::optional<std::string>> GrpcWire::next(Time deadline) {
  for (;;) {
    if (data_.size() >= kMessageHead) {
      ByteReader in(data_);
      if (in.u8() != 0) return malformed();  // compressed, which we did not offer
      const std::size_t size = in.u32();
      if (size > kMessageMax) return make_error(Errc::exhausted, "the node's answer is too large");
      if (data_.size() >= kMessageHead + size) {
        std::optional<std::string> message(data_.substr(kMessageHead, size));
        data_.erase(0, kMessageHead + size);
        return message;
      }
    }
    if (ended_) {
      if (!failure_.text.empty()) return failure_;
      return std::optional<std::string>();
    }
    if (auto taken = take(deadline); !taken) {
      if (taken.error().code == Errc::timeout) give_up();
      return taken.error();
    }
  }
}

/// Cancels the call at once. Otherwise the node would keep working on it until its pings time out.
void GrpcWire::give_up() {
  nghttp2_submit_rst_stream(http_.get(), NGHTTP2_FLAG_NONE, stream_, NGHTTP2_CANCEL);
  (void)flush(SocketStream::Clock::now());  // best effort, without blocking
}

/// Reads more bytes, and pings the server if it is silent.
Result<> GrpcWire::hear(Time deadline) {
  for (;;) {
    Result<> got =
        socket_->read(in_, std::min(deadline, heard_ + (pinged_ ? 2 * kSilence : kSilence)));
    const Time now = SocketStream::Clock::now();
    if (got) {
      heard_ = now;
      pinged_ = false;
      return {};
    }
    if (got.error().code == Errc::timeout && now >= deadline) return got;
    if (got.error().code != Errc::timeout || pinged_) {
      over_ = true;
      return got.error().code != Errc::timeout
                 ? got.error()
                 : make_error(Errc::unavailable, "the node has stopped answering");
    }
    pinged_ = true;
    nghttp2_submit_ping(http_.get(), NGHTTP2_FLAG_NONE, nullptr);
    if (auto sent = flush(deadline); !sent) return sent;
  }
}

/// Processes the received bytes and sends the replies that HTTP/2 requires at once.
Result<> GrpcWire::take(Time deadline) {
  if (auto heard = hear(deadline); !heard) return heard;
  const std::string bytes = std::exchange(in_, {});
  const ssize_t taken = nghttp2_session_mem_recv(
      http_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  const Result<> sent = flush(deadline);  // includes the reason for a shutdown
  const bool usable = taken >= 0 && nghttp2_session_want_read(http_.get()) != 0;
  over_ |= !usable;
  return usable || ended_ ? sent : malformed();
}

void GrpcWire::on_end(std::uint32_t reason) {
  ended_ = true;
  if (status_ == 0) return;
  if (status_ > 0)
    failure_ =
        make_error(errc_of_status(status_), text_.empty() ? "the node refused the call" : text_);
  else
    failure_ =
        make_error(Errc::unavailable, reason == NGHTTP2_NO_ERROR ? "the answer has no end"
                                                                 : "the node broke off its answer");
}

}  // namespace warren::transport
