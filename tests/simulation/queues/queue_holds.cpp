#include "tests/simulation/queues/queue_holds.h"

#include <algorithm>
#include <utility>

#include "node/broker/hold.h"
#include "node/broker/quotas/quotas.h"

namespace warren::simulation {

namespace {

void tell_holds(broker::Broker& broker, broker::UsageFigures holds) {
  broker.clients().quotas().usage().report(broker::UsageKind::held_queues, std::move(holds));
  broker.clients().quotas().send_usage();
}

}  // namespace

void Queues::Holds::inject(Micros length) {
  Host& host = *all_.hosts_[prng_.below(all_.size_)];
  all_.on(host, [this, &host] { hold_some(host); });
  all_.world_.after(length, [this, &host] {
    const auto has_holds = [](const auto& other) {
      return other->up() && other->broker->alarms().has_holds();
    };
    heard_ += std::ranges::any_of(all_.hosts_, has_holds) ? 1 : 0;
    all_.on(host, [&host] { tell_holds(*host.broker, {}); });
  });
}

void Queues::Holds::hold_some(Host& host) {
  const auto* vhost = host.broker->catalogue().find_vhost("/");
  if (vhost == nullptr) return;
  broker::UsageFigures holds;
  for (const auto& [name, listed] : vhost->queues) {
    const QueueUid uid = host.broker->catalogue().find_queue("/", name)->uid;
    if (prng_.chance(1, 2))
      holds.emplace(broker::encode_hold(uid, {broker::HoldCause::disc, uid, host.id.value, 0}), 0);
  }
  all_.world_.trace("n{} holds {} queues", host.id.value, holds.size());
  tell_holds(*host.broker, std::move(holds));
}

}  // namespace warren::simulation
