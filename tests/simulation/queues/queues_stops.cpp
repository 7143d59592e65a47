// Planned stops: a node notifies the others, hands over its leaderships and votes, and exits. The
// remaining nodes must continue without losing anything.

#include <algorithm>
#include <utility>

#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

namespace {

constexpr Micros kGoesOn = 5'000'000;   ///< the others have found a leader by then
constexpr Micros kSettled = 4'000'000;  ///< a node that runs this long has all its votes

}  // namespace

void Queues::stop_as_planned(Host& host, Micros away) {
  if (!host.awake() || host.stopping || calm_) return;
  world_.trace("n{} is to stop", host.id.value);
  ++disturbances_;
  host.served.emplace();
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}})
    if (leader_of(uid) != nullptr) host.served->insert(uid);
  host.stop_in_order([this, &host, away] {
    ++stopped_;
    world_.after(away, [&host] { host.start(); });
  });
}

/// Another node has a copy, and does not stop: the queue is to go on there.
bool Queues::somebody_stays(const Host& host, QueueUid uid) const {
  const auto* def = host.broker->catalogue().find_queue(uid);
  return std::ranges::any_of(hosts_, [&](const auto& other) {
    const raft::Core* core = other->awake() ? other->replica->core(uid) : nullptr;
    return other.get() != &host && core != nullptr && core->config().is_member(other->id) &&
           def->has_copy(other->id.value) && !other->stopping &&
           world_.now() - other->started_at > kSettled;
  });
}

/// The Raft groups without a leader in which the host has lost its vote while it was away. It
/// cannot learn that, and therefore still tries to hand the vote over.
std::size_t Queues::stale_votes(const Host& host) {
  return std::ranges::count_if(host.replica->groups(), [&](QueueUid uid) {
    const raft::Core& own = *host.replica->core(uid);
    if (!own.config().is_voter(host.id) || leader_of(uid) != nullptr) return false;
    return std::ranges::any_of(hosts_, [&](const auto& other) {
      const raft::Core* core = other->app != nullptr ? other->replica->core(uid) : nullptr;
      return core != nullptr && core->log().last_index() > own.log().last_index() &&
             !core->config().is_voter(host.id);
    });
  });
}

void Queues::check_hand_over(Host& host) {
  const std::size_t left = host.machine.process->votes_left_behind();
  std::vector<QueueUid> go_on;
  for (const QueueUid uid : *host.served)
    if (somebody_stays(host, uid)) go_on.push_back(uid);
  host.served.reset();
  // Only a cluster without other faults is sure to take the votes over.
  if (!planned_ && !(witness_ && witness_->expects_hand_over())) go_on.clear();
  // Over a long way the copies of those who were away may not be ready in time.
  if (left > stale_votes(host) && go_on.size() == 2 && network_.distance_us == 0) {
    std::string text = fmt::format("n{} ends with {} votes that nobody took", host.id.value, left);
    host.broker->catalogue().find_vhost("/")->each_queue(
        [&](const metadata::QueueDef& def) { text += "\n  " + describe(def.uid); });
    world_.throw_later({"votes-are-taken", text});
  }
  if (left != 0) go_on.clear();
  const int patience =
      network_.distance_us == 0 ? 1 : 4;  // a lagging node needs longer over a slow network
  world_.after(
      patience * kGoesOn, [this, go_on = std::move(go_on), stops = ++disturbances_, id = host.id] {
        if (stops != disturbances_ || calm_) return;
        went_on_ += go_on.size();
        for (const QueueUid uid : go_on)
          if (leader_of(uid) == nullptr)
            throw Violation{"others-go-on", fmt::format("q{} has no leader since n{} stopped; {}",
                                                        uid, id.value, describe(uid))};
      });
}

}  // namespace warren::simulation
