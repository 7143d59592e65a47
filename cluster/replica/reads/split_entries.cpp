#include "cluster/replica/reads/split_entries.h"

#include <memory>
#include <utility>

#include "cluster/replica/records.h"

namespace warren::replica {
namespace {

/// The deleter of a row's owner. std::get_deleter tells such an owner from any other.
struct SplitRowKeeper {
  SplitBytes row;

  void operator()(const void* /*bytes*/) { row.block.reset(); }
};

/// Decoders look only at the first part of a slice.
void fill_first_part(raft::Slice& slice) {
  if (slice.bytes.empty()) std::swap(slice.bytes, slice.tail);
}

/// The owner of the slice points to the block.
raft::Slice slice_of_row(SplitBytes row) {
  const void* block = row.block.get();
  std::shared_ptr<const void> owner(block, SplitRowKeeper{std::move(row)});
  const SplitBytes& kept = std::get_deleter<SplitRowKeeper>(owner)->row;
  raft::Slice slice{std::move(owner), kept.head, kept.rest};
  fill_first_part(slice);
  return slice;
}

}  // namespace

Result<raft::Entry> read_split_entry(storage::LogCursor& cursor, storage::GroupUid uid,
                                     raft::Index index, raft::Index bare_to) {
  auto found = cursor.read(storage::log_key(uid, index));
  if (!found) return found.error();
  if (!found->block) return missing_entry();
  auto entry = entry_of_row(index, slice_of_row(std::move(*found)), bare_to);
  if (entry) fill_first_part(entry->body);
  return entry;
}

void leave_sparse_blocks(std::span<raft::Slice* const> run) {
  while (!run.empty()) {
    const auto* block = static_cast<const Block*>(run.front()->owner.get());
    std::size_t count = 0, used = 0;
    for (; count < run.size() && run[count]->owner.get() == block; ++count)
      used += run[count]->size() + raft::kEntryOverhead;
    if (used < block->capacity() / 4 * 3)
      for (raft::Slice* body : run.first(count))
        *body = slice_of_row(SplitBytes::copy_of(body->bytes, body->tail));
    run = run.subspan(count);
  }
}

SplitBytes split_bytes_of(const raft::Slice& body) {
  const auto* keeper = std::get_deleter<SplitRowKeeper>(body.owner);
  if (keeper == nullptr || body.size() == 0) return SplitBytes::copy_of(body.bytes, body.tail);
  if (body.tail.empty()) return {{}, keeper->row.block, body.bytes};
  return {body.bytes, keeper->row.block, body.tail};
}

}  // namespace warren::replica
