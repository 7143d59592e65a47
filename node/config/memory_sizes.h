#pragma once
// Derives the sizes of a node's buffers from its memory limit. Each default is a part of its use's
// share of the budget, but no more than on a large machine. A size that the operator has set is
// kept. Pure.

#include <cstdint>

#include "base/clock.h"
#include "node/config/settings.h"

namespace warren::config {

struct MemoryLimits {
  std::uint64_t limit{0};  ///< of the machine or the container
  std::uint64_t watermark{0};

  bool operator==(const MemoryLimits&) const = default;
};

/// The watermark that the settings give a node with this limit.
std::uint64_t memory_watermark(const AlarmSettings& settings, std::uint64_t limit);

/// Units: bytes, unless the name says otherwise.
struct MemorySizes {
  std::uint64_t max_message_size{0};
  std::uint64_t journal_bytes{0};
  std::uint64_t uncommitted_bytes{0};  ///< 0: an eighth of `journal_bytes`
  std::uint64_t queue_memory{0}, queues_memory{0};

  std::uint64_t write_buffer{0};        ///< one write buffer of the log
  std::uint64_t small_write_buffer{0};  ///< one write buffer of the other keyspaces
  std::uint64_t all_write_buffers{0};
  std::uint64_t block_cache{0};
  std::uint64_t store_write{0};  ///< of the batches that one write combines

  std::uint64_t log_caches{0};        ///< of the newest entries of all groups
  std::uint64_t unsynced_entries{0};  ///< of all groups, before they wait for the node's disc
  std::uint64_t append_window{0};     ///< on their way to one copy
  std::uint64_t snapshot_rows{0};     ///< kept for one snapshot
  std::uint64_t snapshot_chunks{0};   ///< of all snapshots that the node sends

  std::uint64_t peer_window{0};
  std::uint64_t peer_unsent{0};   ///< to one node, before its stream is broken
  std::uint64_t peer_untaken{0};  ///< from one node, before its stream is not read

  std::uint64_t log_queue_lines{0};  ///< for each destination of the log
  Millis page_retention_ms{0};       ///< how long the allocator keeps freed pages
};

MemorySizes memory_sizes(const Settings& settings, MemoryLimits limits);

}  // namespace warren::config
