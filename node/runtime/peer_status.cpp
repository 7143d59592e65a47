#include "node/runtime/peer_status.h"

#include <utility>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "node/app/app.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;
using membership::NodeBrief;

void PeerStatus::remember_brief(const std::string& name, NodeBrief brief) {
  App* app = node_.member_app();
  const auto* member =
      app == nullptr ? nullptr : app->broker().catalogue().find_member(std::string_view(name));
  if (member != nullptr) keep_brief(member->id, std::move(brief));
}

void PeerStatus::keep_brief(std::uint64_t member, NodeBrief brief) {
  if (brief.started_ms) marks_.note(member, *brief.started_ms, brief.synced_batches);
  const auto stays = [&] {
    return briefs_.reported_standing(member, node_.loop().steady_ms())
        .can(membership::Ability::stay);
  };
  const bool stayed = stays();
  briefs_.put(member, std::move(brief), node_.loop().steady_ms());
  App* app = node_.member_app();
  if (app != nullptr && stayed != stays())
    app->members_changed();  // queue groups recheck which members rest
}

/// Briefs are polled in advance, so that on a bad network the first request finds an answer and an
/// authenticated session. Connecting and authenticating takes five round trips, and each lost
/// packet adds up to a second.
void PeerStatus::ask_briefs() {
  constexpr Millis kPatience = 10'000;
  const App* app = node_.member_app();
  for (const std::uint64_t id : briefs_.due(node_.loop().steady_ms())) {
    const auto* member = app == nullptr ? nullptr : app->broker().catalogue().find_member(id);
    if (member == nullptr) {
      briefs_.missed(id, node_.loop().steady_ms());
      continue;
    }
    cluster_.caller().call(member->name, "node_brief", {}, kPatience,
                           [this, id](const Result<transport::CallAnswer>& answer) {
                             auto brief = brief_in(answer);
                             // A node that is still starting will say something else in a moment.
                             if (!brief || !brief->running)
                               return briefs_.missed(id, node_.loop().steady_ms());
                             keep_brief(id, std::move(*brief));
                           });
  }
}

const NodeBrief* PeerStatus::recent_brief(const std::string& name) const {
  App* app = node_.member_app();
  const auto* member =
      app == nullptr ? nullptr : app->broker().catalogue().find_member(std::string_view(name));
  if (member == nullptr || app->group() == nullptr) return nullptr;
  const raft::NodeId id(member->id);
  const Millis now = node_.loop().steady_ms();
  const NodeBrief* brief = briefs_.find(member->id, now);
  // Raft suspects a node much sooner, but that much silence can be just one or two lost packets.
  const bool lives =
      app->group()->replica().peers().silence_ms(id, now) < node_.settings().cluster.suspect_max_ms;
  return cluster_.net().up(id) && lives ? brief : nullptr;
}

membership::Standing PeerStatus::reported_standing(raft::NodeId node, raft::NodeId self) const {
  membership::Standing standing = briefs_.reported_standing(node.value, node_.loop().steady_ms());
  if (node != self) return standing.set(membership::Reason::unlinked, !cluster_.net().up(node));
  return standing.set(membership::Reason::cut, cluster_.lifecycle().partition_watch().is_cut());
}

/// The others must know that the disc stalls before this node hands its leaderships to them.
void PeerStatus::tell_news() {
  constexpr Millis kPatience = 1'000;
  App* app = node_.member_app();
  const bool stalls =
      app != nullptr && app->group() != nullptr && app->group()->replica().disc_stalls();
  const bool use = app != nullptr && told_use_.has_news(app->broker(), node_.loop().steady_ms());
  const bool lost = briefs_.set_lost_here(cluster_.lifecycle().lost_members().lost_here());
  if (std::exchange(told_disc_stalls_, stalls) == stalls && !use && !lost) return;
  tell_members(kPatience, [] {});
}

void PeerStatus::tell_members(Millis limit, std::function<void()> done) {
  cluster_.ask_members(
      cluster_.other_names(), "node_changed", {{"brief", to_json(node_brief_of(node_))}}, limit,
      [this, done = std::move(done)](const std::vector<transport::NodeAnswer>& answers) {
        for (const auto& [name, answer] : answers)
          if (const json::value* said = said_in(answer ? &answer->result : nullptr, "brief"))
            if (auto brief = membership::brief_from_json(*said))
              remember_brief(name, std::move(*brief));
        done();
      });
}

const NodeBrief* PeerStatus::last_brief(std::uint64_t member) const {
  return briefs_.find(member, node_.loop().steady_ms());
}

}  // namespace warren::server
