#pragma once
// The number of messages that this node's clients have published through each exchange to each
// queue. Pure.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "cluster/metadata/types.h"
#include "node/broker/message_counts.h"

namespace warren::broker {

/// Owner: the Broker, which reports the deletion of queues and exchanges.
/// Bounds: `limit` pairs. The messages of further pairs only add to uncounted().
class QueueExchangeCounts {
 public:
  static constexpr std::size_t kPairsMax = 100'000;

  /// A queue, and the address of an exchange's counters.
  using Key = std::pair<metadata::QueueUid, std::uintptr_t>;
  struct Pair {
    std::shared_ptr<const ExchangeCounts> exchange;
    std::uint64_t published{0};
  };
  /// Remembers a caller's last pair, so that the next batch for that pair needs no search.
  struct Hint {
    Key key{};
    Pair* pair{nullptr};
    std::uint64_t removals{0};
  };

  explicit QueueExchangeCounts(std::size_t limit = kPairsMax) : limit_(limit) {}

  /// Returns false, and counts nothing, if the table does not have the pair.
  bool add_if_known(metadata::QueueUid queue, const ExchangeCounts& exchange,
                    std::uint64_t messages, Hint& hint);
  /// Requires: the queue exists.
  void add(metadata::QueueUid queue, const std::shared_ptr<ExchangeCounts>& exchange,
           std::uint64_t messages);
  void forget_queue(metadata::QueueUid queue);
  /// Also marks the exchange as deleted, because messages for it may still be on their way.
  void forget_exchange(ExchangeCounts& exchange);

  const std::map<Key, Pair>& pairs() const { return pairs_; }
  std::uint64_t uncounted() const { return uncounted_; }

 private:
  std::size_t limit_;
  std::map<Key, Pair> pairs_;
  std::set<std::pair<std::uintptr_t, metadata::QueueUid>> by_exchange_;
  std::uint64_t removals_{0};
  std::uint64_t uncounted_{0};
};

}  // namespace warren::broker
