#pragma once
// Averages the load and the size of each queue over successive surveys. Pure.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "cluster/placement/survey.h"

namespace warren::placement {

/// An average covers the time since the queue was first seen at work, and at most about two days.
/// A new load therefore counts at once, while a load that comes every minute or every night soon
/// looks constant. A burst that has ended counts only if it comes again.
class UsageHistory {
 public:
  /// Sorts the queues, removes those that a former leader has reported, and sets their `load` and
  /// `usual_bytes`. A load counts when it has been observed for `least_ms`. Returns false if a
  /// large or busy queue of the last survey is missing, as happens while its leader changes.
  bool update(Survey& survey, Millis now, Millis least_ms);
  std::size_t memory_bytes() const { return entries_.capacity() * sizeof(Entry); }

 private:
  struct Average {
    double value{0};
    Millis covers_ms{0};
    double last{0};
    bool has_recurred{false};

    void add(double sample, Millis elapsed);
    bool is_in_lull() const { return last < value / 16; }
    double usual() const { return is_in_lull() && !has_recurred ? last : value; }
  };
  struct Entry {
    QueueId uid{0};
    std::uint64_t term{0}, work{0};
    Average load{}, bytes{};
    bool was_missed{false};
  };

  std::vector<Entry> entries_;  ///< sorted by uid
  Millis updated_at_{0};
};

}  // namespace warren::placement
