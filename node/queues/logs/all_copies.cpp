#include "node/queues/logs/all_copies.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/message/message.h"

namespace warren::queue_logs {

using broker::PublishBatch;
using broker::PublishBatchRef;

namespace {

std::uint8_t flags_of(const PublishBatch& batch, const broker::RecordRef& record) {
  return broker::MessageView(batch.block->data() + record.offset).flags();
}

std::uint64_t bytes_of(const PublishBatch& batch) { return batch.block ? batch.block->size() : 0; }

}  // namespace

bool AllCopies::wished(const PublishBatch& batch, std::span<const broker::RecordRef> records) {
  return std::any_of(records.begin(), records.end(), [&](const broker::RecordRef& record) {
    return (flags_of(batch, record) & broker::kAllCopies) != 0;
  });
}

bool AllCopies::are_dead(const PublishBatch& batch, std::span<const broker::RecordRef> records) {
  if (batch.terms && batch.terms->commit) return true;  // Its targets apply their own policies.
  return std::all_of(records.begin(), records.end(), [&](const broker::RecordRef& record) {
    return (flags_of(batch, record) & broker::kDeadLettered) != 0;
  });
}

void AllCopies::add(broker::LogIndex index, PublishBatch& batch, bool wished) {
  batch.expect();
  for_policy_ |= !wished;
  bytes_ += bytes_of(batch);
  waiting_.emplace(index, Waiting{PublishBatchRef(&batch), wished});
}

void AllCopies::reached(broker::LogIndex index, bool all) {
  std::vector<PublishBatchRef> done;  // a confirmed publisher may publish again at once
  const auto end = waiting_.upper_bound(index);
  for (auto at = waiting_.begin(); at != end; at = waiting_.erase(at))
    done.push_back(std::move(at->second.batch));
  if (!all && std::exchange(for_policy_, false))
    std::erase_if(waiting_, [&](auto& entry) {
      if (!entry.second.wished) done.push_back(std::move(entry.second.batch));
      return !entry.second.wished;
    });
  for (const PublishBatchRef& batch : done) bytes_ -= bytes_of(*batch);
  for (const PublishBatchRef& batch : done) batch->answered();
}

void AllCopies::end() {
  bytes_ = 0;
  for (const auto& [index, waiting] : std::exchange(waiting_, {})) {
    waiting.batch->lost = true;
    waiting.batch->answered();
  }
}

}  // namespace warren::queue_logs
