#pragma once
// The waiting lines and windows of a node's paced work: one of each for every kind of work. Pure.
// Owner: the Pacer.

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <optional>

#include "base/clock.h"
#include "cluster/replica/pacing/pacing.h"
#include "storage/api/store.h"

namespace warren::replica {

/// Bounds: a line has at most one entry for each group. An entry stays when its group needs other
/// work, and the caller skips it.
class WorkLines {
 public:
  WorkLines(std::size_t window, Millis heartbeat_ms)
      : window_(window), heartbeat_ms_(heartbeat_ms) {}

  void add(Work work, storage::GroupUid uid) { of(work).waiting.push_back(uid); }
  /// Removes the next entry, if the window has room for it.
  std::optional<storage::GroupUid> take(Work work, Millis now);
  /// Whether take() would return an entry of any kind.
  bool has_ready(Millis now) const;
  /// Whether groups wait for a place in this window.
  bool is_crowded(Work work) const { return !of(work).waiting.empty(); }

  /// A group takes a place in the window.
  void enter(Work work, Millis now);
  /// A group gives its place back.
  void leave(Work work) { --of(work).admitted; }

  /// How long a group may keep its place without progress while others wait. The limit doubles when
  /// groups run into it, because their messages may only be queued behind other work, and it
  /// shrinks again when they finish well within it.
  Millis patience_ms(Work work) const { return std::max(of(work).patience_ms, 2 * queueing_ms()); }
  void note_finished(Work work, Millis took);
  void note_expired(Work work, Millis now);

  /// The time that a message and its answer may spend in the queues of the nodes. It is 0 while few
  /// groups have work, and otherwise twice the time that their work has lately taken.
  Millis queueing_ms() const;

  /// The groups that are admitted to this work, or have an entry in its line.
  std::size_t size(Work work) const { return of(work).waiting.size() + of(work).admitted; }

 private:
  static constexpr Millis kLeastPatienceMs = 1'000, kMostPatienceMs = 8'000;

  struct Line {
    std::deque<storage::GroupUid> waiting;
    std::size_t admitted{0};
    Millis patience_ms{kLeastPatienceMs};
    Millis doubled_at{0};
  };

  Line& of(Work work) { return lines_[static_cast<std::size_t>(work)]; }
  const Line& of(Work work) const { return lines_[static_cast<std::size_t>(work)]; }
  bool is_ready(Work work, Millis now) const;
  /// Whether many groups have other work than audits.
  bool is_loaded() const;

  const std::size_t window_;
  const Millis heartbeat_ms_;
  std::array<Line, kKindsOfWork> lines_;
  double typical_ms_{0};
  Millis audit_interval_ms_{heartbeat_ms_};
  Millis audits_since_{0};
  std::size_t audits_{0};  ///< begun since then
};

}  // namespace warren::replica
