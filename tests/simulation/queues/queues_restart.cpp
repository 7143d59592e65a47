// The last part of every run of the queues: all nodes lose power with messages in their queues,
// start again, and must deliver everything that they confirmed.

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

/// Leaves messages in the queue: the client's consumer takes nothing more.
void Queues::Client::leave_backlog() {
  full_ = true;
  if (!all_.truth(uid_).is_deleted()) publish(3);
}

void Queues::leave_backlogs() {
  const Micros round_trips = 100'000 + 8 * network_.distance_us;
  for (auto& host : hosts_)
    on(*host, [&host] {
      for (auto& client : host->clients) client->leave_backlog();
    });
  world_.run(world_.now() + round_trips);
}

void Queues::restart_all() {
  leave_backlogs();
  // Some nodes start from a fresh checkpoint, and the others from their logs.
  for (auto& host : hosts_)
    if (world_.prng.chance(2, 3)) on(*host, [&host] { host->replica->write_checkpoints([] {}); });
  world_.run(world_.now() + world_.prng.between(0, 20'000));
  world_.trace("all nodes restart");
  for (auto& host : hosts_) host->stop(true);
  for (auto& host : hosts_)
    world_.after(world_.prng.between(0, 300'000), [&host] { host->start(); });
}

/// Reads the queues of QueueKinds, and goes on for a while: a duplicate may come last.
void Queues::read_kinds(Micros within) {
  constexpr Micros kAfterLast = 1'000'000;
  const Micros end = world_.now() + within;
  kinds_->begin_final_read();
  for (Micros complete_since = world_.now(); world_.now() < complete_since + kAfterLast;) {
    if (Host* host = anybody()) on(*host, [this, host] { kinds_->read_all(host->slot); });
    world_.run(world_.now() + 50'000);
    const std::string missing = kinds_->missing();
    if (missing.empty()) continue;
    if (world_.now() >= end) throw Violation{"confirmed-comes", missing};
    complete_since = world_.now();
  }
}

}  // namespace warren::simulation
