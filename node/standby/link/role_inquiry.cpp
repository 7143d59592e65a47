#include "node/standby/link/role_inquiry.h"

#include <algorithm>
#include <utility>

namespace warren::standby {

RoleInquiry::RoleInquiry(SiteEnv& env) : env_(env), ticked_at_(env.steady_ms()) {
  const metadata::SiteDef& site = env.catalogue().cluster().site;
  if (site.passive() || site.key.empty()) return;
  for (KnownStandby& standby : known_standbys(env.catalogue())) {
    // The addresses at which this cluster once followed the other one are known to work.
    if (standby.id == site.peer_id && !site.addresses.empty()) standby.addresses = site.addresses;
    Question& question = open_.emplace_back(Question{std::move(standby)});
    for (const std::string& address : question.standby.addresses)
      question.probes.push_back({address});
    env.log().info(LogArea::cluster, "standby: asking '{}' whether it has been promoted",
                   question.standby.name);
  }
}

void RoleInquiry::heard_from(const std::string& id) {
  std::erase_if(open_, [&id](const Question& question) { return question.standby.id == id; });
}

bool RoleInquiry::tick() {
  if (env_.catalogue().cluster().site.passive()) return false;
  for (auto at = open_.begin(); at != open_.end();)
    at = is_answered(*at) ? open_.erase(at) : at + 1;
  if (successor_ && fence_own_cluster(*successor_)) return true;
  // A node that is busy with its own recovery has not listened during that time.
  constexpr Millis kTickMaxMs = 100;
  const Millis now = env_.steady_ms();
  waited_ += std::min(now - std::exchange(ticked_at_, now), kTickMaxMs);
  if (waited_ < kWaitMs) return !open_.empty();
  for (const Question& question : std::exchange(open_, {}))
    env_.log().warning(
        LogArea::cluster,
        "standby: '{}' has not answered within {} s, so this node serves clients. If "
        "that cluster has been promoted, keep clients away from this one",
        question.standby.name, kWaitMs / 1000);
  return false;
}

/// A failed address is tried again, because the other cluster may be starting too.
bool RoleInquiry::is_answered(Question& question) {
  constexpr Millis kAskAgainMs = 250;
  const metadata::ClusterDef& own = env_.catalogue().cluster();
  bool answered = false;
  for (Probe& probe : question.probes) {
    if (probe.connection && probe.connection->failure() != nullptr) {
      probe.connection.reset();
      probe.dial_at = env_.steady_ms() + kAskAgainMs;
    }
    if (!probe.connection && env_.steady_ms() >= probe.dial_at)
      probe.connection = std::make_unique<PeerConnection>(env_, probe.address, own.site.key);
    const Hello* other = probe.connection ? probe.connection->hello() : nullptr;
    if (other == nullptr || other->id != question.standby.id) continue;
    answered = true;
    if (fenced_by(own, *other, {})) successor_ = Successor{*other, question.standby.addresses};
  }
  return answered;
}

/// Returns true until the fence is committed. No time limit applies, because the node knows that
/// its clients' messages would be lost.
bool RoleInquiry::fence_own_cluster(const Successor& successor) {
  auto fenced = fenced_by(env_.catalogue().cluster(), successor.hello, successor.addresses);
  if (!fenced) return false;  // An operator has made this cluster the primary again.
  if (std::exchange(committing_, true)) return true;
  const auto committed = [this, alive = std::weak_ptr(alive_),
                          name = successor.hello.name](const Result<void>& result) {
    constexpr Millis kLogEveryMs = 30'000;
    if (alive.expired()) return;
    committing_ = false;
    if (result || env_.steady_ms() < log_failure_at_) return;
    log_failure_at_ = env_.steady_ms() + kLogEveryMs;
    env_.log().warning(LogArea::cluster,
                       "standby: '{}' has been promoted, and this node waits until its own cluster "
                       "is fenced: {}",
                       name, result.error().text);
  };
  change_site(env_, std::move(*fenced), committed);
  return true;
}

}  // namespace warren::standby
