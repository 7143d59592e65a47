#pragma once
// Recognises the messages that a broker delivers again because a fault has lost their
// acknowledgements. Such messages are only counted, because equal messages may be distinct. Pure.

#include <cstdint>
#include <vector>

#include "node/migration/queues/byte_budget.h"
#include "node/shovel/content_reader.h"

namespace warren::migration {

class RepeatDetector {
 public:
  /// The detector remembers fewer messages if `budget` is short.
  explicit RepeatDetector(ByteBudget& budget) : share_(budget) {}

  static std::uint32_t fingerprint(const shovel::Incoming& message);

  /// The message has been sent to the other broker.
  void note_sent(std::uint32_t fingerprint);
  /// The remembered messages may come again.
  void note_fault();
  /// The queue has been empty for so long that all acknowledgements are safe.
  void forget();

  /// Call once for each delivery.
  bool may_be_repeat(std::uint32_t fingerprint, bool redelivered);

 private:
  void grow();

  BudgetShare share_;
  std::vector<std::uint32_t> sent_;  ///< a ring
  std::size_t oldest_{0};
  std::vector<std::uint32_t> suspects_;  ///< `sent_` at the last fault
  std::size_t cursor_{0}, misses_{0};
};

}  // namespace warren::migration
