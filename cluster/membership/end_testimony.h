#pragma once
// Combines the members' evidence that the process of one member has ended. Evidence names an
// incarnation, so it can be passed on without ever applying to a later process. Pure.

#include <algorithm>
#include <cstdint>
#include <string>

#include "cluster/membership/node_brief.h"

namespace warren::membership {

/// The numbers are incarnations of the member, and 0 stands for none.
struct EndTestimony {
  std::string name;
  std::string node_id;        ///< in hexadecimal
  std::uint64_t latest{0};    ///< the highest that is known to have started
  std::uint64_t observed{0};  ///< this node has seen it end
  std::uint64_t reported{0};  ///< another member says that it has ended
  std::uint64_t refuted{0};   ///< this node has heard it after such a report
  bool is_heard{false};       ///< by another member

  /// Adds only the report of a brief, which may be some seconds old.
  void add_report(const NodeBrief& brief) {
    reported = std::max(reported, value_named(brief.ended, node_id));
  }
  /// Adds the report and the objections of a brief that was just asked for.
  void add_answer(const NodeBrief& brief) {
    add_report(brief);
    latest = std::max(latest, value_named(brief.incarnations, node_id));
    is_heard = is_heard || (brief.hears && brief.hears->contains(name));
  }
  /// Returns the member's latest incarnation if it has ended, and otherwise 0.
  std::uint64_t ended() const {
    const std::uint64_t claimed = std::max(observed, reported > refuted ? reported : 0);
    return is_heard || claimed < latest ? 0 : claimed;
  }
};

}  // namespace warren::membership
