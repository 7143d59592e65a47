#include "node/standby/link/promotion_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "node/standby/link/frontier.h"
#include "node/standby/link/peer_records.h"

namespace warren::standby {
namespace {

bool is_current_primary(const Hello& other, const metadata::SiteDef& own) {
  return other.epoch >= own.epoch && (other.role == metadata::SiteRole::primary ||
                                      other.role == metadata::SiteRole::handing_over);
}

}  // namespace

PromotionCheck::PromotionCheck(SiteEnv& env)
    : env_(env),
      began_(env.steady_ms()),
      search_(env, env.catalogue().cluster().site.peer_id,
              {.on_failure = [this](const std::string& address, const Error& why) {
                failed_addresses_.insert(address);
                if (why.code == Errc::unauthenticated) rejecting_address_ = address;
              }}) {}

Result<bool> PromotionCheck::tick(Millis link_answered_until) {
  const metadata::SiteDef& site = env_.catalogue().cluster().site;
  const std::vector<std::string> addresses = addresses_of(env_.catalogue(), site.peer_id);
  const auto found = search_.tick(addresses);
  if (link_answered_until > began_ || (found && is_current_primary(*found->hello(), site)))
    return make_error(
        Errc::conflict,
        fmt::format("the primary '{}' still answers. 'standby switchover' swaps the roles "
                    "without a loss; 'standby promote --force' takes over at once",
                    site.peer_name));
  const auto has_failed = [this](const auto& address) {
    return failed_addresses_.contains(address);
  };
  const bool have_all_failed =
      link_answered_until == kNever && std::ranges::all_of(addresses, has_failed);
  if (!have_all_failed && env_.steady_ms() - began_ < kWaitMs) return false;
  if (rejecting_address_.empty()) return true;
  return make_error(
      Errc::conflict,
      fmt::format("the node at {} has another credential, so the primary '{}' may still serve "
                  "clients and cannot be fenced. Run 'standby follow' with the new credential, or "
                  "add --force if the primary is lost",
                  rejecting_address_, site.peer_name));
}

}  // namespace warren::standby
