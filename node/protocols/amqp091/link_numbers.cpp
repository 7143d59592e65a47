#include "node/protocols/amqp091/link_numbers.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>

#include "node/queues/queue/once/link_source.h"

namespace warren::broker {

void LinkNumbers::number(PublishBatch& batch, std::optional<NumberRange> kept) {
  unsettled_.insert(batch.first_seq);
  std::optional<Transfer> transfer = link_.pass ? by_offsets(batch.count) : std::nullopt;
  if (!transfer) transfer = by_sequence(batch, kept);
  if (has_lasting_transfers(broker_))
    batch.terms = std::make_shared<const PublishTerms>(PublishTerms{std::move(transfer)});
}

std::optional<Transfer> LinkNumbers::by_offsets(std::uint32_t count) {
  WARREN_ASSERT(link_.offsets.size() >= count);
  Transfer transfer{link_.pass->stream, link_.pass->tenure, link_.pass->oldest_tenure};
  if (link_.finished_end != 0) transfer.finished.push_back({0, link_.finished_end});
  for (; count > 0; --count, link_.offsets.pop_front()) {
    if (link_.offsets.front() < 0) transfer.tenure = 0;
    transfer.numbers.push_back(static_cast<std::uint64_t>(link_.offsets.front()));
  }
  return transfer.tenure != 0 ? std::optional(std::move(transfer)) : std::nullopt;
}

/// The finished numbers join the ranges of a queue that gets only some of the messages. They
/// include those of the channels that have had the seat before.
std::optional<Transfer> LinkNumbers::by_sequence(const PublishBatch& batch,
                                                 std::optional<NumberRange> kept) {
  const std::uint64_t process = broker_.pipes().incarnation();
  if (process == 0 || first_ / kNumbersOfSeat >= kNumberedSeats) return std::nullopt;
  Transfer transfer{link_source(broker_.options().self), process, process};
  const std::uint64_t answered_end = *unsettled_.begin();
  transfer.finished.push_back(
      {first_ - first_ % kNumbersOfSeat,
       first_ + (kept ? std::min(kept->first, answered_end) : answered_end)});
  if (kept && kept->end < answered_end)
    transfer.finished.push_back({first_ + kept->end, first_ + answered_end});
  transfer.numbers.resize(batch.count);
  std::iota(transfer.numbers.begin(), transfer.numbers.end(), first_ + batch.first_seq);
  end_ = first_ + batch.first_seq + batch.count;
  return transfer;
}

std::optional<Transfer> LinkNumbers::repetition_of(const PublishBatch& batch,
                                                   std::uint32_t record) {
  if (!batch.terms || !batch.terms->transfer) return std::nullopt;
  const Transfer& first = *batch.terms->transfer;
  return Transfer{first.source, first.tenure, first.oldest_tenure, {}, {first.number_of(record)}};
}

}  // namespace warren::broker
