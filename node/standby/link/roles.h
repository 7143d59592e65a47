#pragma once
// The rules by which a cluster changes its role. Each function returns the role that the caller
// then commits with change_site(). Pure.

#include <cstdint>
#include <string>
#include <vector>

#include "node/standby/link/site_env.h"

namespace warren::standby {

inline constexpr std::uint64_t kLinkVersion = 1;

/// The greeting in which a cluster describes itself when a connection begins.
struct Hello {
  std::string id, name;
  metadata::SiteRole role{metadata::SiteRole::primary};
  std::uint64_t epoch{0};
  std::string peer_id, peer_name;
  std::vector<std::string> flags;
};

Hello hello_of(const metadata::ClusterDef& cluster);
Body encode_hello(const Hello& hello);
/// Errors: unsupported (no common version), corruption.
Result<Hello> decode_hello(const Body& body);

/// Whether this cluster may copy the other one. Errors: invalid_argument (it is this cluster),
/// conflict (it is no primary, or an outdated one), unsupported (feature flags).
Result<void> may_copy(const metadata::ClusterDef& own, const Hello& other);

/// Names something that following a primary would delete, or returns "" if there is nothing.
std::string first_own_object(const metadata::Catalogue& catalogue);

/// The role of a cluster that follows `primary`. A standby of that cluster keeps its copy.
metadata::SiteDef following(metadata::SiteDef site, const Hello& primary);

/// Whether `other` was this standby's primary and has made it its successor in a switchover.
bool has_handed_over(const metadata::ClusterDef& own, const Hello& other);

/// The role after a promotion. With `fence`, the former primary must still be told of it.
metadata::SiteDef promoted(metadata::SiteDef site, bool fence);

/// The role of a former standby that has nothing to do with its primary any more.
metadata::SiteDef detached(const metadata::SiteDef& site);

/// The role of a cluster that hears from `successor` that it was promoted. It is unchanged if this
/// cluster serves no clients anyway. Errors: conflict, if this cluster is the more recent primary.
Result<metadata::SiteDef> fenced_by(const metadata::ClusterDef& own, const Hello& successor,
                                    std::vector<std::string> addresses);

/// The value of QueueDef::source in a standby's copy of the primary's queue `uid`. It is never 0.
std::uint64_t source_of(const metadata::SiteDef& site, metadata::QueueUid uid);

}  // namespace warren::standby
