#include "node/http/handlers/own_rights.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "node/clients/delay_rights.h"
#include "node/config/protection_settings.h"
#include "node/control/admin_values.h"
#include "node/http/handlers/delayed_messages.h"
#include "node/http/handlers/mqtt_state.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// A remote login must remember the answers about all names of a request at once.
constexpr std::size_t kRightsNamesMax = 100;
static_assert(3 * kRightsNamesMax < access::RemoteLogin::kAnswersMax);

struct NamedPermission {
  std::string_view word;
  access::Permission permission;
  std::string metadata::PermissionDef::*pattern;
};

constexpr std::array<NamedPermission, 3> kNamedPermissions{{
    {"configure", access::Permission::configure, &metadata::PermissionDef::configure},
    {"write", access::Permission::write, &metadata::PermissionDef::write},
    {"read", access::Permission::read, &metadata::PermissionDef::read},
}};

/// Whether some name in the virtual host may have the permission. A remote backend does not tell.
bool may_hold_permission(Call& call, const std::string& vhost, const NamedPermission& named) {
  if (call.user.remote) return true;
  if (const auto& token = call.user.token) {
    const auto grants = [&](const access::Scope& scope) {
      return scope.permission == named.permission && scope.vhost.matches(vhost);
    };
    const auto may_grant = [&](const std::string& scope) { return scope.starts_with(named.word); };
    return std::ranges::any_of(token->scopes, grants) ||
           std::ranges::any_of(token->vhost_scopes, may_grant);
  }
  const auto* def = call.broker().catalogue().find_permission(call.user.name, vhost);
  return def != nullptr && !(def->*named.pattern).empty() && def->*named.pattern != "^$";
}

/// Runs the checks of the routes that act on an object, and lists the rights that they grant.
class ObjectRights {
 public:
  explicit ObjectRights(Call& call) : call_(call), vhost_(call.at("vhost")) {}

  json::array of_queue(const std::string& name) {
    const auto* queue = call_.broker().catalogue().find_queue(vhost_, name);
    if (queue != nullptr && !broker::may_use_queue(call_.broker(), {call_.user}, *queue)) return {};
    return of_resource(access::ResourceKind::queue, name);
  }

  json::array of_exchange(const std::string& name) {
    return of_resource(access::ResourceKind::exchange, name);
  }

  json::array of_delayed(const std::string& name) {
    const auto* exchange = call_.broker().catalogue().find_exchange(vhost_, name);
    if (exchange == nullptr || !passes(may_list_delayed(call_, *exchange))) return {};
    if (passes(broker::may_change_delayed_messages(call_.broker(), {call_.user}, *exchange)))
      return {"write", "read"};
    return json::array(1, "read");
  }

  json::array of_retained(const std::string& filter) {
    json::array rights;
    if (passes(may_clear_retained(call_, filter))) rights.emplace_back("write");
    if (passes(may_list_retained(call_, filter))) rights.emplace_back("read");
    return rights;
  }

  /// Whether a remote backend has yet to answer one of the checks.
  [[nodiscard]] bool is_pending() const { return is_pending_; }

 private:
  json::array of_resource(access::ResourceKind kind, const std::string& name) {
    json::array rights;
    for (const NamedPermission& named : kNamedPermissions)
      if (passes(call_.broker().access().require(call_.user, vhost_, named.permission, kind, name)))
        rights.emplace_back(named.word);
    return rights;
  }

  bool passes(const Result<void>& check) {
    is_pending_ = is_pending_ || (!check && access::is_pending(check.error()));
    return static_cast<bool>(check);
  }

  Call& call_;
  const std::string vhost_;
  bool is_pending_{false};
};

}  // namespace

void get_own_rights(const CallRef& call) {
  json::array vhosts;
  for (const std::string& vhost : call->vhosts()) {
    if (!call->user.remote && !call->broker().access().can_access_vhost(call->user, vhost))
      continue;
    json::array rights;
    for (const NamedPermission& named : kNamedPermissions)
      if (may_hold_permission(*call, vhost, named)) rights.emplace_back(named.word);
    vhosts.emplace_back(json::object{{"name", vhost}, {"rights", std::move(rights)}});
  }
  const auto guard = config::make_protection_settings(call->node.config()).http_guard;
  call->ok({{"tags", server::strings_json(call->tags)},
            {"vhosts", std::move(vhosts)},
            {"operator_policies_locked", guard.operator_policies_locked},
            {"replicas_locked", guard.replicas_locked}});
}

void get_own_object_rights(const CallRef& call) {
  const Request& request = call->request;
  const bool asks_delayed = request.query.contains("delayed");
  if (request.pairs.size() > (asks_delayed ? 1 : kRightsNamesMax))
    return call->fail(400, "bad_request", "ask about at most 100 names, or one delayed exchange");
  ObjectRights rights(*call);
  json::object answer;
  const auto add = [&](const char* kind, auto of) {
    json::array& rows = answer[kind].emplace_array();
    // A remote backend is asked about one name at a time.
    for (const std::string& name : request.all(kind))
      if (!rights.is_pending()) rows.emplace_back((rights.*of)(name));
  };
  add("queue", &ObjectRights::of_queue);
  add("exchange", &ObjectRights::of_exchange);
  add("delayed", &ObjectRights::of_delayed);
  add("retained", &ObjectRights::of_retained);
  if (rights.is_pending()) return call->fail(access::pending_error());
  call->ok(std::move(answer));
}

}  // namespace warren::http
