#include "node/config/memory_sizes.h"

#include <algorithm>

#include "base/memory/node_memory.h"

namespace warren::config {

namespace {

constexpr std::uint64_t mebibytes(std::uint64_t count) { return count << 20; }

/// Rounds a part of a share down to 64 KiB, so that operators see plain numbers.
std::uint64_t bounded_part(std::uint64_t part, std::uint64_t least, std::uint64_t most) {
  constexpr std::uint64_t kStep = 64 << 10;
  return std::min(std::max(part / kStep * kStep, least), most);
}

/// Unless it was given, the setting holds the default of a large machine.
std::uint64_t given_or_part(bool is_given, std::int64_t setting, std::uint64_t part) {
  const auto bytes = static_cast<std::uint64_t>(setting);
  return is_given ? bytes : bounded_part(part, mebibytes(1), bytes);
}

/// Two families of the log each fill two buffers before a flush, and go on writing during it. What
/// the buffers and the cache leave of the share is for the tables that are being written.
void size_the_store(const Settings& settings, std::uint64_t share, MemorySizes& sizes) {
  const GivenSizes& given = settings.given_sizes;
  sizes.write_buffer = given_or_part(given.write_buffer, settings.storage.write_buffer, share / 16);
  sizes.small_write_buffer = bounded_part(share / 64, 256 << 10, mebibytes(4));
  sizes.all_write_buffers = given.write_buffer ? MemoryAccount::kUnlimited
                                               : std::max(share / 8 * 5, 8 * sizes.write_buffer);
  sizes.block_cache = given_or_part(given.block_cache, settings.storage.block_cache, share / 16);
  sizes.store_write = bounded_part(share / 32, mebibytes(1), mebibytes(8));
}

void size_the_replication(const Settings& settings, std::uint64_t budget, MemorySizes& sizes) {
  const std::uint64_t in_flight = memory_share(MemoryUse::in_flight, budget);
  const std::uint64_t catch_ups = memory_share(MemoryUse::catch_ups, budget);
  sizes.log_caches = bounded_part(in_flight / 3, mebibytes(1), mebibytes(32));
  sizes.unsynced_entries = bounded_part(in_flight / 2, mebibytes(1), mebibytes(16));
  // Dozens of groups may catch up at once.
  sizes.append_window = bounded_part(catch_ups / 12, 512 << 10, mebibytes(4));
  sizes.snapshot_rows = bounded_part(catch_ups / 3, mebibytes(1), mebibytes(16));
  sizes.snapshot_chunks = bounded_part(catch_ups / 3 * 2, mebibytes(2), mebibytes(32));
  sizes.peer_window = given_or_part(settings.given_sizes.peer_window, settings.cluster.peer_window,
                                    (in_flight + catch_ups) / 3);
  // The senders pause long before this, so only a fault breaks a stream.
  sizes.peer_unsent = bounded_part(4 * std::max(sizes.peer_window, sizes.journal_bytes),
                                   mebibytes(48), mebibytes(128));
  sizes.peer_untaken = bounded_part(in_flight / 8, mebibytes(1), mebibytes(8));
}

}  // namespace

std::uint64_t memory_watermark(const AlarmSettings& settings, std::uint64_t limit) {
  if (settings.memory_absolute) return static_cast<std::uint64_t>(*settings.memory_absolute);
  return static_cast<std::uint64_t>(settings.memory_relative * static_cast<double>(limit));
}

MemorySizes memory_sizes(const Settings& settings, MemoryLimits limits) {
  const std::uint64_t budget = memory_budget(limits.limit, limits.watermark);
  const GivenSizes& given = settings.given_sizes;
  const QueueSettings& queues = settings.queues;
  MemorySizes sizes;
  // A low watermark blocks messages, but must not make the node refuse them.
  sizes.max_message_size = given_or_part(settings.connections.message_size_given,
                                         queues.max_message_size, limits.limit / 8);
  sizes.journal_bytes = given_or_part(given.journal_bytes, settings.storage.journal_bytes,
                                      memory_share(MemoryUse::in_flight, budget));
  sizes.uncommitted_bytes = static_cast<std::uint64_t>(queues.uncommitted_bytes);
  if (sizes.uncommitted_bytes == 0 && !given.journal_bytes)
    sizes.uncommitted_bytes = bounded_part(memory_share(MemoryUse::waiting_messages, budget) / 3,
                                           mebibytes(1), mebibytes(8));
  sizes.queues_memory = given_or_part(given.queues_memory, queues.queues_memory,
                                      memory_share(MemoryUse::resident_bodies, budget));
  sizes.queue_memory = given_or_part(given.queue_memory, queues.queue_memory,
                                     memory_share(MemoryUse::resident_bodies, budget) / 4);
  size_the_store(settings, memory_share(MemoryUse::store, budget), sizes);
  size_the_replication(settings, budget, sizes);

  constexpr std::uint64_t kLogLineBytes = 1'536;  // for two destinations, and some long lines
  sizes.log_queue_lines = std::clamp<std::uint64_t>(
      memory_share(MemoryUse::log_lines, budget) / kLogLineBytes, 1'024, 8'192);
  // Freed pages pile up for the whole retention, at the speed at which bursts change their sizes.
  constexpr std::uint64_t kBudgetPerSecond = mebibytes(64);
  sizes.page_retention_ms =
      1'000 * static_cast<Millis>(std::clamp<std::uint64_t>(budget / kBudgetPerSecond, 1, 30));
  return sizes;
}

}  // namespace warren::config
