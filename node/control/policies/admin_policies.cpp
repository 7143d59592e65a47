// Policies, operator policies, runtime parameters and the export of definitions.

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/json_text.h"
#include "cluster/metadata/balancing_record.h"
#include "node/broker/attribution.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/definitions/federation_checks.h"
#include "node/broker/definitions/logout_record.h"
#include "node/broker/definitions/migration_record.h"
#include "node/broker/definitions/without_effect.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/policies/policy_definition.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/policies/policy_effects.h"
#include "node/control/views/order_warnings.h"
#include "node/control/members/zone_report.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// The answer to a change that is made. What of it has no effect the caller hears, and the log has
/// it.
json::object made(Node& node, const std::vector<std::string>& without_effect) {
  if (without_effect.empty()) return {};
  for (const auto& line : without_effect) node.log().warning(LogArea::general, "{}", line);
  return {{"warnings", strings_json(without_effect)}};
}

/// The pattern of a policy that gives its queues message groups.
std::optional<std::string> grouping_pattern(const metadata::Command& command) {
  const auto* put = std::get_if<metadata::PutPolicy>(&command);
  if (put == nullptr) return std::nullopt;
  const auto definition =
      broker::parse_policy_definition(put->def.definition, put->def.is_operator);
  if (!definition || !definition->contains("group-by")) return std::nullopt;
  return put->def.pattern;
}

std::vector<std::string> warnings_about(const AdminCall& call, const metadata::Command& command) {
  auto idle = broker::without_effect({&command, 1});
  for (auto& warning : placement_warnings(call.broker().catalogue(), command))
    idle.push_back(std::move(warning));
  return idle;
}

void apply(AdminCall& call, const metadata::Command& command) {
  const auto survey = call.flag("report") ? begin_policy_survey(call, command) : nullptr;
  broker::apply_as(call.broker(), call.sink->caller().for_events(), command,
                   [call, survey, pattern = grouping_pattern(command),
                    idle = warnings_about(call, command)](Result<void> result) {
                     if (!result) return call.sink->fail(result.error());
                     const auto answer = [call, survey, idle](std::vector<std::string> warnings) {
                       warnings.insert(warnings.begin(), idle.begin(), idle.end());
                       json::object fields = made(call.node, warnings);
                       survey ? answer_with_policy_effects(call, survey, std::move(fields))
                              : call.sink->done(fields);
                     };
                     pattern ? find_order_warnings(call, *pattern, answer) : answer({});
                   });
}

std::string json_text(AdminCall& call, std::string_view key) {
  const auto* value = call.args.if_contains(key);
  return value == nullptr ? "" : json::serialize(*value);
}

json::object policy_row(const metadata::PolicyDef& policy) {
  return {{"vhost", policy.vhost},
          {"name", policy.name},
          {"pattern", policy.pattern},
          {"apply-to", policy.apply_to},
          {"definition", warren::json_text(warren::parsed_json(policy.definition))},
          {"priority", policy.priority}};
}

template <bool is_operator>
void list_policies(AdminCall& call) {
  const auto* vhost = call.broker().catalogue().find_vhost(call.vhost());
  for (const auto& [name, policy] : is_operator ? vhost->operator_policies : vhost->policies)
    if (!call.sink->row(policy_row(policy))) return;
  done(call);
}

Result<metadata::PolicyDef> given_policy(AdminCall& call, bool is_operator) {
  metadata::PolicyDef policy;
  policy.vhost = call.vhost();
  policy.name = call.text("name");
  policy.pattern = call.text("pattern");
  policy.apply_to = call.text("apply_to", is_operator ? "queues" : "all");
  policy.definition = json_text(call, "definition");
  policy.priority = call.number("priority", 0);
  policy.is_operator = is_operator;
  if (auto valid = broker::validate_policy(policy); !valid) return valid.error();
  if (auto valid = broker::check_upstream_pattern(policy); !valid) return valid.error();
  broker::mark_classic_limit(policy, call.broker().catalogue());
  return policy;
}

