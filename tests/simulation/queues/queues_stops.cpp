// Planned stops: a node notifies the others, hands over its leaderships and votes, and exits. The
// remaining nodes must continue without losing anything.

#include "tests/simulation/queues/queues_stops.h"

#include "tests/simulation/queues/queue_witness.h"

namespace warren::simulation {

namespace {

constexpr Micros kGoesOn = 5'000'000;   ///< the others have found a leader by then
constexpr Micros kSettled = 4'000'000;  ///< a node that runs this long has all its votes

}  // namespace

Queues::Decisions::Decisions(Queues::Host& host)
    : PartialNode(host.clock),
      host_(host),
      table_({host.id,
              host.clock,
              *host.replica,
              [&host]() -> const metadata::Catalogue& { return host.broker->catalogue(); },
              {}}) {}

void Queues::Decisions::after(Millis delay, std::function<void()> work) {
  host_.all.world_.after(delay * 1000, [&host = host_, life = host_.life, work = std::move(work)] {
    if (life == host.life) host.all.on(host, work);
  });
}

void Queues::Decisions::rest() {
  host_.resting.insert(host_.id);
  host_.broker->queues().dead_letters().hold_back_all();
  host_.groups->members_changed();
}

void Queues::Decisions::tell_members(Millis, std::function<void()> done) {
  Queues& all = host_.all;
  all.say_that_it_rests(host_);
  after(2 * all.network_.distance_us / 1000 + all.world_.prng.between(5, 60), std::move(done));
}

/// What `at` hears of `other` when it asks: as PeerStatus::keep_brief.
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

void Queues::stop_as_planned(Host& host, Micros away) {
  if (!host.awake() || host.resting.contains(host.id) || calm_) return;
  world_.trace("n{} is to stop", host.id.value);
  ++disturbances_;
  host.served.clear();
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}})
    if (leader_of(uid) != nullptr) host.served.insert(uid);
  host.stopping = std::make_shared<Decisions>(host);
  lifecycle::VoteHandOver& hand_over = host.stopping->vote_hand_over();
  hand_over.set_app_started(true);
  hand_over.start([this, &host, &hand_over, away] {
    // The process cannot end inside its own step.
    world_.after(0, [this, &host, away, life = host.life, left = hand_over.votes_to_give()] {
      if (life == host.life) end_as_planned(host, away, left);
    });
  });
  host.after_step();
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

/// The queues without a leader in which the host has lost its vote while it was away. It cannot
/// learn that, and therefore still tries to hand the vote over.
std::size_t Queues::stale_votes(const Host& host) {
  std::size_t count = 0;
  host.broker->catalogue().find_vhost("/")->each_queue([&](const metadata::QueueDef& def) {
    const raft::Core* own = host.replica->core(def.uid);
    if (own == nullptr || !own->config().is_voter(host.id) || leader_of(def.uid) != nullptr) return;
    count += std::ranges::any_of(hosts_, [&](const auto& other) {
      const raft::Core* core = other->up() ? other->replica->core(def.uid) : nullptr;
      return core != nullptr && core->log().last_index() > own->log().last_index() &&
             !core->config().is_voter(host.id);
    });
  });
  return count;
}

/// As App::stop and finish_stop.
void Queues::end_as_planned(Host& host, Micros away, std::size_t left) {
  std::vector<QueueUid> go_on;
  for (const QueueUid uid : host.served)
    if (somebody_stays(host, uid)) go_on.push_back(uid);
  // Only a cluster without other faults is sure to take the votes over.
  if (!planned_ && !(witness_ && witness_->expects_hand_over())) go_on.clear();
  // Over a long way the copies of those who were away may not be ready in time.
  if (left > stale_votes(host) && go_on.size() == 2 && network_.distance_us == 0) {
    std::string text = fmt::format("n{} ends with {} votes that nobody took", host.id.value, left);
    host.broker->catalogue().find_vhost("/")->each_queue(
        [&](const metadata::QueueDef& def) { text += "\n  " + describe(def.uid); });
    throw Violation{"votes-are-taken", text};
  }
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
