#pragma once
// The messages of delayed or deduplicating exchanges that a queue has just refused. Their
// successors may be under way already, and must be refused too. Pure. Owned by a queue's Repeats.

#include <cstdint>
#include <map>

#include "base/clock.h"
#include "node/message/message.h"

namespace warren::broker {

/// A gap ends when its message comes again. It also ends after a while, because the message may
/// have another route by then. All times are steady times.
class TransferGaps {
 public:
  void note_refusal(const MessageSource& source, Millis now) {
    std::erase_if(gaps_, [now](const auto& entry) { return entry.second.until <= now; });
    gaps_.try_emplace(source.queue, Gap{source.position, now + kLifeMs});
  }
  /// Returns false if the message would overtake a refused one.
  bool admit(const MessageSource& source, Millis now) {
    const auto gap = gaps_.find(source.queue);
    if (gap == gaps_.end()) return true;
    if (gap->second.position != source.position && now < gap->second.until) return false;
    gaps_.erase(gap);
    return true;
  }

 private:
  static constexpr Millis kLifeMs = 5'000;
  struct Gap {
    std::uint64_t position;
    Millis until;
  };

  std::map<std::uint64_t, Gap> gaps_;  ///< by the exchange's queue
};

}  // namespace warren::broker
