#pragma once
// How a queue turns the priorities of its messages into the levels at which they wait. Pure.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "cluster/metadata/types.h"
#include "node/message/ranked_priority.h"

namespace warren::broker {

struct PriorityLevels {
  bool weighted{false};  ///< a quorum queue of level 4.2, which has a normal and a high priority
  bool ranked{false};    ///< a quorum queue of level 4.3, which has 32 strict priorities
  std::uint8_t top{0};   ///< the highest level

  static PriorityLevels of(const metadata::QueueDef& def, std::optional<int> max_priority) {
    if (def.type != metadata::QueueType::quorum || def.level < metadata::CompatLevel::v4_2)
      return {.top = static_cast<std::uint8_t>(std::clamp(max_priority.value_or(0), 0, 255))};
    if (def.level == metadata::CompatLevel::v4_2) return {.weighted = true, .top = 1};
    return {.ranked = true, .top = kHighestRank};
  }

  /// The level of a message whose priority the ledger has as `kept`.
  unsigned level_of(unsigned kept) const {
    constexpr unsigned kHighestNormal = 4;
    if (ranked) return flip_rank(kept);
    if (weighted) return kept > kHighestNormal ? 1 : 0;
    return kept < top ? kept : top;
  }
  unsigned level_of(const MessageView& m) const {
    return level_of(ranked ? ranked_priority(m) : m.priority());
  }
  bool operator==(const PriorityLevels&) const = default;
};

}  // namespace warren::broker
