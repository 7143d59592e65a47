// Turns the queues' answers into publisher acks and nacks.

#include "node/protocols/amqp091/channel_confirms.h"

#include <algorithm>

namespace warren::broker {

void ChannelConfirms::settled(PublishBatch& batch) {
  if (batch.first_seq == 0) return;
  if (copies_) copies_->take(batch);
  confirms_.note_settled(batch);
  channel_.want_flush();
}

RefusedCopies& ChannelConfirms::refused_copies() {
  if (!copies_) copies_ = std::make_unique<RefusedCopies>(channel_);
  return *copies_;
}

void ChannelConfirms::flush() {
  auto& out = channel_.session().connection().output();
  // The settled batches at the front are confirmed with one multiple ack, up to the first
  // rejection. Such an ack would include the messages that are kept.
  std::uint64_t last = 0;
  std::uint64_t first = 0;
  const auto send_run = [&] {
    if (last == 0) return;
    out.method(channel_.number(), amqp::BasicAck{last, last != first});
    last = first = 0;
  };
  const bool has_kept = keeps_copies();
  while (const PublishBatch* oldest = has_kept ? nullptr : confirms_.oldest_settled()) {
    const PublishBatch& batch = *oldest;
    confirms_.count(batch, 0, batch.count);
    auto refused = batch.rejected.begin();
    for (std::uint32_t i = 0; i < batch.count; ++i) {
      if (batch.rejected.empty()) {
        if (first == 0) first = batch.first_seq;
        last = batch.first_seq + batch.count - 1;
        break;
      }
      const std::uint64_t seq = batch.first_seq + i;
      if (refused != batch.rejected.end() && *refused == i) {
        ++refused;
        send_run();
        out.method(channel_.number(), amqp::BasicNack{seq, false, false});
      } else {
        if (first == 0) first = seq;
        last = seq;
      }
    }
    confirms_.retire_oldest();
  }
  send_run();
  // Batches behind a waiting batch get single acks.
  confirms_.answer_settled([this](const PublishBatch& batch) { answer_each(batch); });
  if (!has_kept) return;
  for (const auto& [seq, is_taken] : copies_->advance())
    is_taken ? out.method(channel_.number(), amqp::BasicAck{seq, false})
             : out.method(channel_.number(), amqp::BasicNack{seq, false, false});
}

void ChannelConfirms::answer_each(const PublishBatch& batch) {
  auto& out = channel_.session().connection().output();
  confirms_.count(batch, 0, batch.count);
  for (std::uint32_t i = 0; i < batch.count; ++i) {
    const std::uint64_t seq = batch.first_seq + i;
    if (std::binary_search(batch.rejected.begin(), batch.rejected.end(), i))
      out.method(channel_.number(), amqp::BasicNack{seq, false, false});
    else if (!copies_ || !copies_->keeps(seq))
      out.method(channel_.number(), amqp::BasicAck{seq, false});
  }
}

}  // namespace warren::broker
