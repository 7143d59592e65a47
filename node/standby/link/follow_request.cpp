#include "node/standby/link/follow_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "base/text.h"

namespace warren::standby {

FollowRequest::FollowRequest(SiteEnv& env, Options options, Done done)
    : env_(env), options_(std::move(options)), done_(std::move(done)) {
  if (auto begun = begin(); !begun) done_(begun);
}

Result<void> FollowRequest::begin() {
  auto addresses = normal_addresses(options_.addresses);
  if (!addresses) return addresses.error();
  options_.addresses = std::move(*addresses);
  if (options_.addresses.empty())
    return make_error(Errc::invalid_argument, "name at least one node of the primary");
  const std::vector<std::string> own = env_.own_addresses();
  for (const std::string& address : options_.addresses)
    if (std::ranges::count(own, address) != 0)
      return make_error(Errc::invalid_argument,
                        "a cluster cannot follow itself: " + address + " is one of its nodes");
  key_ = env_.catalogue().cluster().site.key;
  if (!options_.credential.empty()) {
    auto key = key_of_credential(options_.credential);
    if (!key) return key.error();
    key_ = std::move(*key);
  }
  if (key_.empty())
    return make_error(Errc::invalid_argument,
                      "the primary's credential is needed: save the output of 'rabbitmqctl "
                      "standby credential' there, and name the file with --credential-file");
  for (const std::string& address : options_.addresses)
    probes_.push_back(std::make_unique<PeerConnection>(env_, address, key_));
  return {};
}

bool FollowRequest::tick() {
  if (probes_.empty()) return false;
  for (const auto& probe : probes_) {
    if (probe->hello() == nullptr) continue;
    auto site = decide(*probe->hello());
    site ? change_site(env_, std::move(*site), done_) : done_(site.error());
    return false;
  }
  Error all =
      make_error(Errc::unavailable, "no node of the primary can be followed", Cause::several_lines);
  for (const auto& probe : probes_) {
    if (probe->failure() == nullptr) return true;
    if (probe->failure()->code == Errc::unauthenticated) all.code = Errc::unauthenticated;
    all.text += "\n  " + one_line(probe->failure()->text);
  }
  done_(all);
  return false;
}

Result<metadata::SiteDef> FollowRequest::decide(const Hello& primary) const {
  const metadata::ClusterDef& own = env_.catalogue().cluster();
  if (auto allowed = may_copy(own, primary); !allowed) return allowed.error();
  if (own.site.role == metadata::SiteRole::handing_over)
    return make_error(Errc::conflict, metadata::site_refusal(own.site));
  metadata::SiteDef site = following(own.site, primary);
  if (site.copies_since != own.site.copies_since && !options_.discard_data)
    if (const std::string object = first_own_object(env_.catalogue()); !object.empty())
      return make_error(
          Errc::conflict,
          fmt::format("this cluster is not empty: it has {}. Following '{}' deletes all its "
                      "definitions and messages. Save them with 'rabbitmqctl backup create FILE' "
                      "if you need them, and add --discard-data",
                      object, primary.name));
  site.key = key_;
  site.addresses = options_.addresses;
  return site;
}

}  // namespace warren::standby
