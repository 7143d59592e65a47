#pragma once
// The limits of the MQTT state that the cluster keeps. A node checks a change against its own
// limits before it proposes the change. Pure.

#include <cstdint>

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

inline constexpr StateBytes kDefaultBudgets{256 << 20, 256 << 20};

StateBytes used_bytes(const metadata::Catalogue& catalogue);
/// Requires: install_sessions() has been called.
StateBytes budgets_of(Broker& broker);

/// Errors: exhausted, if the change makes the state grow beyond a budget; unsupported, without the
/// feature flag.
Result<void> check_budget(const metadata::Catalogue& catalogue,
                          const metadata::ChangeClientState& change, StateBytes budgets);
/// Checks against the catalogue and the budgets of this broker.
Result<void> check_budget(Broker& broker, const metadata::ChangeClientState& change);

}  // namespace warren::broker::mqtt_state