template <bool is_operator>
void set_policy(AdminCall& call) {
  auto policy = given_policy(call, is_operator);
  if (!policy) return call.sink->fail(policy.error());
  apply(call, metadata::PutPolicy{std::move(*policy)});
}

template <bool is_operator>
void clear_policy(AdminCall& call) {
  apply(call, metadata::DeletePolicy{call.vhost(), call.text("name"), is_operator});
}

/// The command of the method that `change` names. It fails as that method would.
Result<metadata::Command> previewed_command(AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  if (auto primary = broker::check_primary(catalogue); !primary) return primary.error();
  const std::string change = call.text("change"), name = call.text("name");
  const bool is_operator = change.ends_with("_operator_policy");
  if (change == "set_policy" || change == "set_operator_policy") {
    auto policy = given_policy(call, is_operator);
    if (!policy) return policy.error();
    return metadata::Command(metadata::PutPolicy{std::move(*policy)});
  }
  if (change != "clear_policy" && change != "clear_operator_policy")
    return make_error(Errc::invalid_argument,
                      "change must name a method that sets or clears a policy");
  const auto* vhost = catalogue.find_vhost(call.vhost());
  if (vhost == nullptr ||
      !(is_operator ? vhost->operator_policies : vhost->policies).contains(name))
    return make_error(Errc::not_found,
                      fmt::format("no {}policy '{}' in vhost '{}'", is_operator ? "operator " : "",
                                  name, call.vhost()));
  return metadata::Command(metadata::DeletePolicy{call.vhost(), name, is_operator});
}

void preview_policy(AdminCall& call) {
  const auto command = previewed_command(call);
  if (!command) return call.sink->fail(command.error());
  json::object fields;
  if (const auto warnings = warnings_about(call, *command); !warnings.empty())
    fields["warnings"] = strings_json(warnings);
  answer_with_policy_effects(call, begin_policy_survey(call, *command), std::move(fields));
}

void list_policies_that_match(AdminCall& call) {
  const auto* vhost = call.broker().catalogue().find_vhost(call.vhost());
  const std::string name = call.text("name");
  const std::string kind = call.text("object_type", "queue");
  std::vector<const metadata::PolicyDef*> hits;
  for (const auto& [key, policy] : vhost->policies) {
    const bool fits =
        policy.apply_to == "all" ||
        (kind == "exchange" ? policy.apply_to == "exchanges" : policy.apply_to != "exchanges");
    if (fits && call.broker().access().patterns().matches(policy.pattern, name))
      hits.push_back(&policy);
  }
  std::stable_sort(hits.begin(), hits.end(),
                   [](auto* a, auto* b) { return a->priority > b->priority; });
  for (const auto* policy : hits) call.sink->row(policy_row(*policy));
  done(call);
}

// ---- parameters ---------------------------------------------------------------------------------

void apply_if(AdminCall& call, const Result<metadata::Command>& command) {
  if (!command) return call.sink->fail(command.error());
  apply(call, *command);
}

void set_parameter(AdminCall& call) {
  apply_if(call, broker::put_parameter_command(call.broker().catalogue(),
                                               {call.vhost(), call.text("component"),
                                                call.text("name"), json_text(call, "value")}));
}

void clear_parameter(AdminCall& call) {
  apply_if(call, broker::delete_parameter_command(call.broker().catalogue(), call.vhost(),
                                                  call.text("component"), call.text("name")));
}

/// Answers the call if it names a control of the balancer. Those have commands of their own, which
/// check the change.
bool refuses_balancing_record(AdminCall& call) {
  const bool is_reserved = metadata::is_balancing_record(call.text("name"));
  if (is_reserved)
    call.sink->fail(Errc::invalid_argument,
                    "the name '" + call.text("name") + "' is reserved for balancing");
  return is_reserved;
}

