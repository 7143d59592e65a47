#include "node/clients/shovel_rights.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "base/error_cause.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/clients/topic_rights.h"
#include "node/shovel/definition.h"

namespace warren::broker {

namespace {

/// The checks of one end of a shovel in one virtual host. Errors: permission_denied, or pending.
class ShovelEndRights {
 public:
  ShovelEndRights(Broker& broker, const Asker& asker, const std::string& vhost)
      : broker_(broker), asker_(asker), vhost_(vhost) {}

  Result<void> check(const shovel::Source& source) const {
    if (auto topics = check_no_topic_permissions(); !topics) return topics;
    if (!source.queue.empty()) {
      if (auto read = require(Permission::read, Kind::queue, source.queue); !read) return read;
      return check_declaration(source.queue, source.queue_arguments, source.predeclared);
    }
    if (auto read = require(Permission::read, Kind::exchange, source.exchange); !read) return read;
    const auto* exchange = broker_.catalogue().find_exchange(vhost_, source.exchange);
    if (exchange == nullptr) return {};
    return may_read_topics(broker_, asker_, *exchange,
                           {vhost_, source.exchange, "", true, source.exchange_key, {}});
  }

  Result<void> check(const shovel::Destination& to) const {
    if (auto topics = check_no_topic_permissions(); !topics) return topics;
    if (to.properties.user_id &&
        !broker_.access().check_user_id(asker_.who, *to.properties.user_id))
      return refusal("may not publish with the user_id of another user");
    if (to.queue) {
      if (auto write = require(Permission::write, Kind::exchange, ""); !write) return write;
      return check_declaration(*to.queue, to.queue_arguments, to.predeclared);
    }
    if (to.exchange) return check_forwarding(*to.exchange, to.exchange_key);
    if (may_write_every_exchange()) return {};
    return refusal("may not write to every exchange, which a shovel without a destination needs");
  }

 private:
  using Permission = access::Permission;
  using Kind = access::ResourceKind;

  Result<void> require(Permission permission, Kind kind, std::string_view name) const {
    return broker_.access().require(asker_.who, vhost_, permission, kind, name);
  }

  Error refusal(std::string_view why) const {
    return make_error(Errc::permission_denied, fmt::format("user \"{}\" {}", asker_.who.name, why));
  }

  Result<void> check_no_topic_permissions() const {
    if (!has_topic_permissions(broker_, asker_.who, vhost_)) return {};
    return refusal(fmt::format("has topic permissions in vhost \"{}\"", vhost_));
  }

  /// The shovel declares the queue whenever it is missing, so its arguments count in any case.
  Result<void> check_declaration(const std::string& queue, const FieldTable& arguments,
                                 bool predeclared) const {
    if (predeclared || (arguments.empty() && broker_.catalogue().find_queue(vhost_, queue)))
      return {};
    if (auto allowed = require(Permission::configure, Kind::queue, queue); !allowed) return allowed;
    const auto exchange = text_argument(arguments, "x-dead-letter-exchange");
    if (!exchange) return {};
    if (auto read = require(Permission::read, Kind::queue, queue); !read) return read;
    return check_forwarding(*exchange, text_argument(arguments, "x-dead-letter-routing-key"));
  }

  Result<void> check_forwarding(std::string_view exchange,
                                std::optional<std::string_view> key) const {
    if (auto write = require(Permission::write, Kind::exchange, exchange); !write) return write;
    return may_forward_topics(broker_, asker_, vhost_, exchange, key);
  }

  /// A token's wildcard matches the empty name only if it matches every name.
  bool may_write_every_exchange() const {
    const access::Identity& who = asker_.who;
    if (who.remote) return false;
    if (who.token) return who.token->can(vhost_, Permission::write, "");
    const auto* permission = broker_.catalogue().find_permission(who.name, vhost_);
    return permission != nullptr && matches_everything(permission->write);
  }

  Broker& broker_;
  const Asker& asker_;
  const std::string& vhost_;
};

/// A URI that names a user without a password gets the permissions of the broker's own user of that
/// name. That is another user than one of the same name who has a token or a remote backend.
template <class End>
Result<void> may_set_shovel_end(Broker& broker, const Asker& asker, const End& end) {
  const access::Identity& who = asker.who;
  for (const shovel::Uri& uri : end.uris) {
    const bool is_own = uri.user == who.name && !who.token && !who.remote;
    if (!uri.is_here() || uri.password || is_own) continue;
    auto allowed = ShovelEndRights(broker, asker, uri.vhost).check(end);
    if (allowed) continue;
    if (access::is_pending(allowed.error())) return allowed;
    return make_error(Errc::invalid_argument,
                      fmt::format("Validation failed\n\n{}, so the URI needs a user and a password",
                                  allowed.error().text),
                      Cause::validation_failed);
  }
  return {};
}

}  // namespace

Result<void> may_set_shovel(Broker& broker, const Asker& asker, const metadata::ParameterDef& def) {
  const auto value = parse_json(def.value);
  if (!value) return value.error();
  const auto definition = shovel::read_definition(def.vhost, def.name, *value);
  if (!definition) return definition.error();
  for (const std::string& vhost : definition->vhosts_here()) {
    auto enters = broker.access().require_vhost(asker.who, vhost);
    if (!enters && access::is_pending(enters.error())) return enters;
    if (broker.vhost(vhost) == nullptr || !enters)
      return make_error(
          Errc::invalid_argument,
          fmt::format("Validation failed\n\nuser \"{}\" may not connect to vhost \"{}\"",
                      asker.who.name, vhost),
          Cause::validation_failed);
  }
  if (broker.access().has_tag(asker.who, "administrator")) return {};
  if (auto allowed = may_set_shovel_end(broker, asker, definition->source); !allowed)
    return allowed;
  return may_set_shovel_end(broker, asker, definition->destination);
}

}  // namespace warren::broker
