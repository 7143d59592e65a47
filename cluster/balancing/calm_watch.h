#pragma once
// Decides from the disc nodes' standings which kinds of moves are advisable. RAM nodes and
// witnesses hold no copies, so their state does not count. Pure.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/clock.h"
#include "cluster/balancing/messages.h"
#include "cluster/membership/standing.h"
#include "cluster/metadata/catalogue.h"

namespace warren::balancing {

struct Conditions {
  struct Node {
    bool answers{false}, is_away{false}, is_lost{false}, may_lead{false};
    bool operator==(const Node&) const = default;
  };

  std::map<MemberId, Node> nodes;
  MoveReason up_to{MoveReason::emptying};  ///< as in placement::PlanScope

  bool operator==(const Conditions&) const = default;
};

class CalmWatch {
 public:
  /// `wait_ms` is `warren.rebalance_after`, or nothing for `infinity`.
  void observe(const metadata::Catalogue& catalogue, const membership::Standings& standings,
               const std::function<bool(MemberId)>& has_stalled, std::optional<Millis> wait_ms,
               Millis now);

  const Conditions& conditions() const { return conditions_; }
  /// A clause that says why the nodes are not evened out now, or "".
  const std::string& obstacle() const { return obstacle_; }

 private:
  /// A disc that stalls gives its leaderships away. It waits twice as long for new ones each time.
  struct Stalls {
    int count{0};
    bool lasts{false};
    Millis ended_at{0};

    bool keeps_from_leading(bool has_stalled, Millis wait_ms, Millis now);
  };

  Conditions conditions_;
  std::string obstacle_;
  std::map<MemberId, Stalls> stalls_;
  Millis changed_at_{0};    ///< a disc node has come or gone
  Millis disturbed_at_{0};  ///< the same, or one was not fit to lead
};

}  // namespace warren::balancing
