#include "node/app/recent_waits.h"

#include "cluster/metadata/walk.h"
#include "node/broker/broker.h"
#include "node/broker/wait_reason.h"

namespace warren::server {

namespace {

constexpr Millis kWaitRememberedMs = 2'500;

}  // namespace

void RecentWaits::tick(broker::Broker& broker) {
  constexpr std::size_t kClientsPerStep = 128;
  if (!look_.expired() || (broker.sessions().empty() && seen_.empty())) return;
  const auto look = std::make_shared<char>();
  look_ = look;
  broker.env().in_slices(
      "waits", [this, &broker, look, walk = metadata::Walk<std::uint64_t>()]() mutable {
        const Millis now = broker.steady_ms();
        if (walk.some(broker.sessions(), kClientsPerStep,
                      [&](std::uint64_t, const broker::Client* client) { look_at(*client, now); }))
          return true;
        std::erase_if(seen_,
                      [now](const auto& one) { return now - one.second.at > kWaitRememberedMs; });
        return false;
      });
}

/// Alarms and holds last long enough to be seen, and must not be shown after their end.
void RecentWaits::look_at(const broker::Client& client, Millis now) {
  using broker::WaitReason;
  if (client.flow.waits_since == 0) return;
  const WaitReason reason = broker::wait_reason_of(client);
  if (reason == WaitReason::none || reason == WaitReason::alarm || reason == WaitReason::held_queue)
    return;
  Seen& seen = seen_[client.id()];
  seen.at = now;
  if (seen.wait.reason == broker::name_of(reason) && now - seen.worded_at < kWaitRememberedMs)
    return;
  seen.wait = {std::string(broker::name_of(reason)), broker::wait_text(client)};
  seen.worded_at = now;
}

std::optional<PublisherWait> RecentWaits::of(const broker::Client& client) const {
  using broker::WaitReason;
  const WaitReason reason = broker::wait_reason_of(client);
  const auto seen = seen_.find(client.id());
  // A wait for the next turn says less than the wait before it.
  if (seen != seen_.end() && (reason == WaitReason::none || reason == WaitReason::turn))
    return seen->second.wait;
  if (reason == WaitReason::none) return std::nullopt;
  return PublisherWait{std::string(broker::name_of(reason)), broker::wait_text(client)};
}

}  // namespace warren::server
