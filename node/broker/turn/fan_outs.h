#pragma once
// Hands a batch to very many queues over several turns. See README.md. Pure. Owner: FlowControl.

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "base/bound.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;
class Client;

/// Invariants: 1. a queue gets its batches in the order in which they were offered to defer();
/// 2. a batch is not settled while a queue waits for it.
class FanOuts {
 public:
  using Records = std::span<const RecordRef>;
  /// The facts that are the same for all queues of a batch.
  struct Source {
    PublishBatch& batch;
    std::size_t queues;
    Client* client{nullptr};  ///< publishes nothing more while queues wait for the batch
    /// Is called just before a queue gets deferred records.
    void (*count)(Broker&, const PublishBatch&, const metadata::QueueDef&, Records){nullptr};
  };

  explicit FanOuts(Broker& broker);

  /// Returns true if the queue gets the records later. Otherwise the caller must publish them now.
  bool defer(const Source& source, const metadata::QueueDef& queue, Records records) {
    return (source.queues > kNarrow || !waiting_.empty()) && try_defer(source, queue, records);
  }
  /// Publishes the records now or later.
  void publish(const Source& source, QueueEndpoint& queue, Records records) {
    if (!defer(source, queue.def(), records)) queue.publish(source.batch, records);
  }
  /// Gives the queue all that waits for it. Call this before a request that must see the earlier
  /// messages of its client.
  void complete(metadata::QueueUid uid);

  /// The memory of the waiting batches, including the bookkeeping.
  std::uint64_t bytes() const { return bytes_; }

 private:
  /// A batch for so many queues never waits.
  static constexpr Bound<std::size_t> kNarrow{"narrow fan-out", 128, 1};

  struct FanOut;
  /// The records of one batch for one queue.
  struct Share {
    std::shared_ptr<FanOut> fan_out;
    boost::container::small_vector<RecordRef, 1> records;
    bool is_queue_lasting;
  };

  bool try_defer(const Source& source, const metadata::QueueDef& queue, Records records);
  std::shared_ptr<FanOut> fan_out_of(const Source& source);
  bool serve_next_queue();
  bool serve_first_share(metadata::QueueUid uid);
  void hand_over(metadata::QueueUid uid, const Share& share);
  void release(const Share& share);

  Broker& broker_;
  std::multimap<metadata::QueueUid, Share> waiting_;
  std::weak_ptr<FanOut> newest_;
  metadata::QueueUid last_served_{0};
  std::uint64_t bytes_{0};
};

}  // namespace warren::broker
