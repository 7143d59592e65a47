#include "node/clients/rights.h"

#include <fmt/format.h>

#include <string>

#include "base/error_cause.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/sweep.h"
#include "node/broker/policies/argument_limit.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/policies/group_conflicts.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/broker/routing/exchange_types.h"
#include "node/broker/routing/holding.h"
#include "node/clients/stranded_queue.h"
#include "node/clients/topic_rights.h"

namespace warren::broker {

using access::Permission;
using access::ResourceKind;

namespace {

Error missing(const char* kind, std::string_view name, std::string_view vhost) {
  return make_error(Errc::not_found, fmt::format("no {} '{}' in vhost '{}'", kind, name, vhost));
}

Error default_exchange() {
  return make_error(Errc::permission_denied, "operation not permitted on the default exchange");
}

Error reserved(const char* kind, std::string_view name) {
  return make_error(Errc::permission_denied,
                    fmt::format("{} name '{}' contains reserved prefix 'amq.*'", kind, name));
}

/// A node without a lease on its metadata cannot tell whether a declaration's arguments are wrong.
bool may_have_missed_alteration(Broker& broker, const metadata::QueueDef& queue) {
  return !queue.exclusive && !queue.own && queue.type != metadata::QueueType::stream &&
         !broker.env().freshness().is_current;
}

/// Checks that the client may use the queue and that the queue's node is reachable. Reachability is
/// not required when the client only `repeats` a declaration on a node without a majority.
Result<void> at_hand(Broker& broker, const Asker& asker, const QueueEndpoint& queue,
                     bool repeats = false) {
  const metadata::QueueDef& def = queue.def();
  // The owner of the queue may be this very client, which has left a silent node.
  if (def.exclusive && asker.is_application && !broker.queues().is_home(def) &&
      (!queue.reachable() || broker.env().suspects(def.home)))
    return unreachable_error(broker, asker, def);
  if (auto own = may_use_queue(broker, asker, def); !own) return own;
  if (may_await_leader(asker, def)) return {};
  if (queue.reachable() || (repeats && broker.env().lacks_majority())) return {};
  return unreachable_error(broker, asker, def);
}

/// Dead letters and alternate exchanges publish with the permissions of the user who declared them.
Result<void> may_forward(Broker& broker, const Asker& asker, const std::string& vhost,
                         ResourceKind kind, const std::string& from, std::string_view to,
                         std::optional<std::string_view> key = std::nullopt) {
  auto& access = broker.access();
  if (auto read = access.require(asker.who, vhost, Permission::read, kind, from); !read)
    return read;
  if (auto write = access.require(asker.who, vhost, Permission::write, ResourceKind::exchange, to);
      !write)
    return write;
  return may_forward_topics(broker, asker, vhost, to, key);
}

Result<void> may_change_binding(Broker& broker, const Asker& asker, const metadata::BindingDef& def,
                                bool repeats = false) {
  if (def.source.empty() || (!def.to_queue && def.destination.empty())) return default_exchange();
  auto& access = broker.access();
  const auto kind = def.to_queue ? ResourceKind::queue : ResourceKind::exchange;
  if (auto write = access.require(asker.who, def.vhost, Permission::write, kind, def.destination);
      !write)
    return write;
  if (auto read = access.require(asker.who, def.vhost, Permission::read, ResourceKind::exchange,
                                 def.source);
      !read)
    return read;
  const auto* source = broker.catalogue().find_exchange(def.vhost, def.source);
  if (source == nullptr) return missing("exchange", def.source, def.vhost);
  const auto queue = def.to_queue ? broker.endpoint(def.vhost, def.destination) : nullptr;
  if (def.to_queue && !queue) return missing("queue", def.destination, def.vhost);
  if (!def.to_queue && broker.catalogue().find_exchange(def.vhost, def.destination) == nullptr)
    return missing("exchange", def.destination, def.vhost);
  if (queue)
    if (auto usable = at_hand(broker, asker, *queue, repeats); !usable) return usable;
  return may_read_topics(broker, asker, *source, def);
}

Result<void> may_dead_letter(Broker& broker, const Asker& asker, const metadata::QueueDef& def) {
  const auto exchange = text_argument(def.arguments, "x-dead-letter-exchange");
  if (!exchange) return {};
  return may_forward(broker, asker, def.vhost, ResourceKind::queue, def.name, *exchange,
                     text_argument(def.arguments, "x-dead-letter-routing-key"));
}

}  // namespace

Error unreachable_error(const Broker& broker, const Asker& asker, const metadata::QueueDef& def) {
  const bool exists = broker.catalogue().find_queue(def.uid) != nullptr;
  // Only an operator can end a fault, so waiting for it is of no use.
  const bool may_return = exists && !broker.queues().faults().is_out_of_service(def.uid);
  return make_error(may_return && asker.is_application ? Errc::unavailable : Errc::not_found,
                    broker.home_down_text(def), Cause::queue_unreachable);
}

Result<void> may_use_queue(const Broker& broker, const Asker& asker,
                           const metadata::QueueDef& def) {
  // Connection numbers are unique only within a node, so the queue's home must match too.
  if (!def.exclusive || (asker.connection != 0 && def.owner_connection == asker.connection &&
                         broker.queues().is_home(def)))
    return {};
  return make_error(Errc::already_exists, metadata::locked_text(def));
}

Result<bool> may_declare_exchange(Broker& broker, const Asker& asker,
                                  const metadata::ExchangeDef& def) {
  if (def.name.empty()) return default_exchange();
  auto configure = broker.access().require(asker.who, def.vhost, Permission::configure,
                                           ResourceKind::exchange, def.name);
  if (!configure) return configure.error();
  if (auto known = routing::check_exchange_type(def.type); !known) return known.error();
  const auto* existing = broker.catalogue().find_exchange(def.vhost, def.name);
  const FieldTable* stored = existing == nullptr ? nullptr : &existing->arguments;
  if (auto few = check_argument_count(def.arguments, stored); !few) return few.error();
  // If the exchange may have lost its last binding, the declaration is decided when it is applied.
  if (existing != nullptr && !metadata::may_end_in_sweep(broker.catalogue(), *existing)) {
    const auto asked = routing::comparable_declare(*existing, def);
    if (!asked) return asked.error();
    if (auto same = check_equivalence(*existing, *asked); !same) return same.error();
    return true;
  }
  if (def.name.starts_with("amq.")) return reserved("exchange", def.name);
  if (auto valid = routing::validate_exchange(def); !valid) return valid.error();
  if (auto valid = validate_exchange_arguments(def); !valid) return valid.error();
  if (const auto alternate = text_argument(def.arguments, "alternate-exchange"))
    if (auto ok =
            may_forward(broker, asker, def.vhost, ResourceKind::exchange, def.name, *alternate);
        !ok)
      return ok.error();
  return false;
}

Result<std::shared_ptr<QueueEndpoint>> may_declare_queue(Broker& broker, const Asker& asker,
                                                         metadata::QueueDef& def, bool generated) {
  if (!generated && def.name.starts_with("amq."))
    return reserved("queue", def.name);  // even if the queue exists
  const auto* vhost = broker.catalogue().find_vhost(def.vhost);
  const auto type = queue_type_of(def, vhost == nullptr ? "" : vhost->def.default_queue_type,
                                  broker.options().default_queue_type);
  if (!type) return type.error();
  def.type = *type;
  if (generated && def.type != metadata::QueueType::classic &&
      text_argument(def.arguments, "x-queue-type"))
    return make_error(Errc::invalid_argument,
                      fmt::format("cannot declare a server-named queue of type {}",
                                  metadata::queue_type_name(def.type)));
  auto configure = broker.access().require(asker.who, def.vhost, Permission::configure,
                                           ResourceKind::queue, def.name);
  if (!configure) return configure.error();
  auto existing = broker.endpoint(def.vhost, def.name);
  const FieldTable* stored = existing ? &existing->def().arguments : nullptr;
  if (auto few = check_argument_count(def.arguments, stored); !few) return few.error();
  if (existing && find_stranded_queue(broker, def) == nullptr) {
    if (auto usable = at_hand(broker, asker, *existing, true); !usable) return usable.error();
    auto same = check_equivalence(existing->def(), def);
    const bool is_relaxed = !same && broker.options().relaxed_redeclaration;
    if (is_relaxed)
      same = check_equivalence(existing->def(), relaxed_declaration(existing->def(), def));
    if (!same && asker.is_application && may_have_missed_alteration(broker, existing->def()))
      return make_error(
          Errc::unavailable,
          "no_majority: this node cannot ask the cluster, and finds " + same.error().text);
    Redeclarations& redeclarations = broker.totals.redeclarations;
    if (!same && same.error().code == Errc::conflict)
      redeclarations.note_refused(broker, existing->def(), def, same.error().text);
    if (!same) return same.error();
    if (is_relaxed)
      redeclarations.note_accepted(broker, existing->def(),
                                   relaxed_declaration(existing->def(), def));
    else
      redeclarations.note_accepted(broker, existing->def(), def);
    return existing;
  }
  if (auto valid = validate_queue_arguments(def); !valid) return valid.error();
  if (auto valid = check_classic_limit(def, broker.catalogue()); !valid) return valid.error();
  if (!def.arguments.empty())
    if (auto fits = check_grouping_with_policies(def, broker.policies_for(def)); !fits)
      return fits.error();
  if (auto ok = may_dead_letter(broker, asker, def); !ok) return ok.error();
  return std::shared_ptr<QueueEndpoint>();
}

Result<void> may_bind(Broker& broker, const Asker& asker, const metadata::BindingDef& def) {
  const bool repeats = broker.env().lacks_majority() && binding_exists(broker.catalogue(), def);
  if (auto ok = may_change_binding(broker, asker, def, repeats); !ok) return ok;
  if (auto few = check_argument_count(def.arguments);
      !few && !binding_exists(broker.catalogue(), def))
    return few;
  if (!def.to_queue && !binding_exists(broker.catalogue(), def))
    if (auto ok = may_forward_topics(broker, asker, def.vhost, def.destination, std::nullopt); !ok)
      return ok;
  return routing::validate_binding(*broker.catalogue().find_exchange(def.vhost, def.source), def);
}

Result<void> may_unbind(Broker& broker, const Asker& asker, const metadata::BindingDef& def) {
  return may_change_binding(broker, asker, def);
}

Result<void> may_delete_exchange(Broker& broker, const Asker& asker, std::string_view vhost,
                                 std::string_view name) {
  if (name.empty()) return default_exchange();
  if (name.starts_with("amq."))
    return make_error(
        Errc::permission_denied,
        fmt::format("deletion of system exchange '{}' in vhost '{}' not allowed", name, vhost));
  return broker.access().require(asker.who, vhost, Permission::configure, ResourceKind::exchange,
                                 name);
}

Result<std::shared_ptr<QueueEndpoint>> may_delete_queue(Broker& broker, const Asker& asker,
                                                        std::string_view vhost,
                                                        std::string_view name) {
  auto configure =
      broker.access().require(asker.who, vhost, Permission::configure, ResourceKind::queue, name);
  if (!configure) return configure.error();
  auto queue = broker.endpoint(vhost, name);
  if (!queue) return queue;
  // A replicated queue can be deleted without a leader, because it may never have one again.
  auto usable = queue->def().moves() || broker.queues().faults().is_out_of_service(queue->def().uid)
                    ? may_use_queue(broker, asker, queue->def())
                    : at_hand(broker, asker, *queue);
  if (!usable) return usable.error();
  return queue;
}

Result<void> may_alter_queue(Broker& broker, const Asker& asker,
                             const metadata::QueueDef& altered) {
  if (auto queue = may_delete_queue(broker, asker, altered.vhost, altered.name); !queue)
    return queue.error();
  if (altered.name.starts_with("amq.")) return reserved("queue", altered.name);
  return may_dead_letter(broker, asker, altered);
}

Result<void> may_publish(Broker& broker, const Asker& asker, std::string_view vhost,
                         std::string_view exchange, std::span<const std::string_view> keys) {
  const auto* def = exchange.empty() ? nullptr : broker.catalogue().find_exchange(vhost, exchange);
  if (def == nullptr && !exchange.empty()) return missing("exchange", exchange, vhost);
  auto& access = broker.access();
  if (auto write =
          access.require(asker.who, vhost, Permission::write, ResourceKind::exchange, exchange);
      !write)
    return write;
  if (def == nullptr) return {};
  if (def->internal)
    return make_error(
        Errc::permission_denied,
        fmt::format("cannot publish to internal exchange '{}' in vhost '{}'", exchange, vhost));
  return may_write_topics(broker, asker, *def, keys);
}

}  // namespace warren::broker
