#include "node/protocols/stomp/receipts.h"

#include <set>
#include <utility>

namespace warren::stomp {

namespace {

/// Whether the rejected messages were stored or still wait, although they cannot be confirmed.
bool is_only_uncertain(const broker::PublishBatch& batch) {
  using broker::RefusalReason;
  std::set<std::uint32_t> uncertain;
  for (const broker::Refusal& refusal : batch.refusals) {
    if (refusal.reason != RefusalReason::unconfirmable &&
        refusal.reason != RefusalReason::unknown_route)
      return false;
    uncertain.insert(refusal.record);
  }
  return batch.is_unconfirmed && uncertain.size() == batch.rejected.size();
}

}  // namespace

std::string receipt_frame(Version version, const std::string& id) {
  std::string frame = "RECEIPT\n";
  append_header(frame, version, "receipt-id", id);
  return frame.append("\n").append(kFrameEnd);
}

void Receipts::add(const std::string& id, bool of_message, std::function<void()> written) {
  Waiting receipt{id, sent_, of_message, std::move(written)};
  if (certain_)
    caller_.connection()->touch();
  else if (idle())
    return write(receipt);
  waiting_.push_back(std::move(receipt));
  waiting_bytes_ += sizeof(Waiting) + id.size();
}

void Receipts::write(const Waiting& receipt) {
  connection_.to_client().append(receipt_frame(connection_.version(), receipt.id));
  if (receipt.written) receipt.written();
}

std::optional<Receipts::RefusedMessage> Receipts::flush() {
  bool refused = false;
  while (const broker::PublishBatch* batch = refused ? nullptr : confirms_.oldest_settled()) {
    refused = !batch->rejected.empty();
    confirmed_ += confirms_.count(*batch, 0, refused ? batch->rejected.front() : batch->count);
    if (refused && is_only_uncertain(*batch)) {
      if (!certain_) certain_ = confirmed_;
      confirmed_ += batch->count - batch->rejected.front();
      refused = false;
    }
    confirms_.retire_oldest();
  }
  for (; !waiting_.empty() && waiting_.front().after <= confirmed_; waiting_.pop_front()) {
    if (certain_ && waiting_.front().after > *certain_) return RefusedMessage{waiting_.front().id};
    write(waiting_.front());
    waiting_bytes_ -= sizeof(Waiting) + waiting_.front().id.size();
  }
  if (!refused) return std::nullopt;
  RefusedMessage message;
  if (!waiting_.empty() && waiting_.front().of_message && waiting_.front().after == confirmed_ + 1)
    message.receipt = waiting_.front().id;
  return message;
}

void Receipts::abandon() {
  confirms_.abandon();
  waiting_.clear();
  waiting_bytes_ = 0;
}

}  // namespace warren::stomp
