#include "node/standby/link/roles.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/encoding.h"
#include "node/broker/definitions/admission.h"

namespace warren::standby {

using metadata::SiteDef;
using metadata::SiteRole;

Hello hello_of(const metadata::ClusterDef& cluster) {
  const SiteDef& site = cluster.site;
  return {cluster.id,   cluster.name,   site.role,    site.epoch,
          site.peer_id, site.peer_name, cluster.flags};
}

Body encode_hello(const Hello& hello) {
  return {{{"version_min", kLinkVersion},
           {"version_max", kLinkVersion},
           {"id", to_hex(hello.id)},
           {"name", hello.name},
           {"role", static_cast<int>(hello.role)},
           {"epoch", hello.epoch},
           {"peer_id", to_hex(hello.peer_id)},
           {"peer_name", hello.peer_name},
           {"flags", to_json_array(hello.flags)}}};
}

Result<Hello> decode_hello(const Body& body) {
  const json::object& fields = body.fields;
  if (number_in(fields, "version_min") > kLinkVersion ||
      number_in(fields, "version_max") < kLinkVersion)
    return make_error(Errc::unsupported,
                      "the two clusters have no version of the standby protocol in common; "
                      "upgrade the older one");
  const auto id = from_hex(text_in(fields, "id"));
  const auto peer_id = from_hex(text_in(fields, "peer_id"));
  const std::uint64_t role = number_in(fields, "role");
  if (!id || id->empty() || !peer_id || role > static_cast<std::uint64_t>(SiteRole::fenced))
    return make_error(Errc::corruption, "the other cluster's greeting is malformed");
  return Hello{*id,
               text_in(fields, "name"),
               static_cast<SiteRole>(role),
               number_in(fields, "epoch"),
               *peer_id,
               text_in(fields, "peer_name"),
               texts_in(fields, "flags")};
}

Result<void> may_copy(const metadata::ClusterDef& own, const Hello& other) {
  if (other.id == own.id)
    return make_error(Errc::invalid_argument,
                      "a cluster cannot follow itself: the address belongs to this cluster");
  if (other.role == SiteRole::standby)
    return make_error(Errc::conflict, fmt::format("'{}' is not a primary: it is a standby of '{}'",
                                                  other.name, other.peer_name));
  if (other.role == SiteRole::fenced)
    return make_error(Errc::conflict, fmt::format("'{}' is not a primary: '{}' has taken its place",
                                                  other.name, other.peer_name));
  if (other.id == own.site.peer_id && other.epoch < own.site.epoch)
    return make_error(
        Errc::conflict,
        fmt::format("'{}' is an outdated primary: it is in epoch {}, and this cluster in epoch {}",
                    other.name, other.epoch, own.site.epoch));
  for (const std::string& flag : other.flags)
    if (std::ranges::count(own.flags, flag) == 0)
      return make_error(
          Errc::unsupported,
          fmt::format("the feature flag {} is enabled on '{}' and not on this cluster; upgrade "
                      "this cluster if necessary, and enable the flag",
                      flag, other.name));
  return {};
}

std::string first_own_object(const metadata::Catalogue& catalogue) {
  for (const auto& [name, vhost] : catalogue.vhosts()) {
    const auto in_vhost = [&in = name](const char* kind, const std::string& object) {
      return fmt::format("{} '{}' in vhost '{}'", kind, object, in);
    };
    if (!vhost.queues.empty()) return in_vhost("queue", vhost.queues.begin()->first);
    for (const auto& [exchange, def] : vhost.exchanges)
      if (!exchange.empty() && !exchange.starts_with("amq.")) return in_vhost("exchange", exchange);
    for (const auto* policies : {&vhost.policies, &vhost.operator_policies})
      if (!policies->empty()) return in_vhost("policy", policies->begin()->first);
  }
  if (catalogue.vhosts().size() > 1)
    return fmt::format("vhost '{}'", catalogue.vhosts().rbegin()->first);
  for (const auto& parameter : catalogue.parameters())
    if (!broker::is_local_parameter(parameter.vhost, parameter.name))
      return fmt::format("parameter '{}'", parameter.name);
  return {};
}

SiteDef following(SiteDef site, const Hello& primary) {
  if (site.role != SiteRole::standby || site.peer_id != primary.id || site.epoch != primary.epoch) {
    site.copies_since = site.revision + 1;
    site.complete_until_ms = 0;
  }
  site.role = SiteRole::standby;
  site.epoch = primary.epoch;
  site.peer_id = primary.id;
  site.peer_name = primary.name;
  site.fencing = false;
  return site;
}

bool has_handed_over(const metadata::ClusterDef& own, const Hello& other) {
  return own.site.role == SiteRole::standby && other.id == own.site.peer_id &&
         other.role == SiteRole::standby && other.peer_id == own.id && other.epoch > own.site.epoch;
}

SiteDef promoted(SiteDef site, bool fence) {
  site.role = SiteRole::primary;
  site.fencing = fence;
  ++site.epoch;
  return site;
}

SiteDef detached(const SiteDef& site) {
  SiteDef alone;
  alone.revision = site.revision;
  return alone;
}

Result<SiteDef> fenced_by(const metadata::ClusterDef& own, const Hello& successor,
                          std::vector<std::string> addresses) {
  SiteDef site = own.site;
  if (successor.role != SiteRole::primary || successor.peer_id != own.id)
    return make_error(Errc::conflict,
                      fmt::format("'{}' has not taken over from '{}'", successor.name, own.name));
  if (site.role == SiteRole::standby || site.role == SiteRole::fenced) return site;
  if (successor.epoch <= site.epoch)
    return make_error(Errc::conflict,
                      fmt::format("'{}' is a primary in epoch {}, and '{}' in "
                                  "epoch {}",
                                  own.name, site.epoch, successor.name, successor.epoch));
  site.role = SiteRole::fenced;
  site.epoch = successor.epoch;
  site.peer_id = successor.id;
  site.peer_name = successor.name;
  site.addresses = std::move(addresses);
  site.fencing = false;
  site.complete_until_ms = 0;
  return site;
}

std::uint64_t source_of(const SiteDef& site, metadata::QueueUid uid) {
  // For one value of copies_since, different uids (which are below 2^62) give different results.
  constexpr std::uint64_t kOddSpread = 0x9E3779B97F4A7C15;
  return ((site.copies_since * kOddSpread + uid) << 1) | 1;
}

}  // namespace warren::standby
