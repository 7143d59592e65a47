#include "node/queues/group/waiting_queues.h"

#include <vector>

#include "base/bound.h"

namespace warren::broker {

namespace {
constexpr Bound<std::size_t> kQueuesPerTurn{"admitted queues", 256, 1};
// A queue without a leader asks again after this time.
constexpr Bound<Millis> kPlaceMs{"place of a waiting queue", 1'000, 50};
// While others wait, the answer is probably on its way, and more queues would lengthen that way.
constexpr Millis kCrowdedPlaceMs = 5'000, kPlaceInMovingLineMs = 30'000;
}  // namespace

void WaitingQueues::enter(metadata::QueueUid uid, QueueTurn line) {
  of(line).waiting.push_back(uid);
  if (is_ready(line)) links_.want_turn();
}

void WaitingQueues::leave(metadata::QueueUid uid) {
  if (Line* line = free_place(uid)) line->finished_at = now_;
}

WaitingQueues::Line* WaitingQueues::free_place(metadata::QueueUid uid) {
  const auto place = places_.extract(uid);
  if (place.empty()) return nullptr;
  Line& line = of(place.mapped().line);
  --line.admitted;
  if (is_ready(place.mapped().line)) links_.want_turn();
  return &line;
}

/// The queues of one turn share a body on its way to their leaders, so a line waits until the
/// window has room for a whole turn.
bool WaitingQueues::is_ready(QueueTurn line) {
  return !of(line).waiting.empty() && of(line).admitted + kQueuesPerTurn <= kWindow;
}

void WaitingQueues::go_on(Millis now) {
  now_ = now;
  for (const QueueTurn kind : {QueueTurn::single, QueueTurn::bulk}) {
    if (!is_ready(kind)) continue;
    Line& line = of(kind);
    for (std::size_t n = 0; n < kQueuesPerTurn && !line.waiting.empty(); ++n) {
      const metadata::QueueUid uid = line.waiting.front();
      line.waiting.pop_front();
      // The place exists first, because the queue may leave it within the call.
      if (!places_.try_emplace(uid, Place{kind, now}).second) continue;
      ++line.admitted;
      if (!links_.admit(uid, kind)) free_place(uid);
    }
    if (is_ready(kind)) links_.want_turn();
  }
}

void WaitingQueues::tick(Millis now) {
  idle_questions_ = 0;
  std::vector<metadata::QueueUid> late;
  for (const auto& [uid, place] : places_) {
    const Line& line = of(place.line);
    const bool moves = now - line.finished_at < kCrowdedPlaceMs;
    const Millis limit = line.waiting.empty() ? Millis{kPlaceMs}
                         : moves              ? kPlaceInMovingLineMs
                                              : kCrowdedPlaceMs;
    if (now - place.since >= limit) late.push_back(uid);
  }
  for (const metadata::QueueUid uid : late) {
    free_place(uid);
    links_.expire(uid);
  }
}

}  // namespace warren::broker
