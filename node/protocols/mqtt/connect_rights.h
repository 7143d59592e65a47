#pragma once
// Checks whether a client may open the session that its CONNECT asks for.

#include <functional>

#include "node/protocols/mqtt/context.h"

namespace warren::broker {

/// Checks the permissions for the session's queues, for its will, for storing it, and for the
/// subscriptions that it would resume. `done` is called synchronously or later, and not after the
/// connection has closed. Errors: permission_denied; not_found: the will has no exchange.
void require_connect_rights(MqttContext& context, mqtt_state::Connect wanted,
                            std::function<void(Result<mqtt_state::Connect>)> done);

}  // namespace warren::broker
