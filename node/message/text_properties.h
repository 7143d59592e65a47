#pragma once
// The string properties of a message, with their names in JSON.

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "node/message/properties.h"

namespace warren::amqp {

inline constexpr std::array<std::pair<const char*, std::optional<std::string> BasicProperties::*>,
                            10>
    kTextProperties{{{"content_type", &BasicProperties::content_type},
                     {"content_encoding", &BasicProperties::content_encoding},
                     {"correlation_id", &BasicProperties::correlation_id},
                     {"reply_to", &BasicProperties::reply_to},
                     {"expiration", &BasicProperties::expiration},
                     {"message_id", &BasicProperties::message_id},
                     {"type", &BasicProperties::type},
                     {"user_id", &BasicProperties::user_id},
                     {"app_id", &BasicProperties::app_id},
                     {"cluster_id", &BasicProperties::cluster_id}}};

}  // namespace warren::amqp
