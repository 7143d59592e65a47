#pragma once
// Metrics of exchanges and their bindings, as the catalogue has them: written in slices.

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/metadata/walk.h"
#include "node/http/metrics/metrics_objects.h"

namespace warren::http {

class TopologyMetrics {
 public:
  /// Requires: the node's app runs, also at each call of next().
  TopologyMetrics(server::Node& node, const ObjectQuery& query);
  /// Appends a few series. Returns false after the last.
  bool next(std::string& out);

 private:
  bool exchanges(std::string& out, std::string_view family, bool bindings);
  bool count_bindings();

  server::Node& node_;
  const std::vector<std::string> vhosts_;
  const bool names_, bindings_;
  int phase_{0};
  bool begun_{false};
  metadata::VhostWalk<> exchange_walk_;
  metadata::VhostWalk<metadata::BindingKey> binding_walk_;
  std::map<std::pair<std::string, std::string>, double> counts_;  ///< by vhost and exchange
};

}  // namespace warren::http
