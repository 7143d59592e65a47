#pragma once
// Writes large bodies in pieces, ahead of the batch with their entries. RocksDB copies a row into
// its batch, its memory table and two buffers of a flush, so a body in a single row would need five
// times its size in memory. Owner: DiscStore, for one write.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "storage/disc/batch_encoder.h"

namespace warren::storage {

struct OpenDatabase;

/// The pieces count as live for as long as this object exists, so it must outlive the write of the
/// entries. Pieces that a crash leaves without entries are dropped like other dead bodies.
class PieceWriter {
 public:
  static constexpr std::size_t kPieceBytes = 1U << 20;
  /// Writes one row of the log, whose value is `prefix` followed by `bytes`, as a batch of its own.
  using WriteRow = std::function<Result<void>(std::string_view key, std::string_view prefix,
                                              std::string_view bytes)>;

  PieceWriter(OpenDatabase& open, WriteRow write_row)
      : open_(open), write_row_(std::move(write_row)) {}
  ~PieceWriter();
  PieceWriter(const PieceWriter&) = delete;
  PieceWriter& operator=(const PieceWriter&) = delete;

  /// Writes the pieces, and records their numbers in `body`. Errors: those of `write_row`.
  Result<void> write(BatchEncoder::Body& body);

 private:
  using Clock = std::chrono::steady_clock;

  /// Waits for at most `patience` while at least `full_buffers` are being flushed. Returns the
  /// time that it has waited.
  Clock::duration await_flush(Clock::duration patience, std::uint64_t full_buffers);
  /// Likewise, but first starts the flush of a write buffer that is far from full.
  Clock::duration flush_early(Clock::duration patience);

  OpenDatabase& open_;
  const WriteRow write_row_;
  bool began_{false};
};

}  // namespace warren::storage
