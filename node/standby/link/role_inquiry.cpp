#include "node/standby/link/role_inquiry.h"

#include <algorithm>
#include <utility>

namespace warren::standby {

RoleInquiry::RoleInquiry(SiteEnv& env) : env_(env), ticked_at_(env.steady_ms()) {
  const metadata::SiteDef& site = env.catalogue().cluster().site;
  if (site.passive() || site.key.empty()) return;
  for (KnownStandby& standby : known_standbys(env.catalogue())) {
    standby.addresses = addresses_of(env.catalogue(), standby.id);
    auto search = std::make_unique<PeerSearch>(env, standby.id, PeerSearch::Options());
    const Question& question = open_.emplace_back(Question{std::move(standby), std::move(search)});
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
  bool answered = false;
  while (const auto found = question.search->tick(question.standby.addresses)) {
    answered = true;
    if (fenced_by(env_.catalogue().cluster(), *found->hello(), {}))
      successor_ = Successor{*found->hello(), question.standby.addresses};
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
