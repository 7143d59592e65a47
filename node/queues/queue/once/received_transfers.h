#pragma once
// The numbers of the transfers that a queue has taken from other queues. Owned by a queue's Ledger,
// or by a stream.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bound.h"
#include "base/lazy_container.h"
#include "base/result.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The numbers of a tenure are usually one range, which ends with the last transfer.
/// Invariant: the state depends only on the receipts in the log, so all copies have the same.
class ReceivedTransfers {
 public:
  /// A deposed leader may still have transfers on their way, so this many ended tenures stay.
  static constexpr Bound<std::size_t> kEndedTenuresKept{"ended tenures", 16, 1};

  bool contains(metadata::QueueUid source, TransferId id) const;
  void add(const codec::TransferReceipt& receipt);
  /// Whether the batch is a transfer of a tenure that may have been forgotten. The target must
  /// refuse it with the reason `old_tenure`.
  bool may_have_forgotten(const PublishBatch& batch, const TransferHost& host) const;
  /// Returns the records whose transfers have not been taken yet.
  std::vector<RecordRef> without_received(const Transfer& transfer,
                                          std::span<const RecordRef> records) const;
  /// The receipt for the log record that stores these messages.
  codec::TransferReceipt receipt_for(const Transfer& transfer, std::span<const RecordRef> records,
                                     const TransferHost& host) const;

  /// By the source and its tenure.
  const auto& numbers() const { return *numbers_; }
  bool empty() const { return numbers_.empty(); }
  std::uint64_t range_count() const { return ranges_; }
  std::size_t memory_bytes() const;
  /// Whether a receipt was added since take_changed().
  bool has_changed() const { return has_changed_; }
  bool take_changed() { return std::exchange(has_changed_, false); }
  std::string encode() const;
  /// Errors: corruption, unsupported.
  Result<void> restore(std::string_view row);

 private:
  using Key = std::pair<metadata::QueueUid, std::uint64_t>;  // the source and its tenure

  /// Returns a few deleted sources if the transfer begins a new entry among many.
  std::vector<metadata::QueueUid> find_deleted(const Transfer& transfer,
                                               const TransferHost& host) const;
  /// Forgets the source's tenures below `end`, except for the latest `kept`.
  void forget(metadata::QueueUid source, std::uint64_t end, std::size_t kept);

  LazyContainer<std::map<Key, IntervalSet>> numbers_;
  std::uint32_t ranges_{0};
  bool has_changed_{false};
};

}  // namespace warren::broker
