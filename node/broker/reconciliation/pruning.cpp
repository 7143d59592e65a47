#include "node/broker/reconciliation/pruning.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "base/json_text.h"
#include "base/log.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/definitions/protected_shovels.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/policies/policy_choices.h"
#include "node/broker/reconciliation/differences.h"
#include "node/broker/reconciliation/policy_risks.h"
#include "node/broker/reconciliation/relay_routes.h"
#include "node/broker/reconciliation/shovel_ends.h"
#include "node/shovel/definition.h"

namespace warren::broker {

namespace {

/// JSON has one kind of integer, so the arguments are compared in that form.
std::string binding_identity(const metadata::BindingDef& def) {
  const boost::json::array parts{def.source, def.destination, def.to_queue, def.routing_key,
                                 table_to_json(metadata::normalised(def).arguments)};
  return json_text(parts);
}

/// A client or the broker has made such an object, and ends it.
template <class Def>
bool has_own_lifetime(const Def& def) {
  return !def.durable || def.auto_delete || def.name.starts_with("amq.") ||
         def.arguments.find("x-internal-purpose") != nullptr;
}

bool is_temporary_queue(const metadata::QueueDef& queue) {
  return has_own_lifetime(queue) || queue.exclusive ||
         metadata::is_session_queue_name(queue.name) ||
         queue.arguments.find("x-expires") != nullptr;
}

class Pruner {
 public:
  Pruner(DefinitionsPlan& plan, const PruneContext& context)
      : plan_(plan),
        context_(context),
        named_(context.named),
        after_(context.after),
        pruned_(context.after) {}

  /// Shovels go first, because they would declare their queues again. Policies outlast the queues.
  void run() {
    choose_vhosts();
    if (has_list("parameters")) remove_parameters();
    find_shovels();
    const bool has_topology =
        named_.has_list("queues") || named_.has_list("exchanges") || named_.has_list("bindings");
    for (const metadata::Vhost* vhost : vhosts_) {
      if (has_topology) {
        const RelayRoutes routes = relay_routes(*vhost);
        remove_queues(*vhost, routes);
        remove_bindings(*vhost, routes);
        remove_exchanges(*vhost, routes);
      }
      if (has_topology || named_.has_list("policies")) remove_policies(vhost->policies);
      if (named_.has_list("parameters")) remove_policies(vhost->operator_policies);
    }
    add_policy_risks(plan_, after_, pruned_, context_.request.default_consumer_timeout,
                     context_.before.next_uid());
    choose_spared_users();
    remove_permissions();
    if (!context_.request.all_vhosts) return;
    if (has_list("users")) remove_users();
    for (const metadata::Vhost* vhost : vhosts_)
      if (!named_.mentions(vhost->def.name)) remove_vhost(*vhost);
  }

 private:
  bool has_list(std::string_view key) const { return named_.has_list(key); }

  PlanStep& remove(std::string_view kind, const std::string& vhost, std::string name,
                   metadata::Command command) {
    (void)pruned_.apply(command);
    return plan_.add({PlanStep::Action::remove, kind, vhost, std::move(name)}, std::move(command));
  }

  /// Definitions without a list of virtual hosts say nothing about those that they do not mention.
  void choose_vhosts() {
    for (const auto& [name, vhost] : after_.vhosts()) {
      if (!context_.request.all_vhosts && !context_.request.vhosts.contains(name)) continue;
      if (!named_.mentions(name) && !has_list("vhosts")) {
        plan_.warn(
            fmt::format("vhost '{}' is not pruned, because the definitions have no list "
                        "'vhosts' and name nothing in it",
                        name));
      } else if (!named_.mentions(name) && vhost.def.protected_from_deletion) {
        plan_.warn(fmt::format("vhost '{}' is not pruned, because it is protected", name));
      } else {
        vhosts_.push_back(&vhost);
        scope_.insert(name);
      }
    }
  }

  void remove_parameters() {
    for (const metadata::ParameterDef& def : after_.parameters()) {
      if (!scope_.contains(def.vhost) || named_.has(def.component, def.vhost, def.name) ||
          (def.component == "shovel" && is_protected_shovel(after_, def.vhost, def.name)))
        continue;
      remove("parameter", def.vhost, def.name,
             metadata::DeleteParameter{def.vhost, def.component, def.name});
    }
  }

