#include "storage/disc/piece_writer.h"

#include <cstdint>
#include <string>
#include <thread>

#include "storage/disc/bodies/shared_body.h"
#include "storage/disc/disc_store_impl.h"

namespace warren::storage {

PieceWriter::~PieceWriter() {
  if (began_) open_.body_users->end_writing();
}

Result<void> PieceWriter::write(BatchEncoder::Body& body) {
  // A smaller body adds no more to the write buffers than other traffic does.
  constexpr std::size_t kPacedBytesMin = 7U << 20, kFlushedEarlyBytesMin = 4U << 20;
  constexpr std::uint64_t kBuffersPerFlush = 2;
  // Half of the time that the committer allows for a large write before the disc counts as stalled.
  constexpr std::chrono::milliseconds kPatiencePerPiece{25};
  body.number = open_.next_body();
  body.pieces = static_cast<std::uint32_t>((body.bytes.size() + kPieceBytes - 1) / kPieceBytes);
  if (!std::exchange(began_, true)) open_.body_users->begin_writing(body.number);
  const std::string prefix = body.row_prefix();
  Clock::duration patience{};
  const auto saves_memory = [&] {
    return body.bytes.size() >= kFlushedEarlyBytesMin && open_.flush_delay->memory_is_short();
  };
  if (body.bytes.size() >= kPacedBytesMin || saves_memory())
    patience = kPatiencePerPiece * body.pieces;
  for (std::size_t piece = 0; piece < body.pieces; ++piece) {
    patience -= saves_memory() ? flush_early(patience) : await_flush(patience, kBuffersPerFlush);
    auto written = write_row_(log_key(kBodyGroup, body.number + piece), prefix,
                              body.bytes.substr(piece * kPieceBytes, kPieceBytes));
    if (!written) return written;
  }
  return {};
}

PieceWriter::Clock::duration PieceWriter::flush_early(Clock::duration patience) {
  // Within one block of a write buffer. RocksDB itself tells the size only in whole blocks.
  constexpr std::uint64_t kBufferedBytesMax = 7U << 20;
  // A flush begins a new write-ahead file, which must not wait for space on this thread.
  if (open_.room && open_.room->is_short()) return {};
  if (!open_.flush_delay->early_flush_is_due(kBufferedBytesMax)) return {};
  const auto began = Clock::now();
  rocksdb::FlushOptions how;
  how.wait = false;
  how.allow_write_stall = true;
  // A failed flush breaks the store, which the next write reports.
  if (open_.db->Flush(how, open_.body_family()).ok()) await_flush(patience, 1);
  return Clock::now() - began;
}

PieceWriter::Clock::duration PieceWriter::await_flush(Clock::duration patience,
                                                      std::uint64_t full_buffers) {
  constexpr std::chrono::milliseconds kPollInterval{2};
  auto* log = open_.body_family();
  const auto flush_is_due = [&] {
    std::uint64_t full = 0;
    return open_.db->GetIntProperty(log, rocksdb::DB::Properties::kNumImmutableMemTable, &full) &&
           full >= full_buffers;
  };
  const auto began = Clock::now();
  while (Clock::now() - began < patience && !open_.health.broken() && flush_is_due()) {
    // Further writes and fresh floors would both need this thread, so the flush need not wait.
    open_.flush_delay->end_delay();
    open_.floors->current();
    std::this_thread::sleep_for(kPollInterval);
  }
  return Clock::now() - began;
}

}  // namespace warren::storage
