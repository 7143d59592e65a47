#pragma once
// A node's copy of the cluster's recent events. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "node/runtime/timeline/timeline_event.h"

namespace warren::timeline {

/// For each origin, the highest sequence number that a copy has received.
using Progress = std::map<Origin, std::uint64_t>;

std::string progress_text(const Progress& progress);
/// Ignores the text from the first malformed entry on.
Progress parse_progress(std::string_view text);

/// Events belong to *sources*: an audited action of one user, or one kind of other event. A full
/// timeline drops the oldest event of its largest source. A client that deletes temporary queues
/// all day, or a failover of 100,000 queues, therefore does not displace the rare events.
class Timeline {
 public:
  static constexpr std::size_t kEventsMax = 4'000, kBytesMax = 1'536 << 10;
  /// Orders the events by their time.
  using Key = std::tuple<Millis, Origin, std::uint64_t>;

  /// Returns false if this event or a later one of its origin has been received before.
  bool add(const EventRef& event);

  const Progress& progress() const { return progress_; }
  /// Appends the events that a copy with this progress lacks, each origin's in their order, until
  /// `out` has `bytes`. Returns true if there are more.
  bool append_missing(const Progress& theirs, std::size_t bytes, std::string& out) const;

  const std::map<Key, EventRef>& by_time() const { return by_time_; }
  /// All events in an order in which add() accepts them.
  std::vector<EventRef> by_origin() const;
  /// The newest event that is not audited and whose line begins with these whole words, or null.
  const Event* newest_with(std::string_view words) const;
  std::size_t memory_bytes() const;

 private:
  /// The negative size of a source, and its oldest event. The lowest rank is dropped first.
  using Rank = std::pair<std::ptrdiff_t, Key>;

  static Rank rank_of(const std::set<Key>& source);
  void drop_one();
  void forget_empty_origins();

  std::map<Key, EventRef> by_time_;
  std::map<std::pair<Origin, std::uint64_t>, EventRef> by_origin_;
  std::map<std::string, std::set<Key>, std::less<>> sources_;
  std::set<Rank> ranks_;
  Progress progress_;
  std::size_t bytes_{0};
};

}  // namespace warren::timeline
