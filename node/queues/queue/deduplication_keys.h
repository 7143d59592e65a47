#pragma once
// The deduplication keys of the messages in a queue. Owned by the Ledger while the queue is served
// from it.

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// If several messages have the same key, the last one counts. In an exchange's queue, the message
/// leaves before the entry that remembers its key.
class DeduplicationKeys {
 public:
  std::optional<Position> find(const MessageKey& key) const {
    const auto found = last_.find(key);
    return found == last_.end() ? std::nullopt : std::optional(found->second);
  }
  void add(const MessageKey& key, Position p) {
    last_[key] = p;
    keys_.emplace(p, key);
  }
  /// The messages [first, end) have left the queue.
  void gone(Position first, Position end) {
    for (auto at = keys_.lower_bound(first); at != keys_.end() && at->first < end;
         at = keys_.erase(at)) {
      const auto last = last_.find(at->second);
      if (last != last_.end() && last->second == at->first) last_.erase(last);
    }
  }
  /// Forgets the keys of all other messages. The time depends only on the keys that stay.
  void keep_only(std::span<const Range> ranges, Remains& remains) {
    DeduplicationKeys kept;
    for (const Range& range : ranges)
      for (auto at = keys_.lower_bound(range.first); at != keys_.end() && at->first < range.end;
           ++at)
        kept.add(at->second, at->first);
    remains.take(last_);
    remains.take(keys_);
    *this = std::move(kept);
  }
  std::size_t memory_bytes() const {
    return (last_.size() + keys_.size()) *
           (sizeof(MessageKey) + sizeof(Position) + 4 * sizeof(void*));
  }

 private:
  std::map<MessageKey, Position> last_;
  std::map<Position, MessageKey> keys_;
};

}  // namespace warren::broker
