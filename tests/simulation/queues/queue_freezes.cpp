#include "tests/simulation/queues/queue_freezes.h"

#include <utility>

#include "tests/simulation/protocols/worlds.h"

namespace warren::simulation {

void Queues::Freezes::on_deletion_prepared(const Host& host) {
  if (std::exchange(last_prepared_, all_.passing_) == all_.passing_) return;
  all_.world_.after(1, [this, &host] {
    if (all_.calm_ || !host.awake() || all_.world_.prng.chance(1, 4)) return;
    all_.inject({.kind = FaultKind::pause,
                 .a = static_cast<std::uint64_t>(host.slot),
                 .ms = all_.world_.prng.between(2'000, 6'000)});
  });
}

/// The key of such an announcement is 'c' and the client id. A node ignores a key of another kind.
void Queues::Freezes::censor(std::string& frame) const {
  if (!loses_owners_) return;
  const std::string key = 'c' + std::string(kRoamerId);
  for (auto at = frame.find(key); at != std::string::npos; at = frame.find(key, at))
    frame[at] = 'x';
}

}  // namespace warren::simulation
