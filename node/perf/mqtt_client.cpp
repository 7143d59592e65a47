#include "node/perf/mqtt_client.h"

#include <array>
#include <cerrno>
#include <optional>

#include "base/varint.h"

namespace warren::perf {
namespace {

void add_u16(std::string& out, std::size_t number) {
  out += static_cast<char>(number >> 8);
  out += static_cast<char>(number);
}

void add_text(std::string& out, std::string_view text) {
  add_u16(out, text.size());
  out += text;
}

/// Takes the first packet from `bytes` if it is complete, and returns its body.
std::optional<std::string_view> take_packet(std::string_view& bytes) {
  constexpr std::size_t kLengthBytesMax = 4;
  std::size_t size = 0;
  for (std::size_t at = 1; at < bytes.size() && at <= kLengthBytesMax; ++at) {
    const auto byte = static_cast<std::uint8_t>(bytes[at]);
    size |= std::size_t{byte & 0x7FU} << (7 * (at - 1));
    if (byte >= 0x80) continue;
    if (bytes.size() - at - 1 < size) break;
    const std::string_view body = bytes.substr(at + 1, size);
    bytes.remove_prefix(at + 1 + size);
    return body;
  }
  return std::nullopt;
}

}  // namespace

Result<MqttClient> MqttClient::connect(const Options& options, const std::string& id,
                                       bool clean_session) {
  constexpr char kVersion311 = 4;
  constexpr unsigned kUserAndPassword = 0xC0, kCleanSession = 0x02;
  auto socket = Client::open(options);
  if (!socket) return socket.error();
  MqttClient client(std::move(*socket));
  std::string body;
  add_text(body, "MQTT");
  body += kVersion311;
  body += static_cast<char>(kUserAndPassword | (clean_session ? kCleanSession : 0));
  add_u16(body, 0);  // no keep-alive
  add_text(body, id);
  add_text(body, options.vhost == "/" ? options.user : options.vhost + ":" + options.user);
  add_text(body, options.password);
  const auto answer = client.call(kConnect, body, kConnack);
  if (!answer) return answer.error();
  if (answer->size() == 2 && answer->back() == 0) return client;
  return make_error(Errc::unavailable,
                    "the broker refused CONNECT with code " +
                        std::to_string(answer->empty() ? -1 : int{answer->back()}));
}

Result<void> MqttClient::subscribe(const std::string& filter, int qos) {
  std::string body;
  add_u16(body, 1);
  add_text(body, filter);
  body += static_cast<char>(qos);
  const auto answer = call(kSubscribe, body, kSuback);
  if (!answer) return answer.error();
  if (answer->size() == 3 && answer->back() == qos) return {};
  return make_error(Errc::unavailable,
                    "the broker did not grant QoS " + std::to_string(qos) + " for " + filter);
}

Result<std::string> MqttClient::call(Type request, const std::string& body, Type answer) {
  add_head(request, body.size());
  out_ += body;
  std::array<char, 16 << 10> buffer;
  std::optional<std::string> got;
  bool open = flush();
  while (open && !got)
    open = receive(buffer, [&](std::uint8_t first_byte, std::string_view packet) {
      if (first_byte == answer) got = packet;
    });
  if (!got) return make_error(Errc::unavailable, "the broker closed the connection");
  return std::move(*got);
}

void MqttClient::add_head(std::uint8_t first_byte, std::size_t size) {
  out_ += static_cast<char>(first_byte);
  put_varint(out_, size);
}

char* MqttClient::add_publish(std::string_view topic, int qos, std::uint16_t id,
                              std::string_view payload) {
  add_head(static_cast<std::uint8_t>(kPublish | qos << 1),
           2 + topic.size() + (qos > 0 ? 2 : 0) + payload.size());
  add_text(out_, topic);
  if (qos > 0) add_u16(out_, id);
  out_ += payload;
  return out_.data() + out_.size() - payload.size();
}

void MqttClient::add_acknowledgement(Type type, std::uint16_t id) {
  add_head(type, 2);
  add_u16(out_, id);
}

bool MqttClient::flush() {
  if (!socket_.write_some(out_, out_at_)) return false;
  if (out_at_ == out_.size()) {
    out_.clear();
    out_at_ = 0;
  }
  return true;
}

bool MqttClient::receive(std::span<char> buffer, const OnPacket& on_packet) {
  const ssize_t n = socket_.receive(buffer.data(), buffer.size());
  if (n <= 0) return n < 0 && (errno == EAGAIN || errno == EINTR);
  std::string_view bytes(buffer.data(), static_cast<std::size_t>(n));
  const bool continues = !in_.empty();
  if (continues) bytes = in_.append(bytes);
  while (!bytes.empty()) {
    const auto first_byte = static_cast<std::uint8_t>(bytes[0]);
    const auto body = take_packet(bytes);
    if (!body) break;
    on_packet(first_byte, *body);
  }
  if (continues)
    in_.erase(0, in_.size() - bytes.size());
  else
    in_ = bytes;
  return true;
}

}  // namespace warren::perf
