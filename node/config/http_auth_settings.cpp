#include "node/config/http_auth_settings.h"

#include <utility>

#include "node/config/config.h"

namespace warren::config {

Result<HttpAuthSettings> make_http_auth_settings(const Config& config) {
  HttpAuthSettings out;
  out.post = config.get_string("auth_http.http_method") == "post";
  out.request_timeout_ms = config.get_int("auth_http.request_timeout");
  out.connection_timeout_ms = config.get_int("auth_http.connection_timeout");
  for (const auto& [key, url] : {std::pair{"auth_http.user_path", &out.user_url},
                                 std::pair{"auth_http.vhost_path", &out.vhost_url},
                                 std::pair{"auth_http.resource_path", &out.resource_url},
                                 std::pair{"auth_http.topic_path", &out.topic_url}}) {
    *url = config.get_string(key);
    if (!url->starts_with("http://") && !url->starts_with("https://"))
      return make_error(Errc::invalid_argument,
                        std::string(key) + ": the address must begin with http:// or https://");
  }
  auto tls = client_tls_of(config, "auth_http.ssl_options.");
  if (!tls) return tls.error();
  out.tls = std::move(*tls);
  return out;
}

}  // namespace warren::config
