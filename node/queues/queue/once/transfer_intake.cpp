#include "node/queues/queue/once/transfer_intake.h"

namespace warren::broker {

std::vector<RecordRef> without_received(QueueState& state, const Transfer& transfer,
                                        std::span<const RecordRef> records) {
  const ReceivedTransfers& received = state.ledger.repeats().received();
  std::vector<RecordRef> fresh;
  fresh.reserve(records.size());
  for (const RecordRef& record : records)
    if (!received.contains(transfer.source, {transfer.tenure, transfer.number_of(record.number)}))
      fresh.push_back(record);
  return fresh;
}

codec::TransferReceipt receipt_for(QueueState& state, const Transfer& transfer,
                                   std::span<const RecordRef> records) {
  codec::TransferReceipt receipt{transfer.source, transfer.tenure, transfer.oldest_tenure,
                                 transfer.finished};
  auto& numbers = receipt.numbers;
  for (const RecordRef& record : records) {
    const std::uint64_t number = transfer.number_of(record.number);
    if (numbers.empty() || number < numbers.back().first || number > numbers.back().end)
      numbers.push_back({number, number});
    if (number == numbers.back().end) ++numbers.back().end;
  }
  receipt.forgotten = state.ledger.repeats().received().find_deleted(
      transfer, [&state](metadata::QueueUid source) { return state.host.is_deleted(source); });
  return receipt;
}

}  // namespace warren::broker
