#pragma once
// Five hosts in three zones. The queues are declared without regard to the zones, so the shipped
// queue groups have to move copies; then whole zones are cut off.

#include <string>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Zones {
 public:
  explicit Zones(Queues& all) : all_(all) {}

  static int zone_of_slot(int slot) { return slot / 2; }

  /// Cuts a zone off for `host_lost`, and answers false for other faults. After one of those, no
  /// time limit is checked any more.
  bool inject(const Fault& fault);
  /// Names a queue that has most of its votes in one zone; "" when there is none.
  std::string pending() const;

 private:
  /// The largest number of these nodes that one zone has.
  std::size_t most_in_a_zone(const std::vector<NodeId>& nodes) const;
  void expect_leaders_outside(int zone);

  Queues& all_;
  bool rough_{false};   ///< other faults than cuts of zones have come
  Micros whole_at_{0};  ///< when the last cut ends
};

}  // namespace warren::simulation
