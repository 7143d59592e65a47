#pragma once
// Identifies the messages in log entries that no replica can read, and builds the records that let
// the queue continue without them. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/queues/queue/large_records.h"
#include "node/queues/queue/ledger.h"
#include "node/queues/stream/stream_index.h"

namespace warren::queue_logs {

/// Neighbouring messages that cannot be read.
struct LostMessages {
  raft::Index entry{0};
  /// The first message's position among all messages of a queue, counted from 1, or its offset in a
  /// stream.
  std::optional<std::uint64_t> position{};
  std::optional<std::uint64_t> count{};
};

/// Requires: `entries` ascend, and the ledger's machine counts them as live.
std::vector<LostMessages> lost_in_queue(const broker::Ledger& ledger,
                                        std::span<const raft::Index> entries);
std::vector<LostMessages> lost_in_stream(const broker::StreamIndex& stream,
                                         std::span<const raft::Index> entries,
                                         const broker::FetchEntry& fetch);

/// The total size of the live bodies in a run. Errors: corruption, and those of `fetch`.
Result<std::uint64_t> live_body_bytes(const broker::Ledger& ledger, const broker::Run& run,
                                      const broker::FetchEntry& fetch);

/// A record that changes nothing.
std::string empty_record(bool stream);
/// Returns the records that make a log replayable although its `holes` (ascending) cannot be read.
/// The log ends at `last`. The records fill the holes, cancel the remaining pieces of split
/// records, and keep later removals from subtracting bytes that were never added.
std::map<raft::Index, std::string> records_around_holes(std::span<const raft::Index> holes,
                                                        raft::Index last, bool stream,
                                                        const broker::FetchEntry& fetch);

}  // namespace warren::queue_logs
