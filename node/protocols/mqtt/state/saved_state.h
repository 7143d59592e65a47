#pragma once
// Sessions and retained messages as a backup keeps them (docs/reference/backup-format.md). Wills
// and QoS 2 packet ids belong to a moment of one cluster, and are left out. Pure.

#include <boost/json/object.hpp>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "cluster/metadata/client_state.h"

namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

/// Whether a standby copies the entry with this key.
bool is_copied_to_standby(std::string_view key);

/// Returns nothing for an entry that a backup leaves out.
std::optional<boost::json::object> saved_entry(const metadata::ClientStateEntry& entry);

/// Returns the change that restores a saved entry. The change is empty if the cluster has that
/// session or topic already. A session's expiry interval begins anew.
/// Errors: invalid_argument, exhausted, unsupported.
Result<metadata::ChangeClientState> restoring_change(Broker& broker,
                                                     const boost::json::object& saved);

}  // namespace warren::broker::mqtt_state
