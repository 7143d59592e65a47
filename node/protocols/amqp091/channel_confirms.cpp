// Turns the queues' answers into publisher acks and nacks.

#include "node/protocols/amqp091/channel_confirms.h"

#include <algorithm>

#include "node/clients/batch_counts.h"

namespace warren::broker {

void ChannelConfirms::count_confirmed(const PublishBatch& batch) {
  if (batch.count == 0) return;  // already confirmed out of order
  channel_.count(&MessageCounts::confirm, count_confirms(batch, 0, batch.count));
  const Millis took = channel_.broker().steady_ms() - batch.begun_ms;
  for (std::size_t type = 0; type < channel_.broker().totals.confirm_times.size(); ++type)
    if ((batch.queue_types >> type & 1U) != 0)
      channel_.broker().totals.confirm_times[type].add_us(took * 1000);
}

void ChannelConfirms::settled(PublishBatch& batch) {
  if (batch.first_seq == 0) return;
  settled_.emplace_back(&batch);
  channel_.want_flush();
}

void ChannelConfirms::abandon() {
  for (auto& batch : outstanding_) batch->abandon();
  outstanding_.clear();
  settled_.clear();
}

std::size_t ChannelConfirms::messages() const {
  std::size_t count = 0;
  for (const auto& batch : outstanding_) count += batch->count;
  return count;
}

void ChannelConfirms::flush() {
  auto& out = channel_.session().connection().output();
  // The settled batches at the front are confirmed with one multiple ack, up to the first
  // rejection.
  std::uint64_t last = 0;
  std::uint64_t first = 0;
  const auto send_run = [&] {
    if (last == 0) return;
    out.method(channel_.number(), amqp::BasicAck{last, last != first});
    last = first = 0;
  };
  while (!outstanding_.empty() && outstanding_.front()->settled()) {
    PublishBatch& batch = *outstanding_.front();
    sort_rejected(batch);
    count_confirmed(batch);
    auto refused = batch.rejected.begin();
    for (std::uint32_t i = 0; i < batch.count; ++i) {
      if (batch.rejected.empty()) {
        if (first == 0) first = batch.first_seq;
        last = batch.first_seq + batch.count - 1;
        break;
      }
      const std::uint64_t seq = batch.first_seq + i;
      if (refused != batch.rejected.end() && *refused == i) {
        while (refused != batch.rejected.end() && *refused == i) ++refused;
        send_run();
        out.method(channel_.number(), amqp::BasicNack{seq, false, false});
      } else {
        if (first == 0) first = seq;
        last = seq;
      }
    }
    if (batch.count == 0) --told_inside_;
    batch.count = 0;
    outstanding_.pop_front();
  }
  send_run();
  tell_out_of_turn();
}

/// Batches behind a waiting batch get single acks, so that a slow queue does not delay other
/// confirms. Only newly settled batches are examined, however many are outstanding.
void ChannelConfirms::tell_out_of_turn() {
  auto& out = channel_.session().connection().output();
  std::erase_if(settled_, [](const PublishBatchRef& batch) { return batch->count == 0; });
  std::sort(settled_.begin(), settled_.end(),
            [](const auto& a, const auto& b) { return a->first_seq < b->first_seq; });
  for (const PublishBatchRef& entry : settled_) {
    PublishBatch& batch = *entry;
    sort_rejected(batch);
    count_confirmed(batch);
    for (std::uint32_t i = 0; i < batch.count; ++i) {
      const std::uint64_t seq = batch.first_seq + i;
      if (std::binary_search(batch.rejected.begin(), batch.rejected.end(), i))
        out.method(channel_.number(), amqp::BasicNack{seq, false, false});
      else
        out.method(channel_.number(), amqp::BasicAck{seq, false});
    }
    batch.count = 0;  // confirmed; drop_done removes it later
    batch.rejected.clear();
    batch.block.reset();
    ++told_inside_;
  }
  settled_.clear();
  if (told_inside_ > 64 && told_inside_ > outstanding_.size() / 2) {
    std::erase_if(outstanding_, [](const PublishBatchRef& batch) { return batch->count == 0; });
    told_inside_ = 0;
  }
}

}  // namespace warren::broker
