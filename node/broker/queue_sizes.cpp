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

bool QueueSizes::recount_some(metadata::QueueUid& after) {
  constexpr int kAtOnce = 32;
  for (int n = 0; n < kAtOnce; ++n) {
    const auto changed = changed_.upper_bound(after), unreporting = unreporting_.upper_bound(after);
    if (changed == changed_.end() && unreporting == unreporting_.end()) return false;
    constexpr auto kNone = ~metadata::QueueUid{0};
    after = std::min(changed == changed_.end() ? kNone : *changed,
                     unreporting == unreporting_.end() ? kNone : *unreporting);
    remove_share(after);
    if (const auto served = broker_.queues().served(after)) add_share(*served);
  }
  return true;
}

VhostCounts QueueSizes::counts_of(std::string_view vhost) const {
  const auto found = counts_.find(vhost);
  return found == counts_.end() ? VhostCounts{} : found->second;
}

void QueueSizes::remove_share(metadata::QueueUid queue) {
  const auto known = shares_.extract(queue);
  if (known.empty()) return;
  const Share& share = known.mapped();
  if (share.bytes != 0) {
    share.vhost->second -= share.bytes;
    if (share.vhost->second == 0) by_vhost_.erase(share.vhost);
  }
  if (share.counts == VhostCounts{}) return;
  VhostCounts& sum = share.counted_in->second;
  sum.ready -= share.counts.ready;
  sum.unacked -= share.counts.unacked;
  sum.consumers -= share.counts.consumers;
  if (sum == VhostCounts{}) counts_.erase(share.counted_in);
}

QueueStats QueueSizes::add_share(const ServedQueue& queue) {
  const metadata::QueueDef& def = queue.def();
  QueueStats stats = queue.stats();
  Share share{.bytes = stats.stored_bytes};
  // The delayed messages of an exchange are in no queue yet.
  if (!def.delays) share.counts = {stats.ready, stats.unacked, stats.consumers};
  if (share.bytes != 0) {
    share.vhost = by_vhost_.try_emplace(def.vhost, 0).first;
    share.vhost->second += share.bytes;
  }
  if (share.counts != VhostCounts{}) {
    share.counted_in = counts_.try_emplace(def.vhost).first;
    VhostCounts& sum = share.counted_in->second;
    sum.ready += share.counts.ready;
    sum.unacked += share.counts.unacked;
    sum.consumers += share.counts.consumers;
  }
  if (share.bytes != 0 || share.counts != VhostCounts{}) shares_.emplace(def.uid, share);
  return stats;
}

QueueSize QueueSizes::measure(metadata::QueueUid queue) {
  remove_share(queue);
  unreporting_.erase(queue);
  const auto served = broker_.queues().served(queue);
  if (!served) return broker_.env().stores().size_of_copy(queue);
  // A queue reports only the first change after this call.
  if (!served->looked_at()) unreporting_.insert(queue);
  const QueueStats stats = add_share(*served);
  visited_consumers_ += stats.consumers;
  // Bodies that are in a log leave the memory by themselves as soon as they are durable.
  const metadata::QueueDef& def = served->def();
  const bool all_logged =
      def.durable && !def.exclusive &&
      (def.type != metadata::QueueType::classic || stats.persistent >= stats.ready + stats.unacked);
  const std::uint64_t cached = all_logged ? std::min(stats.bytes_ram, stats.memory_bytes) : 0;
  return {stats.stored_bytes, stats.memory_bytes - cached};
}

}  // namespace warren::broker
