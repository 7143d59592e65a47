#pragma once
// The operators' instructions to the balancer. They are global parameters of the catalogue, so they
// survive restarts and a change of the metadata's leader. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "base/clock.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/placement/survey.h"

namespace warren::balancing {

using placement::MemberId;
using placement::QueueId;

/// The queues and nodes that the planner leaves alone after moves by hand, each with the wall time
/// at which its hold ends.
struct Holds {
  /// Stands for all queues, and replaces their entries when those become too many.
  static constexpr QueueId kAllQueues = 0;

  std::map<QueueId, Millis> queues{};
  std::map<MemberId, Millis> nodes{};

  /// Keeps the later end of each hold.
  void merge(const Holds& other);
  /// Removes the holds that have ended, and those that a wrong clock has made far too long.
  void expire(Millis wall_ms, Millis hold_ms);
  bool has_queue(QueueId uid) const { return queues.contains(uid) || queues.contains(kAllQueues); }
  bool operator==(const Holds&) const = default;
};

struct Controls {
  bool is_paused{false};
  std::set<MemberId> emptied;  ///< the nodes that are being emptied, or are kept empty
  Holds holds;

  bool operator==(const Controls&) const = default;
};

inline constexpr std::uint64_t kLeastRate = 1 << 16, kMostRate = std::uint64_t{1} << 40;

/// A malformed parameter counts as absent.
Controls read_controls(const metadata::Catalogue& catalogue);
Holds read_holds(const metadata::Catalogue& catalogue);
/// The bytes per second that replace `warren.rebuild_rate` on all nodes.
std::optional<std::uint64_t> read_rate(const metadata::Catalogue& catalogue);
bool is_being_emptied(const metadata::Catalogue& catalogue, MemberId member);

metadata::Command record_pause(bool is_paused);
/// Without a value, each node returns to its setting.
metadata::Command record_rate(std::optional<std::uint64_t> bytes_per_second);
metadata::Command record_emptying(MemberId member, bool is_wanted);
metadata::Command record_holds(const Holds& holds);

}  // namespace warren::balancing
