#include "node/broker/reconciliation/differences.h"

#include <fmt/format.h>

#include <boost/json/value_from.hpp>
#include <set>
#include <utility>
#include <variant>

#include "base/json_text.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/inert.h"

namespace warren::broker {

namespace json = boost::json;

namespace {

std::vector<FieldChange> changed_fields(const json::object& before, const json::object& after) {
  std::vector<FieldChange> changes;
  for (const auto& field : before)
    if (!after.contains(field.key())) changes.push_back({field.key(), field.value(), nullptr});
  for (const auto& field : after) {
    const json::value* old = before.if_contains(field.key());
    if (old == nullptr || *old != field.value())
      changes.push_back({field.key(), old == nullptr ? json::value() : *old, field.value()});
  }
  return changes;
}

json::value unordered_words(const std::vector<std::string>& words) {
  return json::value_from(std::set(words.begin(), words.end()));
}

json::object compared_fields(const metadata::UserDef& def) {
  const std::string login =
      def.password_hash.empty() ? "" : def.hashing_algorithm + def.password_hash;
  return {{"password", login},
          {"tags", unordered_words(def.tags)},
          {"limits", json::value_from(def.limits)}};
}

json::object compared_fields(const metadata::VhostDef& def) {
  return {{"description", def.description},
          {"tags", unordered_words(def.tags)},
          {"default_queue_type", def.default_queue_type},
          {"tracing", def.tracing},
          {"protected_from_deletion", def.protected_from_deletion},
          {"limits", json::value_from(def.limits)}};
}

json::object compared_fields(const metadata::PermissionDef& def) {
  return {{"configure", def.configure}, {"write", def.write}, {"read", def.read}};
}

json::object compared_fields(const metadata::TopicPermissionDef& def) {
  return {{"write", def.write}, {"read", def.read}};
}

json::object compared_fields(const metadata::ParameterDef& def) {
  json::object fields;
  fields["value"] = parsed_json(def.value);
  return fields;
}

json::object compared_fields(const metadata::PolicyDef& def) {
  return {{"pattern", def.pattern},
          {"apply-to", def.apply_to.empty() ? "all" : def.apply_to},
          {"priority", def.priority},
          {"definition", parsed_json(def.definition)},
          {"limits_classic_queues", def.limits_classic_queues}};
}

json::object compared_arguments(const FieldTable& arguments) {
  json::object fields = table_to_json(arguments);
  fields.erase(metadata::kInertArgument);
  return fields;
}

template <class Def>
std::vector<FieldChange> with_arguments(std::vector<FieldChange> changes, const Def& before,
                                        const Def& after) {
  for (FieldChange& change :
       changed_fields(compared_arguments(before.arguments), compared_arguments(after.arguments)))
    if (change.name != "x-queue-type") changes.push_back(std::move(change));
  return changes;
}

class StepOfCommand {
 public:
  explicit StepOfCommand(const metadata::Catalogue& catalogue) : catalogue_(catalogue) {}

