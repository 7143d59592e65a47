#pragma once
// A cursor over the counters of the exchanges of all virtual hosts.

#include <string>

#include "cluster/metadata/walk.h"
#include "node/broker/broker.h"

namespace warren::server {

class ExchangeCountsWalk {
 public:
  /// Calls `visit(vhost, exchange, counts)` for a few exchanges. Returns false at the end.
  template <class Visit>
  bool some(broker::Broker& broker, const Visit& visit) {
    constexpr std::size_t kPerStep = 32;
    const auto of_vhost = [&](const std::string& name, const auto& counts) {
      visit(vhost_, name, *counts);
    };
    if (const auto* runtime = broker.vhost(vhost_);
        runtime != nullptr && exchanges_.some(runtime->exchanges, kPerStep, of_vhost))
      return true;
    const auto next = broker.catalogue().vhosts().upper_bound(vhost_);
    if (next == broker.catalogue().vhosts().end()) return false;
    vhost_ = next->first;
    exchanges_ = {};
    return true;
  }

 private:
  std::string vhost_;
  metadata::Walk<std::string> exchanges_;
};

}  // namespace warren::server
