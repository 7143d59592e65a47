#include "node/queues/pipe/unanswered_blocks.h"

#include <algorithm>
#include <utility>

#include "base/drop_done.h"

namespace warren::broker::pipe {

UnansweredBlocks::Entry& UnansweredBlocks::add(std::uint64_t id, PublishBatchRef batch,
                                               BlockRef block, PublishPart part) {
  const bool is_last = entries_.empty() || entries_.back().id < id;
  auto at = is_last ? entries_.end() : std::ranges::lower_bound(entries_, id, {}, &Entry::id);
  if (is_last || at->id != id)
    at = entries_.insert(at, Entry{});
  else if (!at->batch)
    --finished_;
  if (!at->batch) {
    bytes_ += block->size();
    *at = {id, std::move(batch), std::move(block), {}};
  }
  at->batch->expect();
  ids_.add(part.uid, id);
  at->parts.push_back(std::move(part));
  return *at;
}

UnansweredBlocks::Entry& UnansweredBlocks::restore(std::uint64_t id, const Backlog::Entry& kept) {
  PublishBatchRef batch(new PublishBatch(nullptr));
  batch->count = kept.count;
  return add(id, std::move(batch), kept.block, kept.part);
}

void UnansweredBlocks::finish(Entry& entry, PublishPart& part) {
  part.done = true;
  ids_.remove(part.uid, entry.id);
  if (!std::ranges::all_of(entry.parts, &PublishPart::done)) return;
  bytes_ -= entry.block->size();
  entry.block.reset();
  entry.batch.reset();
  ++finished_;
}

void UnansweredBlocks::drop_finished() {
  drop_done(entries_, finished_, [](const Entry& entry) { return !entry.batch; });
}

UnansweredBlocks::Entry* UnansweredBlocks::find(std::uint64_t id) {
  const auto at = std::ranges::lower_bound(entries_, id, {}, &Entry::id);
  return at == entries_.end() || at->id != id ? nullptr : &*at;
}

void UnansweredBlocks::each_of(metadata::QueueUid uid,
                               const std::function<void(Entry&, PublishPart&)>& each) {
  for (const std::uint64_t id : ids_.ids_of(uid)) {
    Entry& entry = *find(id);
    for (PublishPart& part : entry.parts)
      if (part.uid == uid && !part.done) each(entry, part);
  }
}

}  // namespace warren::broker::pipe
