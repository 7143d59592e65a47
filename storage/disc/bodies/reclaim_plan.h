#pragma once
// Decides which table files of bodies are deleted, and which are rewritten. Pure.

#include <cstdint>
#include <span>
#include <vector>

namespace warren::storage {

/// A round purges at most this many files of a family, because other work waits meanwhile.
inline constexpr int kPurgesPerRound = 2;

struct BodyFile {
  std::uint64_t first{0}, last{0};  ///< the numbers of its bodies
  std::uint64_t bytes{0};
  std::uint64_t live_bytes{0};
  std::uint64_t earlier_live_bytes{0};  ///< in the last regular round
  bool is_exact{false};           ///< if it has no live bytes, all its bodies are certainly dead
  bool is_busy{false};            ///< RocksDB is about to move or replace it
  bool needs_purge{false};        ///< it is old, and may have dead bodies
  bool needs_compression{false};  ///< it was a growing table, and compression would shrink it
};

enum class ReclaimRound {
  cheap,    ///< takes only the files in which hardly anything is live
  regular,  ///< also takes the mostly dead files that are not being drained, and merges small ones
  urgent,   ///< takes all mostly dead files
};

struct ReclaimStep {
  std::uint64_t first{0}, last{0};
  std::uint64_t live_bytes{0};
  bool deletes{false};  ///< the files in this range are deleted unread instead of being compacted

  bool operator==(const ReclaimStep&) const = default;
};

struct ReclaimPlan {
  std::vector<ReclaimStep> steps;  ///< the deletions come first
  bool has_deferred{false};        ///< a later round has work, even if no floor moves
};

/// Requires: `files` are all files of the family, ascending by `first`.
ReclaimPlan plan_reclaiming(std::span<const BodyFile> files, ReclaimRound round);

/// How many bytes are flushed between two cheap rounds. A round examines all files, so its cost for
/// each written byte would otherwise grow with their number.
std::uint64_t bytes_between_cheap_rounds(std::size_t files);

}  // namespace warren::storage
