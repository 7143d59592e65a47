#pragma once
// Each limit of a virtual host or user, together with how much of it the cluster uses.

#include <cstdint>
#include <set>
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

/// The bytes that the leaders report for each virtual host. They are an estimate while one of its
/// queues has no leader. One object serves a whole listing, and must not outlive the turn.
class StoredBytes {
 public:
  explicit StoredBytes(Broker& broker);

  Figure of(const std::string& vhost) const;

 private:
  Broker& broker_;
  bool all_lack_a_leader_;  ///< This is assumed if many queues have no leader.
  std::set<std::string> lacking_a_leader_;
};

/// Order: virtual hosts before users, then by name and by limit. A negative limit is left out.
std::vector<LimitUsage> limit_usage(Broker& broker);

}  // namespace warren::broker
