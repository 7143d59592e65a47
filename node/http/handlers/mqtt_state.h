#pragma once
// The routes for MQTT sessions and retained messages.

#include "node/http/server/routes.h"

namespace warren::http {

void list_mqtt_sessions(const CallRef& call);
void delete_mqtt_session(const CallRef& call);
void list_retained_messages(const CallRef& call);
void clear_retained_messages(const CallRef& call);

}  // namespace warren::http
