#include "cluster/lifecycle/peer_status.h"

#include <utility>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/replica/health/health_monitor.h"

namespace warren::lifecycle {

namespace json = boost::json;
using membership::NodeBrief;

void PeerStatus::remember_brief(const std::string& name, NodeBrief brief) {
  Member* app = host_.member();
  const auto* member =
      app == nullptr ? nullptr : app->catalogue().find_member(std::string_view(name));
  if (member != nullptr) keep_brief(member->id, std::move(brief));
}

void PeerStatus::keep_brief(std::uint64_t member, NodeBrief brief) {
  if (brief.started_ms) marks_.note(member, *brief.started_ms, brief.synced_batches);
  const auto stays = [&] {
    return briefs_.reported_standing(member, host_.now()).can(membership::Ability::stay);
  };
  const bool stayed = stays();
  briefs_.put(member, std::move(brief), host_.now());
  Member* app = host_.member();
  if (app != nullptr && stayed != stays())
    app->members_changed();  // queue groups recheck which members rest
}

/// Briefs are polled in advance, so that on a bad network the first request finds an answer and an
/// authenticated session. Connecting and authenticating takes five round trips, and each lost
/// packet adds up to a second.
void PeerStatus::ask_briefs() {
  constexpr Millis kPatience = 10'000;
  const Member* app = host_.member();
  for (const std::uint64_t id : briefs_.due(host_.now())) {
    const auto* member = app == nullptr ? nullptr : app->catalogue().find_member(id);
    if (member == nullptr) {
      briefs_.missed(id, host_.now());
      continue;
    }
    env_.ask(member->name, "node_brief", {}, kPatience,
             [this, id](const Result<json::value>& answer) {
               auto brief = answer ? membership::brief_from_json(*answer) : std::nullopt;
               // A node that is still starting will say something else in a moment.
               if (!brief || !brief->running) return briefs_.missed(id, host_.now());
               keep_brief(id, std::move(*brief));
             });
  }
}

const NodeBrief* PeerStatus::recent_brief(const std::string& name) const {
  Member* app = host_.member();
  const auto* member =
      app == nullptr ? nullptr : app->catalogue().find_member(std::string_view(name));
  if (member == nullptr) return nullptr;
  const raft::NodeId id(member->id);
  const Millis now = host_.now();
  const NodeBrief* brief = briefs_.find(member->id, now);
  // Raft suspects a node much sooner, but that much silence can be just one or two lost packets.
  const bool lives = app->replica().peers().silence_ms(id, now) < host_.options().suspect_max_ms;
  return host_.is_connected(id) && lives ? brief : nullptr;
}

membership::Standing PeerStatus::reported_standing(raft::NodeId node, raft::NodeId self) const {
  membership::Standing standing = briefs_.reported_standing(node.value, host_.now());
  if (node != self) return standing.set(membership::Reason::unlinked, !host_.is_connected(node));
  return standing.set(membership::Reason::cut, lifecycle_.partition_watch().is_cut());
}

/// The others must know that the disc stalls before this node hands its leaderships to them.
void PeerStatus::tell_news() {
  constexpr Millis kPatience = 1'000;
  Member* app = host_.member();
  const bool stalls = app != nullptr && app->replica().health().disc_stalls();
  const bool lost = briefs_.set_lost_here(lifecycle_.lost_members().lost_here());
  const auto ends = lifecycle_.absences().proven_ends();
  const bool has_new_ends = std::exchange(told_ends_, ends) != ends && !ends.empty();
  if (std::exchange(told_disc_stalls_, stalls) == stalls && !lost && !has_new_ends) return;
  tell_members(kPatience, [] {});
}

void PeerStatus::tell_members(Millis limit, std::function<void()> done) {
  host_.ask_members(
      lifecycle_.roster().other_names(), "node_changed", {{"brief", to_json(host_.own_brief())}},
      limit, [this, done = std::move(done)](const Host::Answers& answers) {
        for (const auto& [name, answer] : answers)
          if (const json::value* said =
                  answer.is_object() ? answer.get_object().if_contains("brief") : nullptr)
            if (auto brief = membership::brief_from_json(*said))
              remember_brief(name, std::move(*brief));
        done();
      });
}

const NodeBrief* PeerStatus::last_brief(std::uint64_t member) const {
  return briefs_.find(member, host_.now());
}

}  // namespace warren::lifecycle
