#include "node/standby/link/standby_watch.h"

#include <utility>

#include "node/standby/link/peer_records.h"

namespace warren::standby {

StandbyWatch::StandbyWatch(SiteEnv& env, std::string standby_id)
    : env_(env), standby_id_(std::move(standby_id)) {}

void StandbyWatch::tick() {
  if (!connection_ || connection_->failure() != nullptr) connect();
  if (connection_ && !awaits_answer_ && env_.steady_ms() >= announce_at_) announce_members();
}

void StandbyWatch::connect() {
  if (!search_)
    search_ = std::make_unique<PeerSearch>(env_, standby_id_,
                                           PeerSearch::Options{.redial_ms = kIntervalMs});
  awaits_answer_ = false;
  connection_ = search_->tick(addresses_of(env_.catalogue(), standby_id_));
  if (connection_) search_.reset();
}

void StandbyWatch::announce_members() {
  awaits_answer_ = true;
  announce_at_ = env_.steady_ms() + kIntervalMs;
  connection_->greet(env_.catalogue().cluster());
  Body request;
  request.fields["addresses"] = to_json_array(env_.own_addresses());
  connection_->conversation().ask("members", std::move(request), [this](const Result<Body>&) {
    awaits_answer_ = false;
    fence_if_promoted();
  });
}

/// If the commit fails, the next announcement repeats it.
void StandbyWatch::fence_if_promoted() {
  const metadata::ClusterDef& own = env_.catalogue().cluster();
  const Hello* other = connection_->hello();
  if (other == nullptr) return;
  auto fenced = fenced_by(own, *other, addresses_of(env_.catalogue(), standby_id_));
  if (fenced && *fenced != own.site)
    change_site(env_, std::move(*fenced), [](const Result<void>&) {});
}

}  // namespace warren::standby
