#pragma once
// The input behind a packet that waits for an outage. It is read so that PINGREQ can be answered.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "node/clients/client_session.h"
#include "node/wire/mqtt/packets.h"

namespace warren::broker {

/// Owner: the session, from the beginning of a wait until the input has been handled.
class MqttWaitingInput {
 public:
  MqttWaitingInput(ClientSession& session, mqtt::Version version)
      : session_(session), version_(version) {}

  /// Answers each PINGREQ, keeps all else, and returns the number of bytes taken. `missing` is the
  /// number of bytes that the session lacks of a packet that it has begun to gather.
  std::size_t keep(std::string_view bytes, std::size_t missing);
  /// Whether the connection must not be read until bytes have been removed.
  bool is_full() const;
  /// The DISCONNECT with which the kept input ends, if it is complete and valid.
  std::optional<mqtt::Disconnect> disconnect() const;
  std::string_view bytes() const { return std::string_view(bytes_).substr(removed_); }
  void remove_prefix(std::size_t count);

 private:
  ClientSession& session_;
  const mqtt::Version version_;
  std::string bytes_;
  std::size_t removed_{0};
  std::size_t missing_{0};                      // of the newest packet
  std::optional<std::size_t> disconnect_size_;  // of its body
  bool ends_connection_{false};                 // the newest packet is DISCONNECT, or is malformed
  MemoryCharge charge_;
};

}  // namespace warren::broker
