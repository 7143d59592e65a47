#pragma once
// The bounds of an operator policy that apply beyond the merging of a queue's settings. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::broker {

/// The longest consumer timeout that a queue or a consumer may choose. `policy` may be null.
std::optional<std::int64_t> operator_consumer_timeout(const metadata::PolicyDef* policy);

/// The keys of the operator policy `before` that `after` lacks, or sets less strictly. Both may be
/// null.
std::vector<std::string> loosened_operator_keys(const metadata::PolicyDef* before,
                                                const metadata::PolicyDef* after);

}  // namespace warren::broker
