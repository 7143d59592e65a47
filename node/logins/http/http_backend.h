#pragma once
// The login backend that asks a web service. Source: RabbitMQ's documentation of
// rabbitmq_auth_backend_http.

#include <memory>

#include "node/access/remote_backend.h"
#include "node/config/http_auth_settings.h"
#include "node/outbound/http.h"

namespace warren::logins {

/// Logins and permission checks have separate clients, so that slow logins do not delay the checks
/// of connected clients.
std::shared_ptr<access::RemoteBackend> make_http_backend(
    config::HttpAuthSettings settings, std::unique_ptr<outbound::HttpClient> for_logins,
    std::unique_ptr<outbound::HttpClient> for_checks);

}  // namespace warren::logins
