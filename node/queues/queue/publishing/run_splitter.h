#pragma once
// Divides the messages of a batch into the runs that a ledger appends.
// Owner: the queue's thread. Pure.

#include <algorithm>
#include <cstddef>
#include <span>

#include "node/message/message.h"
#include "node/queues/queue/publishing/publish_batch.h"

namespace warren::broker {

class RunSplitter {
 public:
  /// `skips_transient`: as Ledger::skips_transient() says for this batch.
  RunSplitter(const PublishBatch& batch, bool skips_transient)
      : batch_(batch), skips_transient_(skips_transient) {}

  /// The number of these records that fit into one run of at most `limit` messages. A run is
  /// logged as a whole or not at all.
  std::size_t first_run(std::span<const RecordRef> records, std::size_t limit) const {
    const std::size_t most = std::min(records.size(), limit);
    if (!skips_transient_ || (batch_.terms && batch_.terms->limits != PublishTerms::Limits::each))
      return most;
    std::size_t n = 1;
    while (n < most && is_persistent(records[n]) == is_persistent(records[0])) ++n;
    return n;
  }

  /// Whether any of the records will be logged. A batch's origin is recorded with its last logged
  /// run.
  bool logs_any(std::span<const RecordRef> records) const {
    if (!skips_transient_) return !records.empty();
    return std::ranges::any_of(records,
                               [this](const RecordRef& ref) { return is_persistent(ref); });
  }

 private:
  bool is_persistent(const RecordRef& ref) const {
    return MessageView(batch_.block->data() + ref.offset).persistent();
  }

  const PublishBatch& batch_;
  const bool skips_transient_;
};

}  // namespace warren::broker
