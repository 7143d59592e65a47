// Queues with x-expires: how clients use them, and when they may be deleted.

#include "tests/simulation/queues/queue_freezes.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

using broker::Settle;

/// Some of those that pass.
void Queues::let_expire(metadata::QueueDef& def) {
  if (!world_.prng.chance(1, 3)) return;
  def.arguments.set("x-expires", FieldValue(world_.prng.between(2'000, 4'000)));
  if (world_.prng.chance(1, 2)) def.type = metadata::QueueType::classic;
}

/// All clients of such a queue first only consume, then only get and declare, and then leave it
/// alone.
void Queues::Client::use_at_times() {
  constexpr Micros kSpan = 5'000'000;
  const Micros span = all_.world_.now() / kSpan % 3;
  if (!held_.empty()) settle(0, Settle::ack);
  if (span == 0)
    consumer_ == 0 ? subscribe() : publish(1);
  else if (consumer_ != 0)
    leave();
  else if (span == 1)
    all_.world_.prng.chance(1, 2) ? get() : declare_again();
}

/// As ChannelTopology::on_queue_declare.
void Queues::Client::declare_again() {
  if (host().broker->queue_deleter().state(uid_) != broker::QueueDeleter::State::open) return;
  queue().touched();
  queue().ask_depth([this, began = all_.world_.now()](const auto& answer) {
    const bool renews = queue().def().type == metadata::QueueType::classic;
    if (renews && answer.error == broker::QueueError::none) all_.used(uid_, began);
  });
}

bool Queues::Client::surely_consumes(QueueUid uid) const {
  if (uid != uid_ || consumer_ == 0 || busy_) return false;
  return attached_at_ > std::max(all_.disturbed_at_, all_.truth(uid).led_since());
}

void Queues::used(QueueUid uid, Micros began) {
  if (uid == passing_) used_at_ = std::max(used_at_, began);
}

void Queues::watch_expiry(const Host& host) {
  if (!expires(passing_)) return;
  const broker::QueueDeleter& deleter = host.broker->queue_deleter();
  if (freezes_ && deleter.judges(passing_)) freezes_->on_deletion_prepared(host);
  if (deleter.state(passing_) == broker::QueueDeleter::State::open) return;
  if (closed_by_.emplace(passing_, host.life, host.slot).second) expired(passing_);
}

void Queues::expired(QueueUid uid) {
  const Millis unused = world_.now_ms() - used_at_ / 1000;
  world_.trace("q{} expires", uid);
  const auto fail = [uid](std::string why) {
    throw Violation{"used-queue-stays", fmt::format("q{} expires {}", uid, why)};
  };
  if (unused < expires_) fail(fmt::format("after {} ms without use, not {}", unused, expires_));
  for (const auto& host : hosts_)
    for (const auto& client : host->clients)
      if (client->surely_consumes(uid))
        fail(fmt::format("while a client of n{} consumes", host->id.value));
}

}  // namespace warren::simulation
