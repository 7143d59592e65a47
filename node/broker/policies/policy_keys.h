#pragma once
// All keys that a policy may have. Their tables are those of policy_definition.cpp.

#include <vector>

#include "cluster/metadata/argument_row.h"

namespace warren::broker {

/// The keys of queue arguments come first.
std::vector<const metadata::PolicyKey*> policy_keys();

}  // namespace warren::broker
