#include "cluster/replica/pacing/work_lines.h"

#include <algorithm>

namespace warren::replica {

bool WorkLines::is_ready(Work work, Millis now) const {
  const Line& line = of(work);
  if (line.waiting.empty()) return false;
  const auto part = [this](std::size_t divisor) {
    return std::max<std::size_t>(window_ / divisor, 1);
  };
  switch (work) {
    // Each of these may have several MiB on its way.
    case Work::refill: return line.admitted < part(8);
    // The agreed successor is probably still working through its own line.
    case Work::stand_in: return line.admitted < (is_crowded(Work::election) ? part(32) : window_);
    // An audit seldom finds anything, so audits have a rate, and a lower one beside other work.
    case Work::audit: {
      const std::size_t most = part(is_loaded() ? 32 : 2);
      return line.admitted < most && (audits_ < most || now - audits_since_ >= audit_interval_ms_);
    }
    default: return line.admitted < window_;
  }
}

bool WorkLines::is_loaded() const {
  std::size_t groups = 0;
  for (std::size_t work = 0; work < static_cast<std::size_t>(Work::audit); ++work)
    groups += size(static_cast<Work>(work));
  return groups > window_ / 8;
}

Millis WorkLines::queueing_ms() const {
  return is_loaded() ? std::min(static_cast<Millis>(2 * typical_ms_), kMostPatienceMs) : 0;
}

bool WorkLines::has_ready(Millis now) const {
  for (std::size_t work = 0; work < kKindsOfWork; ++work)
    if (is_ready(static_cast<Work>(work), now)) return true;
  return false;
}

/// Stand-ins begin at the far end, so that they meet the agreed successor only once.
std::optional<storage::GroupUid> WorkLines::take(Work work, Millis now) {
  if (!is_ready(work, now)) return std::nullopt;
  auto& waiting = of(work).waiting;
  const storage::GroupUid uid = work == Work::stand_in ? waiting.back() : waiting.front();
  work == Work::stand_in ? waiting.pop_back() : waiting.pop_front();
  return uid;
}

void WorkLines::enter(Work work, Millis now) {
  ++of(work).admitted;
  if (work != Work::audit) return;
  if (now - audits_since_ >= audit_interval_ms_) {
    audits_since_ = now;
    audits_ = 0;
  }
  ++audits_;
}

void WorkLines::note_finished(Work work, Millis took) {
  if (work != Work::refill && took != 0)
    typical_ms_ += (static_cast<double>(took) - typical_ms_) / 16;
  // Audits that take long show that the nodes are busy, and the next ones leave them time.
  if (work == Work::audit)
    audit_interval_ms_ = std::clamp(4 * took, heartbeat_ms_, 20 * heartbeat_ms_);
  Millis& patience = of(work).patience_ms;
  if (took < patience / 4) patience = std::max(kLeastPatienceMs, patience - patience / 64);
}

void WorkLines::note_expired(Work work, Millis now) {
  Line& line = of(work);
  if (now - line.doubled_at < line.patience_ms) return;
  line.doubled_at = now;
  line.patience_ms = std::min(kMostPatienceMs, 2 * line.patience_ms);
}

}  // namespace warren::replica
