#include "node/app/memory_keeper.h"

#include <algorithm>
#include <utility>

#include "base/memory/free_pages.h"
#include "cluster/replica/views/replica_memory.h"
#include "node/app/app_identity.h"
#include "node/app/app_options.h"
#include "node/app/app_store.h"
#include "node/app/metadata_group.h"
#include "node/app/resource_monitor.h"
#include "node/broker/broker.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/memory/definition_room.h"
#include "node/broker/publish_holds.h"
#include "node/net/control_groups.h"
#include "node/net/loop.h"
#include "node/queues/references/body_links.h"

namespace warren::server {

MemoryKeeper::MemoryKeeper(Links links)
    : links_(links),
      limits_(current_limits()),
      sizes_(config::memory_sizes(links_.settings, limits_)),
      write_buffer_(sizes_.write_buffer) {
  (void)runtime_bytes();
}

/// A later app would also count what the first one has left in the heap.
std::uint64_t MemoryKeeper::runtime_bytes() const {
  static const std::uint64_t at_first = [] {
    const ProcessMemory memory = measure_process_memory();
    return memory.resident - std::min(memory.resident, memory.code);
  }();
  return at_first;
}

config::MemoryLimits MemoryKeeper::current_limits() const {
  return {links_.monitor.memory_total(), links_.monitor.memory_limit()};
}

void MemoryKeeper::resize(const Parts& parts) {
  limits_ = current_limits();
  sizes_ = config::memory_sizes(links_.settings, limits_);
  // Checkpoints must keep in step with the buffers, whose size stays until the store is closed.
  sizes_.write_buffer = write_buffer_;
  parts.broker.memory().set_limits(limits_.limit, limits_.watermark);
  parts.broker.change_options(broker_options(links_.settings, links_.identity, sizes_));
  parts.store.limit_memory(sizes_, in_alarm_);
  resize_groups(parts.group.replica(), sizes_);
  measure(parts);
  links_.loop.background().run([retention = sizes_.page_retention_ms] {
    retain_free_pages_for(retention);
    return [] {};
  });
}

void MemoryKeeper::follow_monitor(const Parts& parts) {
  if (const config::MemoryLimits before = limits_; current_limits() != before) {
    resize(parts);
    if (limits_.limit != before.limit)
      links_.log.info(LogArea::general,
                      "the memory limit has changed: limit={} watermark={} max_message_size={}",
                      limits_.limit, limits_.watermark, sizes_.max_message_size);
  }
  parts.broker.memory().set_measured(links_.monitor.memory_counted());
  relieve(parts);
}

void MemoryKeeper::relieve(const Parts& parts) {
  constexpr Millis kBetweenReturnsMs = 210;
  const std::uint64_t used = links_.monitor.memory_counted();
  // The write buffers take up to four times their size under load.
  const bool is_short = used + 4 * write_buffer_ > limits_.watermark;
  const bool is_alarm = links_.monitor.memory_alarm();
  if (std::exchange(in_alarm_, is_alarm) != is_alarm) parts.store.limit_memory(sizes_, is_alarm);
  const bool wants_pages =
      used > limits_.watermark / 8 * 7 ||
      (is_short && parts.broker.clients().rooms().bodies().has_waiting_large_body());
  const Millis now = links_.loop.steady_ms();
  if (!wants_pages || now < return_due_) return;
  return_due_ = now + kBetweenReturnsMs;
  links_.loop.background().run([] {
    return_free_pages();
    return [] {};
  });
}

void MemoryKeeper::tick(const Parts& parts) {
  measure(parts);
  if (!links_.settings.alarms.memory_total && !is_reading_limit_ &&
      links_.loop.steady_ms() >= limit_due_)
    read_limit_in_background();
}

void MemoryKeeper::read_limit_in_background() {
  constexpr Millis kBetweenReadsMs = 2'000;
  is_reading_limit_ = true;
  links_.loop.background().run([this, life = std::weak_ptr(life_)] {
    return [this, life, limit = usable_memory()] {
      if (life.expired()) return;
      is_reading_limit_ = false;
      limit_due_ = links_.loop.steady_ms() + kBetweenReadsMs;
      if (limit != links_.monitor.memory_total()) links_.monitor.set_memory_total(limit);
    };
  });
}

void MemoryKeeper::measure(const Parts& parts) const {
  const NodeMemory& memory = parts.broker.memory();
  const AppIdentity& identity = links_.identity;
  const RuntimeMemory runtime =
      identity.runtime_memory ? identity.runtime_memory() : RuntimeMemory();
  const replica::ReplicaMemory groups(parts.group.replica());
  const std::uint64_t entries = groups.entry_bytes(), snapshots = groups.snapshot_bytes();
  references::BodyLinks& bodies = parts.group.body_links();
  bodies.set_memory_share(memory.account(MemoryUse::in_flight).share());
  const std::uint64_t referenced = bodies.memory_bytes();
  // The publishes, their log entries and the frames that carry them share the same blocks.
  const std::uint64_t in_flight =
      std::max({parts.broker.queues().waiting_bytes(), entries, runtime.unsent_messages});
  memory.account(MemoryUse::in_flight).set_used(in_flight + referenced);
  memory.account(MemoryUse::catch_ups)
      .set_used(parts.balancing_bytes +
                std::max(snapshots,
                         runtime.unsent_entries - std::min(runtime.unsent_entries, in_flight)));
  memory.account(MemoryUse::waiting_messages)
      .set_used(parts.broker.alarms().holds().unconfirmed().counts().waiting_bytes);
  memory.account(MemoryUse::definitions)
      .set_used(broker::definition_bytes(parts.broker.catalogue()));
  memory.account(MemoryUse::store).set_used(parts.store.memory_bytes());
  memory.account(MemoryUse::log_lines).set_used(runtime.log_lines);
  if (identity.listings) {
    MemoryAccount& listings = memory.account(MemoryUse::listings);
    listings.set_used(identity.listings->used());
    identity.listings->set_share(listings.share());
  }
}

}  // namespace warren::server