void set_global_parameter(AdminCall& call) {
  if (refuses_balancing_record(call)) return;
  const metadata::ParameterDef parameter{"", "", call.text("name"), json_text(call, "value")};
  call.broker().apply_all(
      broker::put_global_parameter(parameter),
      [sink = call.sink](const Result<void>& result) {
        if (!result) return sink->fail(result.error());
        sink->done(json::object{});
      },
      call.sink->caller().for_events());
}

void clear_global_parameter(AdminCall& call) {
  if (refuses_balancing_record(call)) return;
  apply(call, metadata::DeleteParameter{"", "", call.text("name")});
}

void list_parameters(AdminCall& call) {
  for (const auto& p : broker::listed_parameters(call.broker().catalogue()))
    if (p.vhost == call.vhost())
      call.sink->row({{"component", p.component}, {"name", p.name}, {"value", p.value}});
  done(call);
}

/// The global parameters that RabbitMQ sets at its start. It shows an empty list where there are no
/// tags.
json::object derived_global_parameters(AdminCall& call) {
  json::object tags;
  for (const auto& [key, value] : call.node.settings().cluster.cluster_tags) tags[key] = value;
  json::object all;
  all["cluster_tags"] = tags.empty() ? json::value(json::array()) : json::value(tags);
  all["internal_cluster_id"] =
      "rabbitmq-cluster-id-" + to_base64url(call.broker().catalogue().cluster().id);
  return all;
}

void list_global_parameters(AdminCall& call) {
  call.sink->row({{"name", "cluster_name"},
                  {"value", json::serialize(json::value(call.broker().options().cluster_name))}});
  json::object derived = derived_global_parameters(call);
  for (const auto& p : call.broker().catalogue().parameters())
    if (p.vhost.empty() && p.component.empty() && p.name != "cluster_name" &&
        !broker::is_migration_record(p.name) && !broker::is_hidden_record(p.name)) {
      call.sink->row({{"name", p.name}, {"value", p.value}});
      derived.erase(p.name);
    }
  for (const auto& p : derived)
    call.sink->row({{"name", p.key()}, {"value", json::serialize(p.value())}});
  done(call);
}

// ---- definitions --------------------------------------------------------------------------------

void export_all(AdminCall& call) {
  struct Work {
    explicit Work(const metadata::Catalogue& catalogue) : document(catalogue, {}) {}
    broker::DefinitionsExport document;
    std::string text;
  };
  auto work = std::make_shared<Work>(call.broker().catalogue());
  call.in_slices("export_definitions", [work](const AdminCall& call) {
    if (work->document.next(work->text)) return true;
    if (!call.sink->done_text(work->text)) call.sink->done(parsed_json(work->text));
    return false;
  });
}

}  // namespace

void add_policy_methods(AdminTable& table) {
  table["list_policies"] = reading(Needs::app_and_vhost, list_policies<false>);
  table["list_operator_policies"] = reading(Needs::app_and_vhost, list_policies<true>);
  table["set_policy"] = {Needs::app_and_vhost, set_policy<false>};
  table["set_operator_policy"] = {Needs::app_and_vhost, set_policy<true>};
  table["clear_policy"] = {Needs::app_and_vhost, clear_policy<false>};
  table["clear_operator_policy"] = {Needs::app_and_vhost, clear_policy<true>};
  table["preview_policy"] = reading(Needs::app_and_vhost, preview_policy);
  table["list_policies_that_match"] = reading(Needs::app_and_vhost, list_policies_that_match);
  table["set_parameter"] = {Needs::app_and_vhost, set_parameter};
  table["clear_parameter"] = {Needs::app_and_vhost, clear_parameter};
  table["list_parameters"] = reading(Needs::app_and_vhost, list_parameters);
  table["set_global_parameter"] = {Needs::app, set_global_parameter};
  table["clear_global_parameter"] = {Needs::app, clear_global_parameter};
  table["list_global_parameters"] = reading(Needs::app, list_global_parameters);
  table["export_definitions"] = reading(Needs::app, export_all, Awaits::catalogue);
}

}  // namespace warren::server