  void find_shovels() {
    for (const metadata::ParameterDef& def : pruned_.parameters()) {
      if (def.component != shovel::kComponent) continue;
      if (const auto read = shovel::read_definition(def.vhost, def.name, parsed_json(def.value)))
        shovel_ends_.add(*read);
      if (is_protected_shovel(after_, def.vhost, def.name))
        with_protected_shovel_.insert(def.vhost);
    }
    for (const auto& [name, value] : context_.request.static_shovels)
      if (const auto read = shovel::read_static_definition(name, parsed_json(value)))
        shovel_ends_.add(*read);
  }

  bool is_wanted(std::string_view kind, const std::string& vhost, const std::string& name) const {
    return named_.has(kind, vhost, name) || shovel_ends_.has(kind, vhost, name);
  }

  bool is_unnamed(const metadata::QueueDef& queue) const {
    return !is_deleted(after_, queue) && !is_temporary_queue(queue) &&
           !is_wanted("queue", queue.vhost, queue.name);
  }

  bool is_unnamed(const metadata::ExchangeDef& exchange) const {
    return !exchange.name.empty() && !has_own_lifetime(exchange) &&
           !is_wanted("exchange", exchange.vhost, exchange.name);
  }

  /// Only the routes that begin at a remaining queue or exchange count.
  RelayRoutes relay_routes(const metadata::Vhost& vhost) {
    RelayRoutes routes(after_, vhost.def.name);
    std::set<std::pair<std::string, std::string>> keyed;
    for (const auto& entry : vhost.queues) {
      const metadata::QueueDef& queue = entry.second;
      if (is_unnamed(queue)) continue;
      const auto settings = effective_settings(queue, policies_.of(queue));
      if (!settings.dead_letter_exchange) continue;
      if (settings.dead_letter_routing_key)
        keyed.emplace(*settings.dead_letter_exchange, *settings.dead_letter_routing_key);
      else
        routes.add_route(*settings.dead_letter_exchange, {.has_fallbacks = true});
    }
    routes.add_keyed_routes(keyed);
    for (const auto& [name, exchange] : vhost.exchanges) {
      if (name.empty() || is_unnamed(exchange)) continue;
      if (const auto alternate = effective_alternate_exchange(exchange, policies_.of(exchange)))
        routes.add_route(*alternate, {.has_fallbacks = true});
      if (const auto* delay = after_.find_delay(vhost.def.name, name))
        routes.add_route(name, {.delays = {delay->uid}});
    }
    return routes;
  }

  /// Requires: the step removes a part of the route of these messages.
  void add_risks_of_route(PlanStep& step, const RelayedMessages& messages) {
    if (messages.has_fallbacks)
      step.risks.emplace_back(
          "Dead letters or unroutable messages that lose their route are dropped.");
    for (const metadata::QueueUid uid : messages.delays) {
      const auto use = context_.use.queues.find(uid);
      if (use == context_.use.queues.end()) {
        add_unknown_occupancy(plan_, step, uid);
      } else if (use->second.has_messages) {
        step.risks.emplace_back("Delayed messages that lose their route are dropped.");
        return;
      }
    }
  }

  void remove_queues(const metadata::Vhost& vhost, const RelayRoutes& routes) {
    for (const auto& entry : vhost.queues) {
      const metadata::QueueDef& queue = entry.second;
      if (!is_unnamed(queue)) continue;
      PlanStep& step = remove("queue", queue.vhost, queue.name,
                              metadata::DeleteQueue{queue.vhost, queue.name, queue.uid});
      const auto use = context_.use.queues.find(queue.uid);
      if (const auto* policy = protecting_policy(queue, policies_.of(queue))) {
        step.refusal = fmt::format("The queue is protected by the policy '{}'.", policy->name);
      } else if (use == context_.use.queues.end()) {
        add_unknown_occupancy(plan_, step, queue.uid);
      } else {
        if (use->second.has_messages) step.risks.emplace_back("The queue's messages are dropped.");
        if (use->second.has_consumers)
          step.risks.emplace_back("The queue's consumers are cancelled.");
      }
      add_risks_of_route(step, routes.into_queue(queue.name));
    }
  }

