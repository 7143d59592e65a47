#pragma once
// Estimates the memory that a basic.get will need, because the size of its message is known only
// when the message has arrived. Pure.

#include <cstddef>
#include <map>
#include <memory>

#include "base/memory/memory_account.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

/// Owner: DeliveryRoom.
class OpenGets {
 public:
  /// A get counts as open while its ticket exists.
  struct Ticket {
    std::shared_ptr<const void> open;
    MemoryCharge expected;
  };

  /// `account` outlives the tickets.
  explicit OpenGets(MemoryAccount& account) : account_(account) {}

  /// Whether so many gets are open that their messages together could be too much.
  bool are_many() const { return open_.use_count() > kFewMax + 1; }
  /// The size of the queue's last message, or a guess if that is not known and many gets are open.
  std::size_t expected_size(metadata::QueueUid queue) const {
    const auto found = last_sizes_.find(queue);
    return found != last_sizes_.end() ? found->second : are_many() ? kGuessedBytes : 0;
  }
  std::shared_ptr<Ticket> open(std::size_t expected) {
    return std::make_shared<Ticket>(Ticket{open_, MemoryCharge(account_, expected)});
  }
  /// `bytes` is 0 if the queue was empty.
  void note_size(metadata::QueueUid queue, std::size_t bytes) {
    if (last_sizes_.size() >= kQueuesMax && !last_sizes_.contains(queue)) last_sizes_.clear();
    last_sizes_[queue] = bytes;
  }

 private:
  static constexpr long kFewMax = 8;
  static constexpr std::size_t kGuessedBytes = 1 << 20, kQueuesMax = 4096;

  MemoryAccount& account_;
  const std::shared_ptr<const void> open_{std::make_shared<char>()};
  std::map<metadata::QueueUid, std::size_t> last_sizes_;
};

}  // namespace warren::broker
