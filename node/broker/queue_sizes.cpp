#include "node/broker/queue_sizes.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"

namespace warren::broker {

bool QueueSizes::measure_some(const Measured& measured) {
  constexpr int kAtOnce = 128;
  auto at = changed_.upper_bound(measured_to_);
  for (int n = 0; n < kAtOnce && at != changed_.end(); ++n) {
    measured_to_ = *at;
    at = changed_.erase(at);
    measured(measured_to_, measure(measured_to_));
  }
  if (at != changed_.end()) return true;
  measured_to_ = 0;
  return false;
}

void QueueSizes::remove_share(metadata::QueueUid queue) {
  const auto known = shares_.extract(queue);
  if (known.empty()) return;
  const Share& share = known.mapped();
  share.vhost->second -= share.bytes;
  if (share.vhost->second == 0) by_vhost_.erase(share.vhost);
}

QueueSize QueueSizes::measure(metadata::QueueUid queue) {
  remove_share(queue);
  const auto served = broker_.queues().served(queue);
  if (!served) return broker_.env().stores().size_of_copy(queue);
  (void)served->looked_at();  // A queue reports only the first change after this call.
  const QueueStats stats = served->stats();
  visited_consumers_ += stats.consumers;
  if (stats.stored_bytes != 0) {
    const auto vhost = by_vhost_.try_emplace(served->def().vhost, 0).first;
    vhost->second += stats.stored_bytes;
    shares_.emplace(queue, Share{vhost, stats.stored_bytes});
  }
  // Bodies that are in a log leave the memory by themselves as soon as they are durable.
  const metadata::QueueDef& def = served->def();
  const bool all_logged =
      def.durable && !def.exclusive &&
      (def.type != metadata::QueueType::classic || stats.persistent >= stats.ready + stats.unacked);
  const std::uint64_t cached = all_logged ? std::min(stats.bytes_ram, stats.memory_bytes) : 0;
  return {stats.stored_bytes, stats.memory_bytes - cached};
}

}  // namespace warren::broker
