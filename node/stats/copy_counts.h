#pragma once
// Reads the counts of a queue from this node's copy, for the time in which no leader gives them.
// Owner: the loop's thread.

#include <cstdint>

#include "node/app/app.h"

namespace warren::server {

/// A copy may lack the last confirmed messages, so a count of 0 never proves that a queue is empty.
struct CopyCounts {
  std::uint64_t applied{0};  ///< the log index that the counts reflect
  std::uint64_t messages{0}, bytes{0}, stored{0};
  std::uint64_t consumers{0};  ///< of this node's clients, which need no copy
};

/// The counts of the copy are 0 if this node has no open one.
CopyCounts copy_counts(App& app, metadata::QueueUid uid);

/// Whether this node's metrics show the queue in place of an absent leader. Only the first running
/// node among the copies does so, so that a sum over the nodes counts the queue once.
bool stands_in_for_leader(App& app, const metadata::QueueDef& def);

}  // namespace warren::server
