#pragma once
// The metrics of backups and of the link to a standby cluster. They describe the whole cluster, so
// every node reports them, with the cluster's name as a label.

#include "node/http/metrics/metrics_text.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Writes nothing before the first backup. Requires: the app runs.
void put_last_backup(MetricsText& text, server::Node& node);
/// Requires: the app runs.
void put_standby(MetricsText& text, server::Node& node);

}  // namespace warren::http
