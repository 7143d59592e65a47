#include "node/queues/queue/deduplicator.h"

#include <set>

namespace warren::broker {

void Deduplicator::note(const MessageView& m, Position p) {
  if (!state_.settings->deduplicates) return;
  if (const MessageKey key = state_.host.key_of(state_.queue, m); key != MessageKey())
    state_.ledger.repeats().keys().add(key, p);
}

std::vector<RecordRef> Deduplicator::without_duplicates(const PublishBatch& batch,
                                                        std::span<const RecordRef> records) const {
  std::vector<RecordRef> left;
  std::set<MessageKey> here;
  for (const RecordRef& record : records) {
    const MessageKey key =
        state_.host.key_of(state_.queue, MessageView(batch.block->data() + record.offset));
    if (key == MessageKey() ||
        (!state_.ledger.repeats().keys().contains(key) && here.insert(key).second))
      left.push_back(record);
  }
  return left;
}

}  // namespace warren::broker
