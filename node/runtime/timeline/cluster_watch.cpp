#include "node/runtime/timeline/cluster_watch.h"

#include <algorithm>
#include <array>

namespace warren::timeline {

namespace {

constexpr Millis kTurnToRecordMs = 500;     // the further wait for each node whose name comes first
constexpr Millis kFirstExchangeMs = 2'000;  // a starting node gets the others' events in this time
constexpr Millis kSameEventMs = 3'000;      // two nodes may date one event so far apart

struct ConditionKinds {
  const char *begins, *ends, *resource;
  Millis shortest_ms;  ///< a shorter condition leaves no event
};

/// A node that has just started or joined needs a moment to hear of the others' votes.
constexpr std::array<ConditionKinds, 4> kConditionKinds{{
    {"alarm_raised", "alarm_cleared", "memory", 0},
    {"alarm_raised", "alarm_cleared", "disk", 0},
    {"disc_hung", "disc_recovered", nullptr, 0},
    {"majority_lost", "majority_regained", nullptr, 1'000},
}};

}  // namespace

void ClusterWatch::observe(const ClusterSight& sight) {
  compare_members(sight);
  for (const Observation& seen : std::exchange(waiting_, {})) {
    const auto is_of_member = [&](const Observation& other) { return other.member == seen.member; };
    if (seen.due_ms > sight.steady_ms || std::ranges::any_of(waiting_, is_of_member))
      waiting_.push_back(seen);
    else
      record_if_missing(seen);
  }
  compare_conditions(sight);
}

void ClusterWatch::compare_members(const ClusterSight& sight) {
  using enum MemberSight::State;
  Millis due_ms = sight.steady_ms;
  for (const auto& [name, other] : sight.others)
    if (name < self_ && other.state == answers) due_ms += kTurnToRecordMs;
  const bool is_first = !members_;
  std::map<std::string, Member>& members = is_first ? members_.emplace() : *members_;
  std::erase_if(members, [&](const auto& known) {
    if (sight.others.contains(known.first)) return false;
    waiting_.push_back({Change::removed, known.first, sight.wall_ms, sight.wall_ms, "", due_ms});
    return true;
  });
  for (const auto& [name, other] : sight.others) {
    const auto [at, is_new] = members.try_emplace(name);
    Member& member = at->second;
    if (is_new && !is_first) {
      waiting_.push_back({Change::joined, name, sight.wall_ms, sight.wall_ms, "", due_ms});
      member = {false, sight.wall_ms};  // A node joins while its broker is stopped.
    }
    const bool does_answer = other.state == answers;
    if (other.state == unknown || member.answers == does_answer) continue;
    // A loss has the time of its detection, and so precedes the failovers that it causes.
    const Millis wall_ms = does_answer || !member.answers
                               ? sight.wall_ms
                               : std::max(member.since_ms + 1, sight.wall_ms - other.absent_ms);
    if (member.answers)
      waiting_.push_back({does_answer ? Change::returned : Change::lost, name, wall_ms,
                          member.since_ms, other.state == silent ? "silent" : "died", due_ms});
    else if (!does_answer)
      waiting_.push_back(
          {Change::lost, name, wall_ms, wall_ms, "absent", due_ms + kFirstExchangeMs});
    member = {does_answer, wall_ms};
  }
}

const Event* ClusterWatch::newest_about(const std::string& member,
                                        std::initializer_list<const char*> kinds) const {
  const Event* newest = nullptr;
  for (const char* kind : kinds) {
    const Event* found = timeline_.newest_with(AuditLine(kind).add("node", member).subject());
    if (found != nullptr && (newest == nullptr || found->wall_ms > newest->wall_ms)) newest = found;
  }
  return newest;
}

void ClusterWatch::record_if_missing(const Observation& seen) const {
  const bool is_presence = seen.change == Change::lost || seen.change == Change::returned;
  const Event* same = is_presence ? newest_about(seen.member, {"node_lost", "node_stopping"})
                                  : newest_about(seen.member, {"node_removed"});
  const Event* opposite = is_presence ? newest_about(seen.member, {"node_returned", "node_started"})
                                      : newest_about(seen.member, {"node_joined"});
  if (seen.change == Change::returned || seen.change == Change::joined) std::swap(same, opposite);
  if (same != nullptr) {
    const bool is_recent = same->wall_ms > std::max(seen.previous_ms, seen.wall_ms - kSameEventMs);
    const bool still_holds = opposite == nullptr || same->wall_ms >= opposite->wall_ms;
    // An isolated node reports the loss of members that answer all others. If it ends before it
    // sees them again, no event revokes that report.
    const bool has_answered_since =
        same->first_word() == "node_lost" && std::string_view(seen.cause) != "absent";
    if (is_recent || (still_holds && !has_answered_since)) return;
  }
  const auto line = [&](const char* kind) { return AuditLine(kind).add("node", seen.member); };
  switch (seen.change) {
    case Change::lost: return record_(seen.wall_ms, line("node_lost").add("cause", seen.cause));
    case Change::joined: return record_(seen.wall_ms, line("node_joined"));
    case Change::removed: return record_(seen.wall_ms, line("node_removed"));
    case Change::returned: break;
  }
  // The member may have gone again while this observation waited for its turn.
  if (opposite == nullptr || opposite->wall_ms >= seen.wall_ms) return;
  record_(seen.wall_ms,
          line("node_returned").add_number("lasted_ms", seen.wall_ms - opposite->wall_ms));
}

void ClusterWatch::compare_conditions(const ClusterSight& sight) {
  for (const Condition condition : sight.conditions)
    conditions_.try_emplace(condition, Lasting{sight.wall_ms, sight.steady_ms});
  for (auto at = conditions_.begin(); at != conditions_.end();) {
    const ConditionKinds& kinds = kConditionKinds[static_cast<std::size_t>(at->first)];
    const auto line = [&](const char* kind) {
      AuditLine about(kind);
      about.add("node", self_);
      return kinds.resource == nullptr ? about : about.add("resource", kinds.resource);
    };
    Lasting& lasting = at->second;
    const Millis lasted_ms = sight.steady_ms - lasting.steady_ms;
    if (!sight.conditions.contains(at->first)) {
      if (lasting.is_recorded)
        record_(sight.wall_ms, line(kinds.ends).add_number("lasted_ms", lasted_ms));
      at = conditions_.erase(at);
      continue;
    }
    if (lasted_ms >= kinds.shortest_ms && !std::exchange(lasting.is_recorded, true))
      record_(lasting.wall_ms, line(kinds.begins));
    ++at;
  }
}

}  // namespace warren::timeline
