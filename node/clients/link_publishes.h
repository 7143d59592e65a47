#pragma once
// The state that a shovel or a federation link shares with the channel that publishes into its own
// node. That channel gives the messages the numbers of transfers, and repeats the refused ones.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "cluster/metadata/types.h"

namespace warren::broker {

/// Owner: the channel.
struct LinkPublishes {
  /// One pass of a shovel through a stream of this cluster. Its messages are numbered by their
  /// offsets, so a queue recognises them even if another node publishes them again.
  struct StreamPass {
    metadata::QueueUid stream{0};
    std::uint64_t tenure{0}, oldest_tenure{0};  ///< as in Transfer
  };

  // ---- set by the link
  /// If false, a message that no queue can have taken gets a nack.
  bool keeps_refused{true};
  std::optional<StreamPass> pass;
  /// Of the publishes that are in no batch yet. An unknown offset is negative.
  std::deque<std::int64_t> offsets;
  std::uint64_t finished_end{0};  ///< all queues have their messages below this offset

  // ---- set by the channel
  std::size_t kept_bytes{0};
  std::uint64_t refusals{0};  ///< the link may reset it
};

}  // namespace warren::broker
