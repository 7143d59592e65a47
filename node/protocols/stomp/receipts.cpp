#include "node/protocols/stomp/receipts.h"

#include <algorithm>

#include "node/clients/batch_counts.h"

namespace warren::stomp {

std::string receipt_frame(Version version, const std::string& id) {
  std::string frame = "RECEIPT\n";
  append_header(frame, version, "receipt-id", id);
  return frame.append("\n").append(kFrameEnd);
}

void Receipts::add(const std::string& id, bool of_message) {
  if (idle()) return connection_.to_client().append(receipt_frame(connection_.version(), id));
  waiting_.push_back({id, sent_, of_message});
  waiting_bytes_ += sizeof(Waiting) + id.size();
}

void Receipts::count_confirmed(const broker::PublishBatch& batch, std::uint32_t messages) {
  confirmed_ += messages;
  caller_.count(&broker::MessageCounts::confirm, messages);
  auto& times = caller_.broker().totals.confirm_times;
  for (std::size_t type = 0; type < times.size(); ++type)
    if ((batch.queue_types >> type & 1U) != 0)
      times[type].add_us((caller_.broker().steady_ms() - batch.begun_ms) * 1000);
}

std::optional<Receipts::RefusedMessage> Receipts::flush() {
  bool refused = false;
  while (!refused && !batches_.empty() && batches_.front()->settled()) {
    const broker::PublishBatch& batch = *batches_.front();
    refused = !batch.rejected.empty();
    const std::uint32_t accepted = refused ? std::ranges::min(batch.rejected) : batch.count;
    count_confirmed(batch, broker::count_confirms(batch, 0, accepted));
    batches_.pop_front();
  }
  for (; !waiting_.empty() && waiting_.front().after <= confirmed_; waiting_.pop_front()) {
    const std::string& id = waiting_.front().id;
    connection_.to_client().append(receipt_frame(connection_.version(), id));
    waiting_bytes_ -= sizeof(Waiting) + id.size();
  }
  if (!refused) return std::nullopt;
  RefusedMessage message;
  if (!waiting_.empty() && waiting_.front().of_message && waiting_.front().after == confirmed_ + 1)
    message.receipt = waiting_.front().id;
  return message;
}

void Receipts::abandon() {
  for (const auto& batch : batches_) batch->abandon();
  batches_.clear();
  waiting_.clear();
  waiting_bytes_ = 0;
}

}  // namespace warren::stomp
