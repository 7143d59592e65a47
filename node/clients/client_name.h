#pragma once
// Recognises the shovels and federation links of any broker by the names that Warren and RabbitMQ
// give their connections. Pure.

#include <string>

#include "node/broker/client.h"

namespace warren::broker {

/// A client of AMQP 1.0 may have only a container id.
inline std::string chosen_name_of(const Client& client) {
  std::string name = client.user_provided_name();
  if (!name.empty()) return name;
  const FieldTable details = client.details();
  const FieldValue* const container = details.find("container_id");
  return std::string(container == nullptr ? "" : container->as_string().value_or(""));
}

inline bool is_shovel_client(const Client& client) {
  return chosen_name_of(client).starts_with("Shovel ");
}

inline bool is_forwarding_client(const Client& client) {
  return client.peer().known || is_shovel_client(client) ||
         chosen_name_of(client).starts_with("Federation link ");
}

}  // namespace warren::broker
