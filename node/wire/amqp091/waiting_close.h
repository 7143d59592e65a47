#pragma once
// Recognises a client that gives a request up by closing its channel or its connection. Such a
// close waits behind the request. A short-lived view of a Connection.

#include "node/wire/amqp091/connection.h"

namespace warren::amqp {

class WaitingClose {
 public:
  explicit WaitingClose(const Connection& connection) : connection_(connection) {}

  /// Whether a close is the next frame for this busy channel.
  bool is_next_for(std::uint16_t channel) const {
    const auto* slot = connection_.slot(channel);
    if (slot == nullptr || slot->inbox.empty()) return connection_.close_waits_;
    ByteReader in(std::string_view(slot->inbox).substr(slot->inbox_done));
    return in.u8() == kFrameMethod && ByteReader(in.str32()).u32() == ChannelClose::kId;
  }
  /// The size of the frames of busy channels, which the end of the connection waits for.
  std::size_t bytes_ahead() const { return connection_.inbox_bytes_; }

 private:
  const Connection& connection_;
};

}  // namespace warren::amqp
