// Planned stops: a node notifies the others, hands over its leaderships and votes, and exits. The
// remaining nodes must continue without losing anything.

#include "tests/simulation/queue_witness.h"
#include "tests/simulation/queues.h"

namespace warren::simulation {

namespace {

constexpr Micros kLook = 20'000;  ///< as ClusterService has them
constexpr Micros kHandOver = 5'000'000;
constexpr Micros kTellAgain = 500'000;
constexpr Micros kGoesOn = 5'000'000;   ///< the others have found a leader by then
constexpr Micros kSettled = 4'000'000;  ///< a node that runs this long has all its votes

}  // namespace

/// What `at` hears of `other` when it asks: as ClusterService::keep_brief.
void Queues::ask_whether_it_rests(Host& at, Host& other) {
  const Micros way = network_.distance_us + world_.prng.between(300, 20'000);
  world_.after(way, [this, &at, &other, way, life = at.life, id = other.id] {
    if (!other.up() || other.id != id) return;  // no answer
    const bool rests = other.resting.contains(id);
    world_.after(way, [this, &at, life, id, rests] {
      if (life != at.life || at.resting.contains(id) == rests) return;
      rests ? void(at.resting.insert(id)) : void(at.resting.erase(id));
      on(at, [&at] { at.groups->members_changed(); });
    });
  });
}

/// The node and its peers poll each other, so at least one of two nodes that stop together learns
/// of the other.
void Queues::say_that_it_rests(Host& host) {
  for (const auto& other : hosts_)
    if (other.get() != &host && other->up()) {
      ask_whether_it_rests(*other, host);
      ask_whether_it_rests(host, *other);
    }
}

/// As ClusterService::hand_over.
void Queues::stop_as_planned(Host& host, Micros away) {
  if (!host.awake() || host.resting.contains(host.id) || calm_) return;
  world_.trace("n{} is to stop", host.id.value);
  ++disturbances_;
  host.served.clear();
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}})
    if (leader_of(uid) != nullptr) host.served.insert(uid);
  host.resting.insert(host.id);
  on(host, [&host] { host.groups->members_changed(); });
  say_that_it_rests(host);
  const Micros heard = 2 * network_.distance_us + world_.prng.between(5'000, 60'000);
  world_.after(heard, [this, &host, away, life = host.life, until = world_.now() + kHandOver] {
    if (life == host.life) await_next_leaders(host, away, until);
  });
}

void Queues::await_next_leaders(Host& host, Micros away, Micros until) {
  bool leads = false;
  on(host, [&] { leads = host.groups->hand_leaders_over(); });
  if (!leads || world_.now() >= until)
    return await_handed_over(host, away, world_.now() + kHandOver);
  world_.after(kLook, [this, &host, away, until, life = host.life] {
    if (life == host.life) await_next_leaders(host, away, until);
  });
}

void Queues::await_handed_over(Host& host, Micros away, Micros until) {
  const std::size_t left = host.groups->votes_to_give();
  if (left == 0 || world_.now() >= until) return end_as_planned(host, away, left);
  const Micros rest = until - world_.now();
  if (rest / kTellAgain != (rest + kLook) / kTellAgain) say_that_it_rests(host);
  world_.after(kLook, [this, &host, away, until, life = host.life] {
    if (life == host.life) await_handed_over(host, away, until);
  });
}

/// Another node has a copy, and does not stop: the queue is to go on there.
bool Queues::somebody_stays(const Host& host, QueueUid uid) const {
  const auto* def = host.broker->catalogue().find_queue(uid);
  return std::ranges::any_of(hosts_, [&](const auto& other) {
    const raft::Core* core = other->awake() ? other->replica->core(uid) : nullptr;
    return other.get() != &host && core != nullptr && core->config().is_member(other->id) &&
           def->has_copy(other->id.value) && !other->resting.contains(other->id) &&
           world_.now() - other->started_at > kSettled;
  });
}

/// As App::stop and finish_stop.
void Queues::end_as_planned(Host& host, Micros away, std::size_t left) {
  std::vector<QueueUid> go_on;
  for (const QueueUid uid : host.served)
    if (somebody_stays(host, uid)) go_on.push_back(uid);
  // Only a cluster without other faults is sure to take the votes over.
  if (!planned_ && !(witness_ && witness_->expects_hand_over())) go_on.clear();
  // Over a long way the copies of those who were away may not be ready in time.
  if (left != 0 && go_on.size() == 2 && network_.distance_us == 0)
    throw Violation{"votes-are-taken",
                    fmt::format("n{} ends with {} votes that nobody took", host.id.value, left)};
  if (left != 0) go_on.clear();
  on(host, [&host] {
    host.groups->hand_leaders_over();
    host.turn_due = true;
  });
  on(host, [&host] { host.groups->flush_before_stop(); });
  host.stop(false);
  ++stopped_;
  ++disturbances_;
  world_.after(calm_ ? 1 : away, [&host] { host.start(); });
  const int patience =
      network_.distance_us == 0 ? 1 : 4;  // a lagging node needs longer over a slow network
  world_.after(
      patience * kGoesOn, [this, go_on = std::move(go_on), stops = disturbances_, id = host.id] {
        if (stops != disturbances_ || calm_) return;
        went_on_ += go_on.size();
        for (const QueueUid uid : go_on)
          if (leader_of(uid) == nullptr)
            throw Violation{"others-go-on", fmt::format("q{} has no leader since n{} stopped; {}",
                                                        uid, id.value, describe(uid))};
      });
}

}  // namespace warren::simulation
