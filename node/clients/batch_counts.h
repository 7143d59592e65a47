#pragma once
// Adds the messages of a batch to the counters of their exchanges.

#include <cstdint>
#include <span>

#include "node/broker/broker.h"

namespace warren::broker {

/// Counts `records` of the batch, which go to `queue`, for each pair of queue and exchange.
/// Requires: the records are in ascending order.
void count_published(Broker& broker, const PublishBatch& batch, const metadata::QueueDef& queue,
                     std::span<const RecordRef> records, QueueExchangeCounts::Hint& hint);

/// Sorts `batch.rejected` and removes its duplicates.
void sort_rejected(PublishBatch& batch);

/// Counts the `count` records from number `first` as confirmed, except those that a queue has
/// refused. Returns the number of confirmed records.
/// Requires: sort_rejected() has been called, or all refused records come after these.
std::uint32_t count_confirms(const PublishBatch& batch, std::uint32_t first, std::uint32_t count);

}  // namespace warren::broker
