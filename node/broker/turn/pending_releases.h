#pragma once
// The consumers of a client's closed channels that have yet to leave their queues, and the answers
// that wait for them. Pure. Owner: the Client.

#include <functional>
#include <memory>

#include "base/turn/work_line.h"

namespace warren::broker {

/// All releases of one client share one task in the line.
class PendingReleases {
 public:
  /// Works while the budget has room. Returns false when nothing is left.
  using Release = std::function<bool(TurnBudget&)>;

  explicit PendingReleases(WorkLine& work) : work_(work) {}
  /// Completes the releases in one piece, and drops the callbacks of then().
  ~PendingReleases();
  PendingReleases(const PendingReleases&) = delete;
  PendingReleases& operator=(const PendingReleases&) = delete;

  bool empty() const;
  /// `release` is never called inside this call.
  void add(Release release);
  /// Calls `done` when the releases that have been added so far are complete, or at once if
  /// empty().
  void then(std::function<void()> done);
  /// Completes the releases in one piece, for a node that runs no further turns.
  void finish();

 private:
  struct Line;

  WorkLine& work_;
  std::shared_ptr<Line> line_;  // null until the first release
};

}  // namespace warren::broker
