#pragma once
// The addresses of sources and targets, in both of RabbitMQ's formats. Pure.

#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::amqp10 {

inline constexpr std::string_view kManagementAddress = "/management";

/// A queue is the default exchange with the queue's name as the key.
struct Address {
  std::string exchange, key;
  bool is_queue{false};
  bool version_1{false};
  bool declares{false};        ///< a missing queue is declared
  bool key_is_subject{false};  ///< each message's subject is its routing key
};

/// An address that begins with /queues/ or /exchanges/ has version 2. Errors: invalid_argument.
Result<Address> parse_address(std::string_view text);

/// Returns the address of a queue in version 2.
std::string queue_address(std::string_view queue);

}  // namespace warren::amqp10
