#pragma once
// The auth_http.* settings: the addresses of the HTTP authentication backend.

#include <string>

#include "base/clock.h"
#include "base/defaults.h"
#include "base/result.h"
#include "node/config/client_tls.h"

namespace warren::config {

struct HttpAuthSettings {
  bool post{defaults::kAuthHttpMethod == "post"};
  std::string user_url, vhost_url, resource_url, topic_url;
  Millis request_timeout_ms{defaults::kAuthHttpRequestTimeoutMs},
      connection_timeout_ms{defaults::kAuthHttpConnectionTimeoutMs};
  ClientTls tls;
};

/// Errors: invalid_argument or unsupported, naming the key.
Result<HttpAuthSettings> make_http_auth_settings(const Config& config);

}  // namespace warren::config
