#include "cluster/metadata/site.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::metadata {

const char* site_role_name(SiteRole role) {
  switch (role) {
    case SiteRole::primary: return "primary";
    case SiteRole::handing_over: return "handing_over";
    case SiteRole::standby: return "standby";
    case SiteRole::fenced: return "fenced";
  }
  return "unknown";
}

std::string site_refusal(const SiteDef& site) {
  if (site.role == SiteRole::handing_over)
    return fmt::format("this cluster is switching over to its standby '{}'", site.peer_name);
  if (site.role == SiteRole::fenced)
    return fmt::format("this cluster is a former primary; '{}' has taken its place",
                       site.peer_name);
  return fmt::format("this cluster is a standby of '{}'; use the primary, or promote this cluster",
                     site.peer_name);
}

Result<SiteDef> site_after(const SiteDef& known, SiteDef wanted) {
  if (wanted.revision == known.revision + 1) return wanted;
  const std::int64_t complete = std::max(known.complete_until_ms, wanted.complete_until_ms);
  wanted.complete_until_ms = known.complete_until_ms;
  if (wanted != known)
    return make_error(Errc::conflict, "the role of this cluster has changed in the meantime");
  wanted.complete_until_ms = complete;
  return wanted;
}

}  // namespace warren::metadata
