#include "cluster/replica/pinned.h"

namespace warren::replica {

Result<SnapshotPiece> Pinned::read(const storage::Store& store, storage::GroupUid uid,
                                   std::string_view position, std::size_t max_bytes,
                                   raft::Index bare_to, BodyExchange* bodies) const {
  static const LiveEntries kNothing;
  return read_piece(store, uid, former_, live_ ? *live_ : kNothing, position, max_bytes, bare_to,
                    bodies);
}

Result<void> Pinned::keep(const storage::Store& store, storage::GroupUid uid,
                          std::string_view key) {
  if (former_.find(key) != former_.end()) return {};
  auto found = store.get(storage::Keyspace::queue_state, row_key(uid, key));
  if (!found) return found.error();
  constexpr std::uint64_t kNode = 100;  // the overhead of a map node
  bytes_ += kNode + key.size() + (*found ? (*found)->size() : 0);
  former_.emplace(key, std::move(*found));
  return {};
}

}  // namespace warren::replica
