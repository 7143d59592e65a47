#pragma once
// The state with which a queue detects resent messages, so that none is enqueued twice. Owned by
// the Ledger while the queue is served from it.

#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#include "node/queues/queue/deduplication_keys.h"
#include "node/queues/queue/delays/transfer_gaps.h"
#include "node/queues/queue/once/received_transfers.h"
#include "node/queues/queue/producers.h"
#include "node/queues/queue/transfers.h"

namespace warren::broker {

/// Most queues track only their producers, so the other state takes one pointer until it is needed.
class Repeats {
 public:
  Repeats() = default;
  /// Starts from the state recorded in the log.
  Repeats(Producers producers, Transfers transfers, ReceivedTransfers received)
      : producers_(std::move(producers)) {
    if (!received.empty()) few().received = std::move(received);
    if (!transfers.empty()) few().transfers = std::move(transfers);
  }

  /// The publishes that the queue has accepted.
  Producers& producers() { return producers_; }
  const Producers& producers() const { return producers_; }

  /// Whether the queue has already accepted this message from another leader of its source queue.
  bool has_come(const MessageView& message) const {
    return few_ && few_->transfers.contains(message);
  }
  /// Records that the message has been enqueued.
  void note(const MessageView& message) { few().transfers.note(message); }
  /// Null: no message came from a delayed exchange.
  Transfers* transfers() { return few_ ? &few_->transfers : nullptr; }
  /// The numbered transfers that the queue has taken. The first call allocates them.
  ReceivedTransfers& received() { return few().received; }
  ReceivedTransfers* received_if_any() { return few_ ? &few_->received : nullptr; }
  TransferGaps& gaps() { return few().gaps; }

  /// The keys of a deduplicating queue. The first call allocates them.
  DeduplicationKeys& keys() { return few().keys; }
  /// All other messages have left the queue.
  void keep_only(std::span<const Range> ranges, QueueHost& host) {
    if (!few_) return;
    Remains remains;
    few_->keys.keep_only(ranges, remains);
    remains.free_in_steps(host);
  }
  /// The messages [first, end) have left the queue.
  void gone(Position first, Position end) {
    if (few_) [[unlikely]]
      few_->keys.gone(first, end);
  }

  std::size_t memory_bytes() const {
    return few_ ? few_->keys.memory_bytes() + few_->transfers.memory_bytes() +
                      few_->received.memory_bytes()
                : 0;
  }

 private:
  struct Few {
    DeduplicationKeys keys;
    Transfers transfers;
    TransferGaps gaps;
    ReceivedTransfers received;
  };
  Few& few() {
    if (!few_) few_ = std::make_unique<Few>();
    return *few_;
  }

  Producers producers_;
  std::unique_ptr<Few> few_;
};

}  // namespace warren::broker
