#include "node/queues/group/former_leaders.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace warren::broker {

void FormerLeaders::watch(std::span<const std::uint64_t> connected) {
  for (const std::uint64_t id : connected) {
    if (cluster_.suspects(id)) {
      begin_suspicion(id);
      continue;
    }
    Member& member = members_[id];
    if (member.is_absent()) member.absences.back().ended_ms = clock_.steady_ms();
    member.is_stopping |= cluster_.is_stopping(id);
  }
}

void FormerLeaders::on_session_lost(std::uint64_t member) {
  // A killed process may be silent for a moment before its connections break.
  constexpr Millis kSameBreakMs = 500;
  begin_absence(member, FailoverCause::died);
  Absence& absence = members_[member].absences.back();
  if (absence.cause == FailoverCause::silent &&
      clock_.steady_ms() - absence.noticed_ms < kSameBreakMs)
    absence.cause = FailoverCause::died;
}

/// An election can end before the pipes report the broken connection that has caused it.
void FormerLeaders::begin_suspicion(std::uint64_t member) {
  begin_absence(member, cluster_.is_unlinked(member) ? FailoverCause::died : FailoverCause::silent);
}

void FormerLeaders::begin_absence(std::uint64_t member, FailoverCause cause) {
  constexpr std::size_t kAbsencesKept = 16;
  Member& known = members_[member];
  if (known.is_absent()) return;
  if (std::exchange(known.is_stopping, false)) cause = FailoverCause::moved;
  if (known.absences.size() == kAbsencesKept) known.absences.pop_front();
  const Millis now = clock_.steady_ms();
  known.absences.push_back({cause, now - cluster_.dead_for_ms(member), now, std::nullopt});
}

const FormerLeaders::Absence* FormerLeaders::absence_at(std::uint64_t member, Millis lost_ms) {
  // A node that follows a silent leader learns of its fall only from the next election.
  constexpr Millis kElectionMs = 5'000;
  if (cluster_.suspects(member)) begin_suspicion(member);
  const Absence* found = nullptr;
  for (const Absence& absence : members_[member].absences) {
    if (absence.ended_ms.value_or(lost_ms) >= lost_ms) return &absence;
    if (lost_ms - absence.ended_ms.value_or(lost_ms) < kElectionMs) found = &absence;
  }
  return found;
}

FormerLeader FormerLeaders::explain(FormerLeader former) {
  if (former.member == 0) return former;
  const Millis now = clock_.steady_ms();
  if (const Absence* absence = absence_at(former.member, now - former.pause_ms)) {
    former.cause = absence->cause;
    former.pause_ms = std::max(former.pause_ms, now - absence->last_heard_ms);
  }
  return former;
}

/// The latest term counts. A leader that can report has not died, whatever a node that was cut off
/// believes, and a node that has stood still has noticed no absence.
void FormerLeaders::hear(metadata::QueueUid uid, std::uint64_t reporter,
                         const FormerLeader& former) {
  if (former.member == 0) return;
  const auto rank = [](const Report& of) {
    return std::tuple(of.former.term, of.is_first_hand, of.former.cause != FailoverCause::deposed);
  };
  const Report report{former, reporter == former.member, clock_.steady_ms()};
  Report& best = reported_.try_emplace(uid, report).first->second;
  if (rank(report) >= rank(best)) best = report;
}

FormerLeader FormerLeaders::conclude(const metadata::QueueDef& def, const FormerLeader& own) {
  const bool is_heir = inherited_.erase(def.uid) != 0;
  hear(def.uid, 0, explain(own));
  const auto best = reported_.extract(def.uid);
  if (best.empty()) return {};
  FormerLeader former = best.mapped().former;
  former.pause_ms += clock_.steady_ms() - best.mapped().heard_ms;
  if (is_heir && own.term == former.term) former.pause_ms = own.pause_ms;
  if (!is_heir && former.cause != FailoverCause::deposed) return former;
  // The election after a hand-over may have another winner than the heir.
  const bool is_planned = is_heir || cluster_.rests(former.member) || !def.has_copy(former.member);
  former.cause = is_planned ? FailoverCause::moved : FailoverCause::deposed;
  if (cluster_.disc_stalls(former.member)) former.cause = FailoverCause::stalled;
  return former;
}

}  // namespace warren::broker
