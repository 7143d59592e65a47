#include "cluster/replica/pinned.h"

#include "cluster/replica/snapshots/snapshot_offer.h"

namespace warren::replica {

std::function<Result<SnapshotPiece>()> Pinned::piece_job(
    std::string position, raft::Index held_to, std::size_t max_bytes,
    std::shared_ptr<storage::BodyCache> bodies) const {
  return [&store = store_, uid = log_uid_, bare_to = bare_to_, saved = saved_,
          live = live_ ? *live_ : LiveEntries(), position = std::move(position), held_to, max_bytes,
          bodies = std::move(bodies)] {
    if (held_to != 0 && position.empty()) return read_offer(store, uid, bare_to, live, held_to);
    return read_piece(store, uid, saved.get(), live, held_to, position, max_bytes, bare_to,
                      bodies.get());
  };
}

Result<bool> Pinned::save_rows(std::uint64_t max_bytes, std::function<void()> wake) {
  if (saved_ || is_too_large_) return !is_too_large_;
  const auto work = [&store = store_, uid = log_uid_, max_bytes]() -> Result<SavedRows> {
    constexpr std::uint64_t kNode = 100;  // the overhead of a map node
    SavedRows rows;
    std::uint64_t bytes = 0;
    const auto read = StoredRows(store, uid).each([&](auto key, auto value) -> Result<void> {
      bytes += kNode + key.size() + value.size();
      if (bytes > max_bytes) return make_error(Errc::exhausted, "the checkpoint is too large");
      rows.emplace_hint(rows.end(), key, value);
      store.row_done(value.size());
      return {};
    });
    if (!read) return read.error();
    return rows;
  };
  if (!saving_.is_started()) saving_.start(store_.reader(), work, std::move(wake));
  if (!saving_.is_ready()) return false;
  auto rows = saving_.take();
  if (!rows && rows.error().code != Errc::exhausted) return rows.error();
  is_too_large_ = !rows;
  if (rows) saved_ = std::make_shared<const SavedRows>(std::move(*rows));
  return !is_too_large_;
}

}  // namespace warren::replica
