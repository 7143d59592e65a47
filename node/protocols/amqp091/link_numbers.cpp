#include "node/protocols/amqp091/link_numbers.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>

#include "base/plumbing/hashes.h"
#include "node/queues/queue/once/link_source.h"

namespace warren::broker {
namespace {

/// A queue would drop the messages of a channel that had the source of an earlier one.
metadata::QueueUid new_link_source(Broker& broker) {
  std::uint64_t hash = split_mix(static_cast<std::uint64_t>(broker.env().wall_ms()));
  for (const std::uint64_t part :
       {broker.options().self, broker.pipes().incarnation(), broker.next_holder()})
    hash = split_mix(hash + part);
  return link_source(hash);
}

}  // namespace

LinkNumbers::LinkNumbers(Broker& broker, LinkPublishes& link)
    : broker_(broker), link_(link), source_(new_link_source(broker)) {}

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

/// The finished numbers join the ranges of a queue that gets only some of the messages.
Transfer LinkNumbers::by_sequence(const PublishBatch& batch,
                                  std::optional<NumberRange> kept) const {
  constexpr std::uint64_t kHourMs = 3'600'000;
  const std::uint64_t hour = 1 + static_cast<std::uint64_t>(broker_.env().wall_ms()) / kHourMs;
  Transfer transfer{source_, hour, hour};
  const std::uint64_t answered_end = *unsettled_.begin();
  transfer.finished.push_back({0, kept ? std::min(kept->first, answered_end) : answered_end});
  if (kept && kept->end < answered_end) transfer.finished.push_back({kept->end, answered_end});
  transfer.numbers.resize(batch.count);
  std::iota(transfer.numbers.begin(), transfer.numbers.end(), batch.first_seq);
  return transfer;
}

/// Without an oldest tenure, a queue does not refuse it as too old.
std::optional<Transfer> LinkNumbers::repetition_of(const PublishBatch& batch,
                                                   std::uint32_t record) {
  if (!batch.terms || !batch.terms->transfer) return std::nullopt;
  const Transfer& first = *batch.terms->transfer;
  return Transfer{first.source, first.tenure, 0, {}, {first.number_of(record)}};
}

}  // namespace warren::broker