  bool is_of_client(const metadata::BindingDef& binding) const {
    const auto is_temporary = [&](const std::string& name) {
      const metadata::ExchangeDef* exchange = after_.find_exchange(binding.vhost, name);
      return exchange != nullptr && !name.starts_with("amq.") && has_own_lifetime(*exchange) &&
             !named_.has("exchange", binding.vhost, name);
    };
    if (!binding.to_queue) return is_temporary(binding.source) || is_temporary(binding.destination);
    const metadata::QueueDef* queue = after_.find_queue(binding.vhost, binding.destination);
    return is_temporary(binding.source) || (queue != nullptr && is_temporary_queue(*queue));
  }

  /// The bindings of a removed queue end with it.
  void remove_bindings(const metadata::Vhost& vhost, const RelayRoutes& routes) {
    for (const auto& [key, def] : vhost.bindings) {
      if (def.to_queue && pruned_.find_queue(def.vhost, def.destination) == nullptr) continue;
      if (named_.has(def) || shovel_ends_.has(def) || is_of_client(def)) continue;
      add_risks_of_route(remove("binding", def.vhost, binding_name(def), metadata::Unbind{def}),
                         routes.through_binding(def));
    }
  }

  void remove_exchanges(const metadata::Vhost& vhost, const RelayRoutes& routes) {
    for (const auto& [name, def] : vhost.exchanges) {
      if (!is_unnamed(def)) continue;
      const bool serves_clients = context_.use.exchanges.contains({def.vhost, name}) ||
                                  !pruned_.bindings_from(def.vhost, name).empty() ||
                                  !pruned_.bindings_to(def.vhost, name, false).empty();
      PlanStep& step =
          remove("exchange", def.vhost, name, metadata::DeleteExchange{def.vhost, name});
      if (serves_clients)
        step.risks.emplace_back("Temporary queues or exchanges of clients lose their bindings.");
      add_risks_of_route(step, routes.through_exchange(name));
      if (after_.find_delay(def.vhost, name) != nullptr)
        step.risks.emplace_back("The exchange's delayed messages are dropped.");
    }
  }

  void remove_policies(const std::map<std::string, metadata::PolicyDef, std::less<>>& policies) {
    for (const auto& [name, def] : policies) {
      const std::string_view kind = def.is_operator ? "operator policy" : "policy";
      if (named_.has(kind, def.vhost, name) ||
          (def.is_operator && context_.request.default_operator_policies.contains(name)))
        continue;
      remove(kind, def.vhost, name, metadata::DeletePolicy{def.vhost, name, def.is_operator});
    }
  }

  /// The administrators stay unless the definitions name one who can log in with a password.
  void choose_spared_users() {
    spared_users_ = context_.request.default_users;
    spared_users_.insert(context_.request.options.user);
    const bool has_successor = std::ranges::any_of(after_.users(), [this](const auto& entry) {
      return is_administrator(entry.second) && !entry.second.password_hash.empty() &&
             named_.has("user", "", entry.first);
    });
    if (has_successor) return;
    for (const auto& [name, user] : after_.users())
      if (is_administrator(user)) spared_users_.insert(name);
  }

  void remove_permissions() {
    const auto is_open = [this](const auto& def) {
      return scope_.contains(def.vhost) && !spared_users_.contains(def.user);
    };
    if (has_list("topic_permissions"))
      for (const metadata::TopicPermissionDef& def : after_.topic_permissions()) {
        std::string name = fmt::format("{} on {}", def.user, def.exchange);
        // A command for the default exchange would remove the user's other topic permissions too.
        if (is_open(def) && !def.exchange.empty() &&
            !named_.has("topic permission", def.vhost, name))
          remove("topic permission", def.vhost, std::move(name),
                 metadata::DeleteTopicPermission{def.user, def.vhost, def.exchange});
      }
    if (has_list("permissions"))
      for (const metadata::PermissionDef& def : after_.permissions())
        if (is_open(def) && !named_.has("permission", def.vhost, def.user))
          remove("permission", def.vhost, def.user,
                 metadata::DeletePermission{def.user, def.vhost});
  }

