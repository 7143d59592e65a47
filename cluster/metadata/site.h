#pragma once
// The role of a cluster towards another cluster: primary or standby. It is part of the cluster's
// row, and stays at its default until the cluster has a standby or a primary.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::metadata {

enum class SiteRole : std::uint8_t {
  primary = 0,
  handing_over = 1,  ///< a primary that has stopped serving for a switchover to `peer_id`
  standby = 2,       ///< copies `peer_id`
  fenced = 3,        ///< a former primary that has learned that `peer_id` took its place
};

struct SiteDef {
  /// Counts the changes. A change names the revision after the one that it was made from.
  std::uint64_t revision{0};
  SiteRole role{SiteRole::primary};
  /// Grows with each promotion. Of two primaries, the one with the lower epoch is outdated.
  std::uint64_t epoch{0};
  std::string key;  ///< the secret of the link between the clusters; "" = there is no credential
  /// The other cluster. For a primary it is the cluster that it took over from, if any.
  std::string peer_id, peer_name;
  std::vector<std::string> addresses;  ///< host:port of the other cluster's nodes
  bool fencing{false};                 ///< the peer may not know yet that this cluster was promoted
  /// A standby has everything that its primary had at this wall time. It is recorded now and then,
  /// without a new revision.
  std::int64_t complete_until_ms{0};
  /// The revision with which a standby began to copy this peer in this epoch. Queues from before
  /// that are copied anew.
  std::uint64_t copies_since{0};

  /// A passive cluster serves no clients, and its queues do nothing by themselves.
  bool passive() const { return role != SiteRole::primary; }
  bool operator==(const SiteDef&) const = default;
};

const char* site_role_name(SiteRole role);

/// Tells a client or an operator why a passive cluster refuses a request.
std::string site_refusal(const SiteDef& site);

/// Compare and swap. `wanted` has the next revision, or it equals `known` apart from
/// `complete_until_ms`. The second form lets a batch of commands depend on the role.
/// Errors: conflict.
Result<SiteDef> site_after(const SiteDef& known, SiteDef wanted);

}  // namespace warren::metadata
