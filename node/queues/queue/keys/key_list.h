#pragma once
// The keys and arrival times of a run's messages, as its log record and its checkpoint row store
// them. README.md has the format. Pure.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/message/group_by.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class KeyList {
 public:
  struct Item {
    std::string_view key;
    Millis arrived_ms{0};
  };

  /// Returns no bytes if the list would be too large a part of the records.
  static std::string encode(const GroupBy& by, const Block& block,
                            std::span<const RecordRef> records);
  /// The list is empty unless the bytes hold `count` keys that were taken by `by`.
  static KeyList decode(std::string_view bytes, const GroupBy& by, std::uint32_t count);

  bool empty() const { return stretches_.empty(); }
  /// Requires: the list is not empty, and `ordinal` is below its count.
  Item at(std::uint32_t ordinal) const;
  std::size_t memory_bytes() const;

 private:
  /// Neighbours with one key and one time.
  struct Stretch {
    std::uint32_t end{0};
    std::uint32_t key{0};
    std::uint64_t arrived_ms{0};
  };

  std::vector<std::string> keys_;
  std::vector<Stretch> stretches_;
};

}  // namespace warren::broker
