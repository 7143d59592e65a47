#include "node/broker/definitions/federation_checks.h"

#include "base/plumbing/json_reader.h"
#include "node/access/patterns.h"
#include "node/broker/definitions/json_values.h"
#include "node/federation/upstream.h"

namespace warren::broker {

bool is_federation_component(std::string_view component) {
  return component == federation::kUpstreamComponent ||
         component == federation::kUpstreamSetComponent;
}

std::vector<std::string> federation_faults(const metadata::ParameterDef& parameter,
                                           const boost::json::value& value) {
  return parameter.component == federation::kUpstreamComponent
             ? federation::upstream_faults(parameter.name, value)
             : federation::upstream_set_faults(parameter.name, value);
}

Result<void> check_upstream_pattern(const metadata::PolicyDef& policy) {
  const auto definition = parse_json(policy.definition);
  if (!definition) return {};
  const std::string pattern = text_in(*definition, "federation-upstream-pattern");
  if (pattern.empty()) return {};
  const auto checked = access::check_pattern(pattern);
  if (checked) return {};
  return make_error(
      Errc::invalid_argument,
      "federation-upstream-pattern is not a valid regular expression: " + checked.error().text);
}

}  // namespace warren::broker
