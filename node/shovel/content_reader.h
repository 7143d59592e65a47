#pragma once
// Assembles the messages that a server sends on one AMQP 0-9-1 channel. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/wire/amqp091/output.h"

namespace warren::shovel {

/// A message from the server. The views are valid only during the callback; `keep` owns the body of
/// a large message.
struct Incoming {
  std::uint64_t tag{0};
  std::string_view exchange, routing_key, properties, body;
  BlockRef keep;
  /// The whole message from a source in AMQP 1.0. Only `tag` is set beside it.
  std::optional<std::string_view> sections{};
  bool redelivered{false};
  std::string_view consumer_tag{};  ///< empty after basic.get
};

class ContentReader {
 public:
  /// Returns false if no message follows this method.
  Result<bool> begin(amqp::MethodId id, std::string_view arguments);
  /// Takes a header frame or a body frame, and returns true if the message is complete.
  Result<bool> add(std::uint8_t type, std::string_view payload);
  /// Whether the message is a basic.return, whose reply text takes the place of the exchange.
  bool is_return() const { return method_ == amqp::BasicReturn::kId; }
  /// The views are valid until the next frame. Requires: the message is complete.
  Incoming take();

 private:
  Result<bool> add_header(std::string_view payload);

  amqp::MethodId method_{0};  ///< 0 between two messages
  bool has_header_{false}, redelivered_{false};
  std::uint64_t tag_{0}, size_{0};
  std::string exchange_, routing_key_, consumer_tag_, properties_, text_;
  BlockRef body_;
};

}  // namespace warren::shovel
