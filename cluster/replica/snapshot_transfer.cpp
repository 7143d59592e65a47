#include "cluster/replica/snapshot_transfer.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

void SnapshotTransfer::add(SnapshotPiece piece, std::shared_ptr<void> budget) {
  std::string begin = std::exchange(position, std::move(piece.next));
  all_read = position.empty();
  pieces.push_back({std::move(piece.body), all_read, std::move(begin), 0, std::move(budget)});
  read_to = std::max(read_to, first + pieces.size());
  drop_stored();  // The piece may have been read again after put_back().
}

void SnapshotTransfer::put_back() {
  stop_reading();
  if (pieces.empty()) return;
  position = std::move(pieces.front().position);
  all_read = false;
  pieces.clear();
}

void SnapshotTransfer::drop_stored() {
  if (pieces.empty() || stored <= first) return;
  std::uint64_t count = std::min<std::uint64_t>(stored - first, pieces.size());
  if (count == pieces.size() && pieces.back().last) --count;
  for (std::uint64_t at = 0; at < count; ++at) stored_bytes += pieces[at].body.size();
  pieces.erase(pieces.begin(), pieces.begin() + static_cast<std::ptrdiff_t>(count));
  first += count;
}

Result<bool> SnapshotTransfer::release_rows(std::uint64_t max_bytes, std::function<void()> wake) {
  if (!from) return false;
  if (!is_among_rows(pieces.empty() ? position : pieces.front().position)) return true;
  auto saved = from->save_rows(max_bytes, std::move(wake));
  if (saved && *saved && std::exchange(reads_stored_rows, false)) stop_reading();
  return saved;
}

void SnapshotTransfer::stop_reading() {
  reading.reset();
  reading_budget.reset();
}

}  // namespace warren::replica
