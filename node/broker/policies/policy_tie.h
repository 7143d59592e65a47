#pragma once
// Policies of the same priority that match one queue or exchange, and the words for that. Pure.

#include <string>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::broker {

/// The policies belong to the catalogue, so a tie is valid only until that changes.
struct PolicyTie {
  const metadata::PolicyDef* winner{nullptr};
  /// In the order of their names. The list has at least one policy, and omits some if many tie.
  std::vector<const metadata::PolicyDef*> losers;
};

/// "the policies 'a' and 'b' tie at priority 0"
std::string name_tied_policies(const PolicyTie& tie);
/// The same, followed by the policy that applies and the keys that therefore have no effect.
std::string describe_tie(const PolicyTie& tie);

}  // namespace warren::broker
