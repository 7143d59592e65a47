#pragma once
// Reads and loads the MQTT sessions and retained messages of a backup, a page at a time.

#include <optional>
#include <string>

#include "node/ctl/backup/cluster_catalogue.h"

namespace warren::ctl {

/// Returns the entries of one virtual host, or of all.
Result<json::array> read_mqtt_state(ClusterLink& link, const std::optional<std::string>& vhost);
/// Sessions and topics that the cluster has already stay as they are.
Result<> load_mqtt_state(ClusterLink& link, const json::array& entries);

}  // namespace warren::ctl
