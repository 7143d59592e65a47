// Publishes from this node to a replicated queue. They are kept until they are answered, across
// leader changes.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/drop_done.h"
#include "base/free_memory.h"
#include "node/queues/group/group_queue.h"

namespace warren::broker {

std::int64_t GroupQueue::bytes_of(const Sending& sending) const {
  return static_cast<std::int64_t>(sending.batch ? sending.batch->block->size() : 0);
}

/// Returns the first pending publish whose sequence number is at least `sequence`.
GroupQueue::Sending* GroupQueue::sending_from(std::uint64_t sequence) {
  const auto found = std::lower_bound(
      outbox_.all.begin(), outbox_.all.end(), sequence,
      [](const Sending& sending, std::uint64_t value) { return sending.sequence < value; });
  return found == outbox_.all.end() ? nullptr : &*found;
}

void GroupQueue::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  if (deleted_ || records.empty()) return;
  if (given_up_) {
    for (const RecordRef& record : records) batch.reject(record.number);
    return;
  }
  std::vector<RecordRef> taken(records.begin(), records.end());
  // Only dead letters can be too large here, because a channel refuses large messages earlier. A
  // delayed message was accepted before its MessageSource was added, hence the allowance.
  constexpr std::size_t kMost = kCopiedRecordMax + sizeof(MessageSource);
  if (batch.block->size() > kMost && def_->type != metadata::QueueType::classic) [[unlikely]] {
    std::erase_if(taken, [&](const RecordRef& record) {
      const bool large = MessageView(batch.block->data() + record.offset).record_size() > kMost;
      if (large) batch.reject(record.number);
      return large;
    });
    if (taken.empty()) return;
  }
  batch.expect();
  outbox_.all.push_back({next_sequence_++, PublishBatchRef(&batch), std::move(taken), nullptr});
  outbox_.bytes += bytes_of(outbox_.all.back());
  if (serving_ && !sending_again_)
    send(outbox_.all.back());
  else
    host_.waiting_for_leader(bytes_of(outbox_.all.back()));
}

void GroupQueue::send(Sending& sending) {
  if (!serving_) return;
  if (sending.sequence != awaited_) host_.go_on_at(leader_, def_->uid, term_, sending.sequence);
  awaited_ = sending.sequence + 1;
  PublishBatchRef batch(new PublishBatch(static_cast<Publisher*>(this)));
  batch->block = sending.batch->block;
  batch->count = sending.batch->count;
  batch->origin = host_.origin();
  batch->origin.sequence = sending.sequence;
  sending.sent = batch;
  batch->expect();
  way_.queue->publish(*batch, sending.records);
  batch->answered();
}

void GroupQueue::on_settled(PublishBatch& sent) {
  Sending* const sending = sending_from(sent.origin.sequence);
  if (sending == nullptr || sending->sent.get() != &sent) return;
  if (sent.lost) return lose_leader();
  const PublishBatchRef kept = std::move(sending->sent);  // keeps `sent` alive
  answer(*sending, kept->rejected);
}

void GroupQueue::answer(Sending& sending, std::span<const std::uint32_t> rejected) {
  outbox_.bytes -= bytes_of(sending);
  const PublishBatchRef batch = std::move(sending.batch);
  free_memory(sending.records);
  ++outbox_.answered;
  drop_done(outbox_.all.own(), outbox_.answered, [](const Sending& each) { return !each.batch; });
  for (const std::uint32_t number : rejected) batch->reject(number);
  batch->answered();
}

/// The outcome of the pending publishes is unknown, so they are rejected and their publishers
/// decide what to do.
void GroupQueue::fail_publishes() {
  const auto all = std::exchange(outbox_, {}).all;
  for (const Sending& sending : all) {
    if (!sending.batch) continue;
    if (!sending.sent) host_.waiting_for_leader(-bytes_of(sending));
    for (const RecordRef& record : sending.records) sending.batch->reject(record.number);
    sending.batch->answered();
  }
}

void GroupQueue::check_invariants() const {
  std::uint64_t sequence = 0;
  std::size_t answered = 0;
  std::int64_t bytes = 0;
  for (const Sending& sending : outbox_.all) {
    WARREN_ASSERT(sending.sequence > sequence && sending.sequence < next_sequence_);
    sequence = sending.sequence;
    answered += sending.batch ? 0 : 1;
    bytes += bytes_of(sending);
    WARREN_ASSERT(!sending.sent || (sending.batch && serving_));
    WARREN_ASSERT(!serving_ || !sending.batch || sending.sent);
  }
  WARREN_ASSERT(outbox_.all.empty() || outbox_.all.front().batch);
  WARREN_ASSERT(answered == outbox_.answered && bytes == outbox_.bytes);
  WARREN_ASSERT(!serving_ || (attached_ && way_.queue));
}

}  // namespace warren::broker
