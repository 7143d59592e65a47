#pragma once
// The control methods for MQTT's retained messages and sessions. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

void add_mqtt_state_methods(AdminTable& table);

/// The names of the queues that a session has or may have. The result is never empty.
std::vector<std::string> mqtt_session_queues(const broker::Broker& broker, const std::string& vhost,
                                             const std::string& client_id);

}  // namespace warren::server
