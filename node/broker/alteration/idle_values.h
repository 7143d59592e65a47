#pragma once
// Finds the values of an alteration that the queue would not obey. Pure.

#include <optional>
#include <string>

#include "node/broker/risks/queue_risks.h"

namespace warren::broker {

/// All texts are full sentences.
struct IdleValue {
  std::string reason, other_way;
  /// Declarations must match the value, or it is the application's own label.
  bool is_allowed{false};
};

/// No value if the queue obeys its argument `name`. Requires: the queue has this argument.
std::optional<IdleValue> find_idle_value(const std::string& name, const QueueWithPolicies& queue,
                                         const metadata::Catalogue& catalogue);

}  // namespace warren::broker
