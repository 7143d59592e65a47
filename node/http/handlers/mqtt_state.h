#pragma once
// The routes for MQTT sessions and retained messages.

#include <string>

#include "base/result.h"
#include "node/http/server/routes.h"

namespace warren::http {

// These two check the user's rights in the virtual host of the request's path.
// Errors: permission_denied, or pending.

/// The user needs the permissions of a subscription with the same filter.
Result<void> may_list_retained(Call& call, const std::string& filter);
/// The user must be allowed to publish to the topic, and with a wildcard to every topic.
Result<void> may_clear_retained(Call& call, const std::string& filter);

void list_mqtt_sessions(const CallRef& call);
void delete_mqtt_session(const CallRef& call);
void list_retained_messages(const CallRef& call);
void clear_retained_messages(const CallRef& call);

}  // namespace warren::http