  PlanStep operator()(const metadata::PutUser& put) const {
    return replacing({.kind = "user", .name = put.def.name}, catalogue_.find_user(put.def.name),
                     put.def);
  }
  PlanStep operator()(const metadata::PutVhost& put) const {
    const metadata::Vhost* vhost = catalogue_.find_vhost(put.def.name);
    return replacing({.kind = "vhost", .name = put.def.name},
                     vhost == nullptr ? nullptr : &vhost->def, put.def);
  }
  PlanStep operator()(const metadata::PutPermission& put) const {
    const auto& def = put.def;
    return replacing({.kind = "permission", .vhost = def.vhost, .name = def.user},
                     catalogue_.find_permission(def.user, def.vhost), def);
  }
  PlanStep operator()(const metadata::PutTopicPermission& put) const {
    const auto& def = put.def;
    return replacing({.kind = "topic permission",
                      .vhost = def.vhost,
                      .name = fmt::format("{} on {}", def.user, def.exchange)},
                     catalogue_.find_topic_permission(def.user, def.vhost, def.exchange), def);
  }
  PlanStep operator()(const metadata::PutParameter& put) const {
    const auto& def = put.def;
    return replacing({.kind = "parameter", .vhost = def.vhost, .name = def.name},
                     find_parameter(catalogue_, def.vhost, def.component, def.name), def);
  }
  PlanStep operator()(const metadata::PutPolicy& put) const {
    const auto& def = put.def;
    const metadata::PolicyDef* before = nullptr;
    if (const metadata::Vhost* vhost = catalogue_.find_vhost(def.vhost)) {
      const auto& policies = def.is_operator ? vhost->operator_policies : vhost->policies;
      if (const auto found = policies.find(def.name); found != policies.end())
        before = &found->second;
    }
    return replacing({.kind = def.is_operator ? "operator policy" : "policy",
                      .vhost = def.vhost,
                      .name = def.name},
                     before, def);
  }
  PlanStep operator()(const metadata::DeclareExchange& declare) const {
    return {.kind = "exchange", .vhost = declare.def.vhost, .name = declare.def.name};
  }
  PlanStep operator()(const metadata::DeclareQueue& declare) const {
    return {.kind = "queue", .vhost = declare.def.vhost, .name = declare.def.name};
  }
  PlanStep operator()(const metadata::Bind& bind) const {
    return {.kind = "binding", .vhost = bind.def.vhost, .name = binding_name(bind.def)};
  }
  PlanStep operator()(const metadata::PutCluster& put) const {
    const metadata::ClusterDef& before = catalogue_.cluster();
    const bool is_level = put.def.level_chosen;
    PlanStep step{.action = PlanStep::Action::change,
                  .kind = is_level ? "compatibility level" : "cluster name",
                  .name = is_level ? compat_level_name(put.def.level) : put.def.name};
    const std::string former = is_level ? compat_level_name(before.level) : before.name;
    if (former != step.name)
      step.fields.push_back({"name", json::value(former), json::value(step.name)});
    return step;
  }
  template <class Other>
  PlanStep operator()(const Other& /*command*/) const {
    return {.kind = "other"};  // No document makes any.
  }

 private:
  /// The value of a parameter may be a URI with a password.
  template <class Def>
  static PlanStep replacing(PlanStep step, const Def* before, const Def& after) {
    if (before == nullptr) return step;
    step.action = PlanStep::Action::change;
    step.fields = changed_fields(compared_fields(*before), compared_fields(after));
    for (FieldChange& field : step.fields)
      if (field.name == "password" || field.name == "value") field.before = field.after = nullptr;
    return step;
  }

  const metadata::Catalogue& catalogue_;
};

}  // namespace

PlanStep step_of_command(const metadata::Command& command, const metadata::Catalogue& catalogue) {
  return std::visit(StepOfCommand(catalogue), command);
}

std::vector<FieldChange> differences(const metadata::QueueDef& before,
                                     const metadata::QueueDef& after) {
  const auto properties = [](const metadata::QueueDef& def) {
    return json::object{{"x-queue-type", metadata::queue_type_name(def.type)},
                        {"durable", def.durable},
                        {"auto_delete", def.auto_delete}};
  };
  return with_arguments(changed_fields(properties(before), properties(after)), before, after);
}

std::vector<FieldChange> differences(const metadata::ExchangeDef& before,
                                     const metadata::ExchangeDef& after) {
  const auto properties = [](const metadata::ExchangeDef& def) {
    return json::object{{"type", def.type},
                        {"durable", def.durable},
                        {"auto_delete", def.auto_delete},
                        {"internal", def.internal},
                        {metadata::kHashAlgorithmField, hash_algorithm_name(def.hash_algorithm)},
                        {metadata::kNativeIdsField, def.hashes_native_ids}};
  };
  return with_arguments(changed_fields(properties(before), properties(after)), before, after);
}

std::string subject_of(const PlanStep& step) {
  return fmt::format("{} '{}'{}", step.kind, step.name,
                     step.vhost.empty() ? "" : " in vhost '" + step.vhost + "'");
}

std::string differences_text(const std::vector<FieldChange>& fields) {
  const auto shown = [](const json::value& value) {
    return value.is_null() ? std::string("absent") : json_text(value);
  };
  std::string text;
  for (const FieldChange& field : fields)
    text += fmt::format("{}{} is {} instead of {}", text.empty() ? "" : ", ", field.name,
                        shown(field.before), shown(field.after));
  return text;
}

std::string binding_name(const metadata::BindingDef& binding) {
  return fmt::format("{} -> {} ({})", binding.source, binding.destination, binding.routing_key);
}

}  // namespace warren::broker
