#pragma once
// Sums up many queues in short steps, so that a report need not visit all of them. Pure.

#include <map>
#include <optional>
#include <vector>

#include "node/migration/queues/queue_move.h"

namespace warren::migration {

/// A pass chooses the queues that a report lists, and keeps only the sums of the others.
class QueueDigest {
 public:
  /// `queues` outlives this object.
  explicit QueueDigest(const std::map<ObjectName, QueueMove>& queues) : queues_(queues) {}

  /// Both brokers have been asked about each queue at or after the steady time `polled_since`.
  void tick(Millis polled_since);
  /// False while there are so few queues that they need no digest.
  bool is_ready() const { return last_.has_value(); }
  /// Requires: is_ready().
  void report(Report& report) const;

 private:
  struct Pass {
    Millis since{0};
    ObjectName cursor{};
    std::vector<ObjectName> open{}, settled{};
    Counts totals{};
    std::size_t rows{0}, failed{0}, hindering{0};
  };

  const std::map<ObjectName, QueueMove>& queues_;
  std::optional<Pass> next_, last_;
};

}  // namespace warren::migration
