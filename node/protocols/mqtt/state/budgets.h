#pragma once
// The limits of the MQTT state that the cluster keeps. A node checks a change against its own
// limits before it proposes the change. Pure.

#include <cstdint>

#include "base/defaults.h"
#include "base/result.h"

namespace warren::metadata {
class Catalogue;
struct ChangeClientState;
}  // namespace warren::metadata

namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

/// Bytes in all virtual hosts together.
struct StateBytes {
  std::uint64_t retained{0};
  std::uint64_t sessions{0};  ///< with wills and QoS 2 messages in flight
};

inline constexpr StateBytes kDefaultBudgets{defaults::kMqttStateBytes, defaults::kMqttStateBytes};

StateBytes used_bytes(const metadata::Catalogue& catalogue);
/// Requires: install_sessions() has been called.
StateBytes budgets_of(Broker& broker);

/// Errors: exhausted, if the change makes the state grow beyond a budget.
Result<void> check_budget(const metadata::Catalogue& catalogue,
                          const metadata::ChangeClientState& change, StateBytes budgets);
/// Checks against the catalogue, the budgets and the memory of this broker.
Result<void> check_budget(Broker& broker, const metadata::ChangeClientState& change);

/// Checks a client's change against the limits of its virtual host. It also adds those limits to
/// the change, so that they hold when other changes are committed first. Errors: exhausted.
Result<void> apply_vhost_limits(const metadata::Catalogue& catalogue,
                                metadata::ChangeClientState& change);
/// Adds the retained message of a will to `change`, which must not fail for lack of room. The
/// message is left out if it exceeds the budget or the limit of the virtual host.
void add_if_room(Broker& broker, metadata::ChangeClientState retaining,
                 metadata::ChangeClientState& change);

}  // namespace warren::broker::mqtt_state
