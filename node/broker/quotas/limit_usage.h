#pragma once
// Each limit of a virtual host or user, together with how much of it the cluster uses.

#include <cstdint>
#include <string>
#include <vector>

#include "node/broker/quotas/rate_limits.h"
#include "node/queues/view/figure.h"

namespace warren::broker {

class Broker;

struct LimitUsage {
  LimitScope scope{LimitScope::vhost};
  std::string name;   ///< of the virtual host or the user
  std::string limit;  ///< such as "max-queues"
  std::uint64_t value{0};
  Figure used{};
  std::uint64_t waiting{0};  ///< publishers, at a limit of the publish rate

  const char* scope_name() const { return scope == LimitScope::user ? "user" : "vhost"; }
};

/// The bytes that the leaders report for a virtual host. They are an estimate while one of its
/// queues has no leader.
Figure stored_bytes_of(Broker& broker, const std::string& vhost);

/// Order: virtual hosts before users, then by name and by limit. A negative limit is left out.
std::vector<LimitUsage> limit_usage(Broker& broker);

}  // namespace warren::broker
