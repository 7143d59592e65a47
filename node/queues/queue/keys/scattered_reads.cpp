#include "node/queues/queue/keys/scattered_reads.h"

#include <algorithm>

namespace warren::broker {

Run* ScatteredReads::open(Cursor& cursor, Position p, Neighbours neighbours) {
  RunTable& runs = ledger_.runs();
  // The Pager may drop the bodies in front of its reader before the queue has had a turn.
  const std::uint64_t wanted = cursor.run_id = runs.find(p, cursor.run_id);
  if (runs.at(wanted).block) return ledger_.open(cursor, p);
  if (runs.at(wanted).reading != 0) return nullptr;
  const QueueOptions& options = ledger_.options();
  const unsigned part = neighbours == Neighbours::many ? 1 : 16;
  const std::uint64_t end = std::min(runs.end_id(), wanted + 1 + options.read_ahead_entries / part);
  std::size_t bytes = 0;
  for (std::uint64_t id = wanted; id < end; ++id) {
    const Run& run = runs.at(id);
    bytes += run.bytes;
    if (id != wanted && bytes > options.read_ahead_bytes / 4 / part) break;
    if (run.live == 0 || run.block || run.reading != 0) continue;
    requested_.push_back({run.first, run.bytes});
    bytes_ += run.bytes;
    ledger_.pager().request(id);
  }
  return nullptr;
}

/// Two runs stay whatever their size: one for the next delivery, and one for the next key.
void ScatteredReads::trim() { drop_beyond(ledger_.options().resident_bytes_max / 4, 2); }

void ScatteredReads::drop_beyond(std::size_t bytes, std::size_t runs) {
  constexpr std::size_t kMostRuns = 4096;
  for (; requested_.size() > (bytes_ > bytes ? runs : kMostRuns); requested_.pop_front()) {
    ledger_.cool(requested_.front().first);
    bytes_ -= requested_.front().bytes;
  }
}

}  // namespace warren::broker
