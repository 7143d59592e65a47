// The options of the HTTP authentication backend.

#include "node/config/options/default_text.h"
#include "node/config/options/options.h"

namespace warren::config {

const std::vector<OptionSpec>& http_auth_options() {
  using enum OptionType;
  constexpr std::int64_t kHourMs = 3'600'000;
  static const std::vector<OptionSpec> table{
      {.key = "auth_http.http_method",
       .type = choice,
       .default_text = word_default(defaults::kAuthHttpMethod),
       .choices = "get|post",
       .doc = "With `post`, the parameters are sent as a form, so that passwords stay out of the "
              "service's access log."},
      {.key = "auth_http.user_path",
       .default_text = "http://localhost:8000/auth/user",
       .secret = true,
       .doc = "Address that decides a login and gives the user's tags."},
      {.key = "auth_http.vhost_path",
       .default_text = "http://localhost:8000/auth/vhost",
       .secret = true,
       .doc = "Address that decides the access to a virtual host."},
      {.key = "auth_http.resource_path",
       .default_text = "http://localhost:8000/auth/resource",
       .secret = true,
       .doc = "Address that decides the access to a queue or an exchange."},
      {.key = "auth_http.topic_path",
       .default_text = "http://localhost:8000/auth/topic",
       .secret = true,
       .doc = "Address that decides the use of a routing key in a topic exchange."},
      {.key = "auth_http.request_timeout",
       .type = duration,
       .default_text = number_default<defaults::kAuthHttpRequestTimeoutMs>(),
       .min = 1,
       .max = kHourMs,
       .unit = "ms",
       .doc = "A request that has no complete answer after this time counts as a failure of the "
              "backend."},
      {.key = "auth_http.connection_timeout",
       .type = duration,
       .default_text = number_default<defaults::kAuthHttpConnectionTimeoutMs>(),
       .min = 1,
       .max = kHourMs,
       .unit = "ms",
       .doc = "The part of `auth_http.request_timeout` that connecting may take."},
      {.key = "auth_http.ssl_options.password",
       .secret = true,
       .doc = "Password of the key in `auth_http.ssl_options.keyfile`."},
      {.key = "auth_http.ssl_options.$name",
       .doc = "An option of [TLS to other services](../operate/outgoing-tls.md).",
       .example = "auth_http.ssl_options.cacertfile = /etc/rabbitmq/ca.pem"},
      {.key = "auth_http.ssl_options.$name.$name",
       .doc = "The same for the lists `versions` and `ciphers`.",
       .example = "auth_http.ssl_options.versions.1 = tlsv1.3"},
      {.key = "auth_http.authorization_failure_disclosure",
       .type = boolean,
       .default_text = "false",
       .state = OptionState::accepted,
       .doc = "A client is never told the service's reason for a refusal."},
  };
  return table;
}

}  // namespace warren::config
