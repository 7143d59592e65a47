// The server's version, its effective settings, the values that it accepts in some fields, and the
// hash that it would store for a password.

#include <utility>

#include "node/access/limit_names.h"
#include "node/access/passwords.h"
#include "node/broker/policies/policy_targets.h"
#include "node/broker/routing/exchange_types.h"
#include "node/config/protection_settings.h"
#include "node/http/handlers/handlers.h"
#include "node/shovel/value_checks.h"

namespace warren::http {

namespace json = boost::json;

void get_version(const CallRef& call) {
  Response response;
  response.content_type = "application/json";
  response.body = json::serialize(call->result("version_info").at("rabbitmq_version"));
  call->respond(std::move(response));
}

void get_choices(const CallRef& call) {
  using metadata::QueueType;
  const auto restrictions = config::make_protection_settings(call->node.config()).restrictions;
  json::array queue_types, exchange_types;
  for (const QueueType type : {QueueType::classic, QueueType::quorum, QueueType::stream})
    if (!restrictions.disabled_queue_types.contains(metadata::queue_type_name(type)))
      queue_types.emplace_back(metadata::queue_type_name(type));
  for (const auto& type : broker::routing::exchange_types())
    if (!restrictions.disabled_exchange_types.contains(std::string(type.name)))
      exchange_types.emplace_back(type.name);
  const auto names = [](const auto& table) { return json::array(table.begin(), table.end()); };
  call->ok({{"policy_targets", names(broker::kPolicyTargets)},
            {"queue_types", std::move(queue_types)},
            {"exchange_types", std::move(exchange_types)},
            {"vhost_limits", names(access::kVhostLimitNames)},
            {"user_limits", names(access::kUserLimitNames)},
            {"ack_modes", names(shovel::checks::kAckModeNames)}});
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
