// The server's version, its effective settings, and the hash that it would store for a password.

#include <utility>

#include "node/access/passwords.h"
#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace json = boost::json;

void get_version(const CallRef& call) {
  Response response;
  response.content_type = "application/json";
  response.body = json::serialize(call->result("version_info").at("rabbitmq_version"));
  call->respond(std::move(response));
}

/// The form is that of rabbitmq.conf. Secret values are hidden.
void get_effective_settings(const CallRef& call) {
  Response response;
  response.content_type = "text/plain; charset=utf-8";
  for (const auto& entry : call->node.config().entries())
    if (const std::string value = entry.shown(); !value.empty())
      response.body.append(entry.key).append(" = ").append(value).append("\n");
  call->respond(std::move(response));
}

void get_password_hash(const CallRef& call) {
  const auto hash = access::hash_password(
      call->node.settings().access.password_hashing, call->at("password"),
      [&call](std::span<std::uint8_t> into) {
        call->app().random({reinterpret_cast<char*>(into.data()), into.size()});
      });
  if (!hash) return call->fail(hash.error());
  call->ok({{"ok", *hash}});
}

}  // namespace warren::http
