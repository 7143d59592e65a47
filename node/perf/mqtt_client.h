#pragma once
// An MQTT 3.1.1 client connection: blocking set-up, then non-blocking streams of packets.

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "node/perf/client.h"

namespace warren::perf {

/// Owner: the load's thread.
class MqttClient {
 public:
  /// The first byte of a packet, without the flags that vary.
  enum Type : std::uint8_t {
    kConnect = 0x10,
    kConnack = 0x20,
    kPublish = 0x30,
    kPuback = 0x40,
    kPubrec = 0x50,
    kPubrel = 0x62,
    kPubcomp = 0x70,
    kSubscribe = 0x82,
    kSuback = 0x90,
    kDisconnect = 0xE0
  };
  using OnPacket = std::function<void(std::uint8_t first_byte, std::string_view body)>;

  static Result<MqttClient> connect(const Options& options, const std::string& id,
                                    bool clean_session);
  /// Errors: unavailable, also if the broker grants less than `qos`.
  Result<void> subscribe(const std::string& filter, int qos);

  Client& socket() { return socket_; }
  /// Appends a PUBLISH packet, and returns the place of its payload.
  char* add_publish(std::string_view topic, int qos, std::uint16_t id, std::string_view payload);
  void add_acknowledgement(Type type, std::uint16_t id);
  void add_disconnect() { add_head(kDisconnect, 0); }
  /// Writes as much as the socket takes. Returns false if the connection has broken.
  bool flush();
  std::size_t unsent() const { return out_.size() - out_at_; }
  /// Reads once into `buffer`, which many clients share. Returns false if the connection has ended.
  bool receive(std::span<char> buffer, const OnPacket& on_packet);

 private:
  explicit MqttClient(Client socket) : socket_(std::move(socket)) {}
  void add_head(std::uint8_t first_byte, std::size_t size);
  Result<std::string> call(Type request, const std::string& body, Type answer);

  Client socket_;
  std::string in_;  // an incomplete packet
  std::string out_;
  std::size_t out_at_{0};
};

}  // namespace warren::perf
