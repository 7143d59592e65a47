#pragma once
// The messages that one copy of a queue holds and its leader's copy does not. They are saved before
// an outvoted copy is emptied, in case the majority is wrong. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/queue/large_records.h"

namespace warren::queue_logs {

/// The positions of a copy's oldest messages; none for a stream.
/// Shape: first, end, first, end ... of at most 4,096 ascending ranges.
std::vector<std::uint64_t> held_positions(const CopyMachine& copy);

/// Removes the positions from `end` on from a result of held_positions().
void keep_positions_below(std::vector<std::uint64_t>& held, std::uint64_t end);

struct ExtraMessage {
  std::uint64_t position{0};
  std::string exchange, routing_key;
  std::string properties;  ///< as in an AMQP content header, beginning with the flags
  std::string body;
};

/// The messages of `copy` outside `held`, which is held_positions() of another copy. A stream has
/// none: its messages are its log, which is the same in all copies.
/// Errors: exhausted when more than `most_bytes` would have to be read; corruption; those of
/// `fetch`.
Result<std::vector<ExtraMessage>> extra_messages(const CopyMachine& copy,
                                                 const std::vector<std::uint64_t>& held,
                                                 const broker::FetchEntry& fetch,
                                                 std::size_t most_bytes);

}  // namespace warren::queue_logs
