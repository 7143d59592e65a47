#pragma once
// Visits all entries of an ordered map within the budget of the turns. Pure.

#include <functional>
#include <optional>
#include <utility>

#include "base/turn/work_line.h"

namespace warren {

/// The map may change during a walk. Requires: the line runs no turn after this is destroyed.
template <class Map>
class SlicedWalk {
 public:
  using Visit = std::function<void(const typename Map::mapped_type&)>;

  SlicedWalk(WorkLine& line, const Map& map, WorkUnits cost, Visit visit)
      : line_(line), map_(map), cost_(cost), visit_(std::move(visit)) {}

  /// Visits each entry, at once as far as the budget has room. All calls during a walk together
  /// cause one more walk.
  void start() {
    if (std::exchange(is_walking_, true))
      must_repeat_ = true;
    else if (go_on())
      line_.add([this] { return go_on(); });
  }
  bool is_walking() const { return is_walking_; }

 private:
  bool go_on() {
    while (line_.budget().has_room()) {
      const auto next = last_ ? map_.upper_bound(*last_) : map_.begin();
      if (next == map_.end()) {
        last_.reset();
        is_walking_ = std::exchange(must_repeat_, false);
        break;
      }
      last_ = next->first;
      visit_(next->second);
      line_.budget().pay(cost_);
    }
    return is_walking_;
  }

  WorkLine& line_;
  const Map& map_;
  const WorkUnits cost_;
  const Visit visit_;
  std::optional<typename Map::key_type> last_;
  bool is_walking_{false};
  bool must_repeat_{false};
};

}  // namespace warren
