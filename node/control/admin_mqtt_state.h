#pragma once
// The control methods for MQTT's retained messages and sessions. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

void add_mqtt_state_methods(AdminTable& table);

}  // namespace warren::server
