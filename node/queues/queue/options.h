#pragma once
// Bounds of a queue. Owner: the shard.

#include <cstddef>
#include <cstdint>

#include "base/defaults/broker.h"
#include "base/defaults/silence.h"
#include "base/memory/memory_account.h"
#include "node/queues/queue/memory/memory_budget.h"

namespace warren::broker {

struct QueueOptions {
  std::size_t resident_bytes_max{defaults::kQueueMemory};   ///< bodies a queue with consumers keeps
  std::size_t resident_bytes_min{std::size_t{1} << 20};    ///< without, or when the shard is over
  std::size_t read_ahead_bytes{std::size_t{1} << 20};      ///< asked of the log, not yet answered
  std::uint32_t read_ahead_entries{64};                    ///< the same, as a number of entries
  std::size_t checkpoint_bytes{defaults::kStoreWriteBuffer * 3 / 4};     ///< of log between two checkpoints
  std::uint32_t watermark_reserve{65536};  ///< positions that one watermark record frees; a few milliseconds of a fast drain
  std::uint64_t flow_bytes{defaults::kJournalBytes};   ///< of the node, in flight to logs and members before publishers wait
  std::uint64_t share_bytes{0};            ///< of those, for one member or without a leader; 0: an eighth; at most half
  std::int64_t holders_wait_ms{1'000};     ///< a new leader's, until nodes have said what their clients hold
  std::int64_t suspect_max_ms{defaults::kSuspectMaxMs};      ///< these three are membership::SilenceLimits
  std::int64_t consumer_grace_ms{defaults::kConsumerGraceMs};
  std::int64_t net_ticktime_ms{defaults::kNetTicktimeS * 1000};
  std::uint32_t look_ahead_messages{1 << 20};  ///< whose keys a queue with message groups may know
  MemoryAccount* fingerprints{nullptr};    ///< counts those of the copies; null = they have no share of a budget
  MemoryAccount* stream_references{nullptr};  ///< likewise
  MemoryAccount* routes{nullptr};             ///< likewise
};

}  // namespace warren::broker
