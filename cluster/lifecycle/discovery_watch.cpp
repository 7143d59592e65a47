#include "cluster/lifecycle/discovery_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/audit.h"
#include "cluster/lifecycle/member_changes.h"

namespace warren::lifecycle {

namespace {

/// An answer that omits a running member may omit others by mistake too. A host that is about to
/// end may have left the list already. Returns "" for a usable answer.
std::string flaw_of_list(const Result<std::vector<std::string>>& names, const Member& app) {
  if (!names) return names.error().text;
  if (names->empty()) return "its list is empty";
  for (const auto& [id, member] : app.catalogue().members()) {
    const raft::NodeId node(id);
    const bool stays = app.answers(node) && app.standings().can(node, membership::Ability::stay);
    if ((stays || node == app.self()) && std::ranges::count(*names, member.name) == 0)
      return fmt::format("its list omits {}, which runs", member.name);
  }
  return "";
}

}  // namespace

void DiscoveryWatch::tick() {
  constexpr Millis kEveryMs = 250;
  if (host_.now() < look_at_) return;
  look_at_ = host_.now() + kEveryMs;
  const Member* app = host_.serving_member();
  if (app == nullptr || host_.options().cleanup_interval_ms == 0) return app_stopped();
  Round unreachable;
  for (const auto& [id, member] : app->catalogue().members())
    if (const raft::NodeId node(id); node != app->self() && !app->answers(node))
      unreachable.insert(id);
  follow_members(*app);
  if (unreachable.empty()) failure_.clear();
  std::erase_if(omitted_, [&](const auto& entry) { return !unreachable.contains(entry.first); });
  if (round_) std::erase_if(*round_, [&](std::uint64_t id) { return !unreachable.contains(id); });
  for (auto& [id, omitted] : omitted_) {
    if (!omitted.obstacle.empty()) examine(id, omitted);
    if (omitted.has_vanished()) report(*app->catalogue().find_member(id), omitted);
  }
  const bool has_question =
      !unreachable.empty() ||
      std::ranges::any_of(was_named_, [](const auto& entry) { return !entry.second; });
  if (has_question && !round_ && host_.now() >= ask_at_) begin_round(std::move(unreachable));
}

/// A node has an opinion only on a member that was named, so each opinion passes that knowledge on
/// to the nodes that have joined or restarted since.
void DiscoveryWatch::follow_members(const Member& app) {
  const auto& members = app.catalogue().members();
  std::erase_if(was_named_, [&](const auto& entry) { return !members.contains(entry.first); });
  for (const auto& [id, member] : members)
    if (was_named_.try_emplace(id, false).second && omitted_.empty()) ask_at_ = 0;
  for (const auto& [other, unused] : members) {
    const membership::NodeBrief* brief = peers_.last_brief(other);
    if (brief == nullptr) continue;
    for (const auto& [node_id, obstacle] : brief->vanished)
      for (const auto& [id, member] : members)
        if (membership::to_hex(member.node_id) == node_id) was_named_[id] = true;
  }
}

void DiscoveryWatch::app_stopped() {
  omitted_.clear();
  round_.reset();
  failure_.clear();
}

void DiscoveryWatch::begin_round(Round unreachable) {
  ask_at_ = host_.now() + host_.options().cleanup_interval_ms;
  round_ = std::make_shared<Round>(std::move(unreachable));
  host_.list_members(
      [this, round = std::weak_ptr(round_)](const Result<std::vector<std::string>>& names) {
        if (!round.expired()) take_list(names);
      });
}

/// The omitted members are called, because a process whose broker is stopped sends no heartbeats.
void DiscoveryWatch::take_list(const Result<std::vector<std::string>>& names) {
  const Member* app = host_.serving_member();
  if (app == nullptr) return app_stopped();
  ask_at_ = host_.now() + host_.options().cleanup_interval_ms;
  for (const auto& [id, member] : app->catalogue().members())
    if (names && std::ranges::count(*names, member.name) != 0) was_named_[id] = true;
  if (round_->empty()) return end_round({});
  const std::string flaw = flaw_of_list(names, *app);
  if (std::exchange(failure_, flaw) != flaw && !flaw.empty())
    host_.env().warn("peer discovery cannot tell which nodes have vanished: " + flaw);
  std::vector<std::string> missing;
  for (const std::uint64_t id : std::exchange(*round_, {})) {
    const metadata::MemberDef* member = app->catalogue().find_member(id);
    if (!flaw.empty() || member == nullptr || !was_named_[id]) continue;
    if (std::ranges::count(*names, member->name) != 0) continue;
    round_->insert(id);
    missing.push_back(member->name);
  }
  if (missing.empty()) return end_round({});
  host_.ask_members(missing, "node_brief", {}, host_.options().status_timeout_ms,
                    [this, round = std::weak_ptr(round_)](const Host::Answers& briefs) {
                      if (!round.expired()) end_round(briefs);
                    });
}

void DiscoveryWatch::end_round(const Host::Answers& briefs) {
  if (host_.serving_member() == nullptr) return app_stopped();
  Round missing = *std::exchange(round_, nullptr);
  std::erase_if(missing, [&](std::uint64_t id) {
    const metadata::MemberDef* member = host_.member()->catalogue().find_member(id);
    if (member == nullptr) return true;
    const auto answer = briefs.find(member->name);
    if (answer == briefs.end()) return false;
    const auto brief = membership::brief_from_json(answer->second);
    return !brief || brief->node_id == membership::to_hex(member->node_id);
  });
  std::erase_if(omitted_, [&](const auto& entry) { return !missing.contains(entry.first); });
  for (const std::uint64_t id : missing) {
    Omitted& omitted = omitted_[id];
    if (!omitted.has_vanished()) ++omitted.answers;
    examine(id, omitted);
  }
}

/// A good result needs all queues to be read, so it stands until the next round. That is safe: a
/// queue that has worked without the member gains no data there while the member stays away.
void DiscoveryWatch::examine(std::uint64_t member, Omitted& omitted) {
  const Member& app = *host_.member();
  omitted.obstacle = omitted.dependence.obstacle_to_removal(*app.catalogue().find_member(member),
                                                            group_facts(app), host_.now());
}

/// The events name no queue, because every user may read them.
void DiscoveryWatch::report(const metadata::MemberDef& member, Omitted& omitted) {
  if (!std::exchange(omitted.is_logged, true)) host_.env().warn(description(member, omitted));
  if (!host_.member()->leads()) return;
  if (!std::exchange(omitted.is_recorded, true))
    host_.record_event(AuditLine("node_vanished").add("node", member.name).subject());
  if (!objection(member, omitted).empty() && !std::exchange(omitted.is_recorded_as_kept, true))
    host_.record_event(AuditLine("node_kept").add("node", member.name).subject());
}

bool DiscoveryWatch::agrees_to_remove(std::uint64_t member) const {
  const auto found = omitted_.find(member);
  return host_.options().cleanup_removes && found != omitted_.end() &&
         found->second.has_vanished() && found->second.obstacle.empty();
}

membership::NamedValues<std::string> DiscoveryWatch::opinions() const {
  membership::NamedValues<std::string> opinions;
  if (host_.member() == nullptr) return opinions;
  for (const auto& [id, omitted] : omitted_) {
    const metadata::MemberDef* member = host_.member()->catalogue().find_member(id);
    if (member != nullptr && (!omitted.obstacle.empty() || agrees_to_remove(id)))
      opinions.emplace_back(membership::to_hex(member->node_id), omitted.obstacle);
  }
  return opinions;
}

std::string DiscoveryWatch::objection(const metadata::MemberDef& member,
                                      const Omitted& omitted) const {
  const auto lasts = [](const std::string& obstacle) {
    return !obstacle.empty() && obstacle != membership::LostIdentity::kSettling;
  };
  if (lasts(omitted.obstacle)) return omitted.obstacle;
  for (const auto& [id, other] : host_.member()->catalogue().members()) {
    const membership::NodeBrief* brief = peers_.recent_brief(other.name);
    if (brief == nullptr) continue;
    std::string said = membership::value_named(brief->vanished, membership::to_hex(member.node_id));
    if (lasts(said)) return said;
  }
  return "";
}

std::string DiscoveryWatch::description(const metadata::MemberDef& member,
                                        const Omitted& omitted) const {
  const std::string fact =
      member.name + " has vanished: it is unreachable, and peer discovery no longer names it. ";
  const std::string command = fmt::format("'rabbitmqctl forget_cluster_node {}'", member.name);
  if (const std::string reason = objection(member, omitted); !reason.empty())
    return fmt::format(
        "{}It stays a member, because {}. Bring it back, or give up the messages that only it has "
        "with {}",
        fact, reason, command);
  if (host_.options().cleanup_removes)
    return fact + "It is removed when the metadata's leader and a majority agree";
  return fmt::format(
      "{}Remove it with {}, or set cluster_formation.node_cleanup.only_log_warning to false", fact,
      command);
}

std::vector<DiscoveryWatch::Problem> DiscoveryWatch::problems() const {
  std::vector<Problem> problems;
  if (host_.member() == nullptr) return problems;
  for (const auto& [id, omitted] : omitted_)
    if (const metadata::MemberDef* member = host_.member()->catalogue().find_member(id);
        member != nullptr && omitted.has_vanished())
      problems.push_back({"node_vanished", member->name, description(*member, omitted)});
  if (!failure_.empty())
    problems.push_back({"discovery_failed", host_.env().self_name(),
                        "Peer discovery cannot tell which nodes have vanished: " + failure_});
  return problems;
}

}  // namespace warren::lifecycle