  void remove_users() {
    for (const auto& [name, user] : after_.users()) {
      if (named_.has("user", "", name)) continue;
      if (!spared_users_.contains(name))
        remove("user", "", name, metadata::DeleteUser{name});
      else if (!context_.request.default_users.contains(name))
        plan_.warn(fmt::format("user '{}' is not pruned, because {}", name,
                               name == context_.request.options.user
                                   ? "it makes this request"
                                   : "the definitions name no administrator with a password"));
    }
  }

  void remove_vhost(const metadata::Vhost& vhost) {
    const std::string& name = vhost.def.name;
    const metadata::Vhost& rest = *pruned_.find_vhost(name);
    if (!rest.queues.empty() || !rest.delays.empty() || context_.use.vhosts.contains(name))
      return plan_.warn(
          fmt::format("vhost '{}' is not removed, because queues remain in it", name));
    if (with_protected_shovel_.contains(name))
      return plan_.warn(
          fmt::format("vhost '{}' is not removed, because it has a protected shovel", name));
    if (std::ranges::any_of(rest.exchanges, [&](const auto& entry) {
          return shovel_ends_.has("exchange", name, entry.first);
        }))
      return plan_.warn(
          fmt::format("vhost '{}' is not removed, because a shovel uses its exchanges", name));
    PlanStep& step = remove("vhost", "", name, metadata::DeleteVhost{name});
    if (vhost.client_state != metadata::ClientState{})
      step.risks.emplace_back("The retained messages and the sessions of its clients are dropped.");
  }

  DefinitionsPlan& plan_;
  const PruneContext& context_;
  const NamedObjects& named_;
  const metadata::Catalogue& after_;
  metadata::Catalogue pruned_;  ///< has the removals so far
  NullLogger log_;
  PolicyChoices policies_{after_, log_};
  std::vector<const metadata::Vhost*> vhosts_;
  std::set<std::string> scope_, spared_users_;
  std::set<std::string> with_protected_shovel_;  ///< virtual hosts
  ShovelEnds shovel_ends_;
};

}  // namespace

NamedObjects::NamedObjects(const Statements& stated) : lists_(stated.lists) {
  for (const auto* commands : {&stated.needed, &stated.restated})
    for (const metadata::Command& command : *commands) add(command);
}

void NamedObjects::add(const metadata::Command& command) {
  static const metadata::Catalogue kNoObjects;
  const PlanStep step = step_of_command(command, kNoObjects);
  vhosts_.insert(step.kind == "vhost" ? step.name : step.vhost);
  if (const auto* bind = std::get_if<metadata::Bind>(&command)) {
    const metadata::BindingDef& def = bind->def;
    objects_.emplace("binding", def.vhost, binding_identity(def));
    objects_.emplace("exchange", def.vhost, def.source);
    objects_.emplace(def.to_queue ? "queue" : "exchange", def.vhost, def.destination);
  } else if (const auto* put = std::get_if<metadata::PutParameter>(&command)) {
    objects_.emplace(put->def.component, step.vhost, step.name);
  } else {
    objects_.emplace(step.kind, step.vhost, step.name);
  }
  if (const auto* put = std::get_if<metadata::PutPermission>(&command))
    objects_.emplace("user", "", put->def.user);
  if (const auto* put = std::get_if<metadata::PutTopicPermission>(&command))
    objects_.emplace("user", "", put->def.user);
}

bool NamedObjects::has(std::string_view kind, const std::string& vhost,
                       const std::string& name) const {
  return objects_.contains({std::string(kind), vhost, name});
}

bool NamedObjects::has(const metadata::BindingDef& binding) const {
  return has("binding", binding.vhost, binding_identity(binding));
}

void add_removals(DefinitionsPlan& plan, const PruneContext& context) {
  Pruner(plan, context).run();
}

void add_unknown_occupancy(DefinitionsPlan& plan, PlanStep& step, metadata::QueueUid uid) {
  plan.unknown_queues.push_back(uid);
  step.risks.emplace_back("The queue has no leader, so its messages and consumers are unknown.");
}

bool is_administrator(const metadata::UserDef& user) {
  return std::ranges::count(user.tags, "administrator") != 0;
}

}  // namespace warren::broker
