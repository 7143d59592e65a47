#include "node/broker/policies/operator_bounds.h"

#include <string_view>

#include "node/broker/policies/policy.h"

namespace warren::broker {

namespace {

bool keeps_operator_bound(std::string_view key, const boost::json::value& bound,
                          const boost::json::value* value) {
  if (!is_limit_key(key)) return value != nullptr && *value == bound;
  const auto is_limit = [key](double n) { return key == "consumer-timeout" ? n > 0 : n >= 0; };
  const auto most = bound.to_number<double>();
  if (!is_limit(most)) return true;
  return value != nullptr && is_limit(value->to_number<double>()) &&
         value->to_number<double>() <= most;
}

}  // namespace

std::optional<std::int64_t> operator_consumer_timeout(const metadata::PolicyDef* policy) {
  const auto timeout = policy_number({nullptr, policy}, "consumer-timeout");
  return timeout > 0 ? timeout : std::nullopt;
}

std::vector<std::string> loosened_operator_keys(const metadata::PolicyDef* before,
                                                const metadata::PolicyDef* after) {
  std::vector<std::string> keys;
  const PolicyDefinition kept = merge_policies(nullptr, after);
  for (const auto& bound : merge_policies(nullptr, before))
    if (!keeps_operator_bound(bound.key(), bound.value(), kept.if_contains(bound.key())))
      keys.emplace_back(bound.key());
  return keys;
}

}  // namespace warren::broker
