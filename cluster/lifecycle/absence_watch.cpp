#include "cluster/lifecycle/absence_watch.h"

#include <algorithm>
#include <utility>

#include "cluster/lifecycle/partition_watch.h"
#include "cluster/membership/silence.h"

namespace warren::lifecycle {

/// A restarted node counts as present when its broker runs.
void AbsenceWatch::tick() {
  Member* app = host_.member();
  if (app == nullptr) return;
  const Millis now = host_.now();
  const Millis limit = host_.options().suspect_max_ms;
  for (const auto& [id, member] : app->catalogue().members()) {
    if (member.node_id == env_.state().node_id) continue;
    seen_.insert(id);
    const raft::NodeId node(id);
    const bool up = host_.is_connected(node);
    // The streams of a hanging or partitioned node stay open for some time.
    const Millis silent = app->suspected(node) ? app->replica().peers().silence_ms(node, now) : 0;
    if (up && silent < limit && app->broker_answers(node)) {
      absent_.erase(id);
      continue;
    }
    Absence& absence = absent_[id];
    if (absence.since == 0) absence.since = now - silent;
    react(member, absence);
  }
  // A member may be removed while it answers, or before the limit has passed. Requests that await
  // its answers must then end.
  std::erase_if(seen_, [app](std::uint64_t id) {
    if (app->catalogue().find_member(id) != nullptr) return false;
    app->on_node_down(raft::NodeId(id), true);
    return true;
  });
}

void AbsenceWatch::react(const metadata::MemberDef& member, Absence& absence) {
  using membership::Reaction;
  Member& app = *host_.member();
  const bool may_drop = !absence.drop_proposed && app.leads();
  // A node that becomes the leader later confirms the end anew, since the member may be back.
  const bool has_ended = (may_drop || !absence.end_reported) && confirm_end(member, absence);
  const membership::Silence silence{host_.now() - absence.since, has_ended};
  const membership::SilenceLimits limits{.suspect_max_ms = host_.options().suspect_max_ms,
                                         .consumer_grace_ms = 0,  // The queues apply it.
                                         .net_ticktime_ms = host_.options().net_ticktime_ms};
  if (!is_due(Reaction::give_up_sessions, silence, limits)) return;
  const bool is_newly_down = !std::exchange(absence.given_up, true);
  const bool is_newly_ended = has_ended && !std::exchange(absence.end_reported, true);
  if (is_newly_down) host_.log().warning(LogArea::cluster, "node {} is down", member.name);
  if (is_newly_ended)
    host_.log().info(LogArea::cluster, "the process of node {} has ended", member.name);
  if (is_newly_down || is_newly_ended) app.on_node_down(raft::NodeId(member.id), has_ended);
  if (!may_drop || !is_due(Reaction::delete_queues, silence, limits)) return;
  absence.drop_proposed = true;
  drop_queues_of(member.id);
}

/// Returns true once for each inquiry that supports the transport's evidence.
bool AbsenceWatch::confirm_end(const metadata::MemberDef& member, Absence& absence) {
  const raft::NodeId node(member.id);
  const Millis now = host_.now();
  if (host_.is_connected(node) || !host_.has_process_ended(node)) return false;
  if (!absence.inquiry || now >= absence.inquiry->repeat_at)
    absence.inquiry = ask_who_hears(member.name);
  if (!absence.inquiry->nobody_hears) return false;
  absence.inquiry.reset();
  return true;
}

/// A member that does not answer in time raises no objection.
std::shared_ptr<AbsenceWatch::Inquiry> AbsenceWatch::ask_who_hears(const std::string& name) {
  constexpr Millis kPatienceMs = 500, kSoonMs = 100;
  std::set<std::string> others = heard_members(*host_.member());
  others.erase(env_.self_name());
  others.erase(name);
  auto inquiry = std::make_shared<Inquiry>(Inquiry{host_.now() + 2 * kPatienceMs, others.empty()});
  if (others.empty()) return inquiry;
  const auto hears = [name](const Host::Answers::value_type& answer) {
    const auto brief = membership::brief_from_json(answer.second);
    return brief && brief->hears && brief->hears->contains(name);
  };
  host_.ask_members({others.begin(), others.end()}, "node_brief", {}, kPatienceMs,
                    [inquiry, hears, soon = host_.now() + kSoonMs](const Host::Answers& briefs) {
                      inquiry->nobody_hears = std::ranges::none_of(briefs, hears);
                      // The other member may be about to notice the end.
                      if (!inquiry->nobody_hears) inquiry->repeat_at = soon;
                    });
  return inquiry;
}

/// Without a majority the deletion would wait, and the node might be back by the time it is
/// applied. A command without effect is therefore committed first.
void AbsenceWatch::drop_queues_of(std::uint64_t member) {
  const auto again_if_failed = [this, alive = std::weak_ptr<char>(alive_),
                                member](const Result<void>& result) {
    if (alive.expired() || result) return;
    if (const auto found = absent_.find(member); found != absent_.end())
      found->second.drop_proposed = false;
  };
  host_.member()->apply(metadata::DeleteQueues{},
                        [this, alive = std::weak_ptr<char>(alive_), member,
                         again_if_failed](const Result<void>& majority) {
                          if (alive.expired() || !majority) return again_if_failed(majority);
                          if (absent_.contains(member) && host_.member() != nullptr)
                            host_.member()->apply(metadata::DropTransient{member}, again_if_failed);
                        });
}

}  // namespace warren::lifecycle
