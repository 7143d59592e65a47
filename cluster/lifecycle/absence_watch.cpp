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
      if (app->answers(node)) refute_reports_on(member);
      continue;
    }
    Absence& absence = absent_[id];
    if (absence.since == 0) absence.since = now - silent;
    react(member, absence);
  }
  // A member may be removed while it answers, or before the limit has passed. Requests that await
  // its answers must then end.
  std::erase_if(seen_, [this, app](std::uint64_t id) {
    if (app->catalogue().find_member(id) != nullptr) return false;
    app->on_node_down(raft::NodeId(id), true);
    refuted_.erase(id);
    return true;
  });
}

void AbsenceWatch::react(const metadata::MemberDef& member, Absence& absence) {
  using membership::Reaction;
  Member& app = *host_.member();
  // The member's next process may serve clients behind a broken link.
  if (absence.ended != 0 && !is_latest(member.id, absence.ended) &&
      !host_.is_connected(raft::NodeId(member.id))) {
    absence.ended = 0;
    app.on_node_down(raft::NodeId(member.id), false);
  }
  const bool may_drop = !absence.drop_proposed && app.leads();
  // A node that was cut off has had nobody to object, so it asks again before it tells others.
  if (absence.ended != 0) {
    const std::size_t heard = heard_members(app).size();
    absence.is_in_review |= heard > std::exchange(absence.heard_members, heard);
  }
  // A node that becomes the leader later confirms the end anew, since the member may be back.
  const bool needs_proof = may_drop || absence.is_in_review || !is_latest(member.id, absence.ended);
  const std::uint64_t ended = needs_proof ? confirm_end(member, absence) : 0;
  const bool has_ended = ended != 0;
  if (has_ended) {
    absence.is_in_review = false;
    absence.heard_members = heard_members(app).size();
  }
  const membership::Silence silence{host_.now() - absence.since, has_ended};
  const membership::SilenceLimits limits{.suspect_max_ms = host_.options().suspect_max_ms,
                                         .consumer_grace_ms = 0,  // The queues apply it.
                                         .net_ticktime_ms = host_.options().net_ticktime_ms};
  if (!is_due(Reaction::give_up_sessions, silence, limits)) return;
  const bool is_newly_down = !std::exchange(absence.given_up, true);
  const bool is_newly_ended = has_ended && std::exchange(absence.ended, ended) != ended;
  if (is_newly_down) host_.log().warning(LogArea::cluster, "node {} is down", member.name);
  if (is_newly_ended)
    host_.log().info(LogArea::cluster, "the process of node {} has ended", member.name);
  if (is_newly_down || is_newly_ended) app.on_node_down(raft::NodeId(member.id), has_ended);
  if (!may_drop || !is_due(Reaction::delete_queues, silence, limits)) return;
  absence.drop_proposed = true;
  drop_queues_of(member.id);
}

membership::NamedValues<std::uint64_t> AbsenceWatch::proven_ends() const {
  membership::NamedValues<std::uint64_t> ends;
  if (host_.member() == nullptr) return ends;
  for (const auto& [id, absence] : absent_) {
    const metadata::MemberDef* member = host_.member()->catalogue().find_member(id);
    if (member != nullptr && !absence.is_in_review && is_latest(id, absence.ended) &&
        !host_.is_connected(raft::NodeId(id)))
      ends.emplace_back(membership::to_hex(member->node_id), absence.ended);
  }
  return ends;
}

bool AbsenceWatch::is_latest(std::uint64_t member, std::uint64_t incarnation) const {
  return incarnation != 0 && incarnation >= host_.member()->incarnation_of(raft::NodeId(member));
}

membership::EndTestimony AbsenceWatch::reports_on(const metadata::MemberDef& member) const {
  membership::EndTestimony testimony{member.name, membership::to_hex(member.node_id)};
  testimony.latest = host_.member()->incarnation_of(raft::NodeId(member.id));
  if (const auto found = refuted_.find(member.id); found != refuted_.end())
    testimony.refuted = found->second;
  for (const std::uint64_t other : seen_)
    if (const membership::NodeBrief* brief = peers_.last_brief(other)) testimony.add_report(*brief);
  return testimony;
}

/// A proxy may have misled a member that is still cut off. Its report must not turn the next stall
/// into an end.
void AbsenceWatch::refute_reports_on(const metadata::MemberDef& member) {
  const membership::EndTestimony testimony = reports_on(member);
  if (testimony.reported > testimony.refuted) refuted_[member.id] = testimony.reported;
}

/// Returns the ended incarnation once for each inquiry that supports the evidence, and otherwise 0.
std::uint64_t AbsenceWatch::confirm_end(const metadata::MemberDef& member, Absence& absence) {
  const raft::NodeId node(member.id);
  if (host_.is_connected(node)) return 0;
  membership::EndTestimony known = reports_on(member);
  // Each start of the app within a process is another incarnation, which its frames carry.
  if (const std::uint64_t process = host_.ended_process(node); process != 0)
    known.observed = std::max(process, host_.member()->replica().peers().incarnation(node));
  if (known.ended() == 0) return 0;
  if (!absence.inquiry || host_.now() >= absence.inquiry->repeat_at)
    absence.inquiry = ask_other_members(known);
  if (!is_latest(member.id, absence.inquiry->ended)) return 0;
  return std::exchange(absence.inquiry, nullptr)->ended;
}

/// A slow member delays the verdict. The next inquiry leaves it out if it is suspected by then.
std::shared_ptr<AbsenceWatch::Inquiry> AbsenceWatch::ask_other_members(
    const membership::EndTestimony& known) {
  constexpr Millis kRepeatMs = 1'000, kSoonMs = 100;
  std::set<std::string> others = heard_members(*host_.member());
  others.erase(env_.self_name());
  others.erase(known.name);
  auto inquiry = std::make_shared<Inquiry>(Inquiry{host_.now() + kRepeatMs});
  const auto conclude = [inquiry, known,
                         soon = host_.now() + kSoonMs](const Host::Answers& answers) {
    membership::EndTestimony testimony = known;
    testimony.reported = 0;  // A report counts only if its member repeats it.
    for (const auto& [name, answer] : answers)
      if (const auto brief = membership::brief_from_json(answer)) testimony.add_answer(*brief);
    inquiry->ended = testimony.ended();
    // The other member may be about to notice the end.
    if (testimony.is_heard) inquiry->repeat_at = soon;
  };
  if (others.empty()) {
    conclude({});
    return inquiry;
  }
  // The member's jobs are waiting, so the verdict does not wait for the next tick.
  const auto conclude_and_react = [this, alive = std::weak_ptr<char>(alive_), inquiry,
                                   conclude](const Host::Answers& answers) {
    conclude(answers);
    const auto awaits_it = [&](const auto& entry) { return entry.second.inquiry == inquiry; };
    if (inquiry->ended != 0 && !alive.expired() && std::ranges::any_of(absent_, awaits_it)) tick();
  };
  host_.ask_members({others.begin(), others.end()}, "node_brief", {}, 2 * kRepeatMs,
                    conclude_and_react);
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
