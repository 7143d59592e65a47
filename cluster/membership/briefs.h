#pragma once
// What members said of themselves last, and whom to ask again: so that a question to the whole cluster
// has an answer for a member that lives, also when its own comes late. Pure. Owner: the node's loop.

#include "base/clock.h"
#include "cluster/membership/node_brief.h"
#include "cluster/membership/standing.h"

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace warren::membership {

class Briefs {
 public:
  static constexpr Millis kOldest = 60'000;   ///< older ones are not shown
  static constexpr Millis kRefresh = 20'000;  ///< asked again while the member is connected
  static constexpr Millis kRetry = 250;       ///< after an answer that did not come

  /// Connected: to be asked as soon as may be.
  void up(std::uint64_t member);
  /// Not connected: what it said may no longer be so.
  void down(std::uint64_t member);
  void clear() { *this = {}; }

  /// Connected members to ask now. Each is listed once, until put() or missed().
  std::vector<std::uint64_t> due(Millis now);
  /// An answer, also to a question that due() did not ask for. Nothing for a member that is not connected.
  /// A brief that a later one has overtaken is ignored.
  void put(std::uint64_t member, NodeBrief brief, Millis now);
  void missed(std::uint64_t member, Millis now);
  /// The last answer since the member is connected; null when there is none or it is old.
  const NodeBrief* find(std::uint64_t member, Millis now) const;
  /// Sets the members that this node itself has found to have lost entries. Returns whether that is news.
  bool set_lost_here(std::vector<std::uint64_t> members);
  /// The reasons that the member's own brief gives, and whether any node says that it lost entries.
  Standing reported_standing(std::uint64_t member, Millis now) const;

 private:
  struct Member {
    NodeBrief brief;
    Millis at{0};
    bool known{false};
    bool asked{false};
    Millis ask_at{0};
  };
  static bool is_overtaken(const NodeBrief& brief, const Member& member, Millis now);
  void collect_lost();

  std::map<std::uint64_t, Member> members_;
  std::vector<std::uint64_t> lost_here_;
  std::set<std::uint64_t> lost_;  ///< `lost_here_`, and the members that any brief names
};

}  // namespace warren::membership
