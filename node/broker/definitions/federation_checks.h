#pragma once
// Validation of the parameters and policy keys of federation. A command refuses a faulty value. An
// import keeps it and warns, because earlier releases stored such values unchecked. Pure.

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

/// Whether the component is `federation-upstream` or `federation-upstream-set`.
bool is_federation_component(std::string_view component);

/// Returns one line for each fault in `value`, which is the parsed value of such a parameter.
std::vector<std::string> federation_faults(const metadata::ParameterDef& parameter,
                                           const boost::json::value& value);

/// Errors: invalid_argument if `federation-upstream-pattern` is not a regular expression.
Result<void> check_upstream_pattern(const metadata::PolicyDef& policy);

}  // namespace warren::broker
