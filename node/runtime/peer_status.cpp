#include "node/runtime/peer_status.h"

#include <utility>
#include <vector>

#include "node/app/app.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;

void PeerStatus::remember_brief(const std::string& name, json::value brief) {
  App* app = node_.member_app();
  const auto* member =
      app == nullptr ? nullptr : app->broker().catalogue().find_member(std::string_view(name));
  if (member != nullptr) keep_brief(member->id, std::move(brief));
}

void PeerStatus::keep_brief(std::uint64_t member, json::value brief) {
  const json::value* life = said_in(&brief, "started_ms");
  const json::value* batches = said_in(&brief, "synced_batches");
  boost::system::error_code wrong;
  const auto count = batches == nullptr ? 0 : batches->to_number<std::uint64_t>(wrong);
  if (!wrong && life != nullptr && life->is_int64()) marks_.note(member, life->as_int64(), count);
  const bool rested = in_maintenance(member);
  briefs_.put(member, std::move(brief), node_.loop().steady_ms());
  App* app = node_.member_app();
  if (app != nullptr && rested != in_maintenance(member))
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
                           [this, id](Result<transport::CallAnswer> answer) {
                             const json::value* running =
                                 said_in(answer ? &answer->result : nullptr, "running");
                             // A node that is still starting will say something else in a moment.
                             if (running == nullptr || *running != json::value(true))
                               return briefs_.missed(id, node_.loop().steady_ms());
                             keep_brief(id, std::move(answer->result));
                           });
  }
}

const json::value* PeerStatus::recent_brief(const std::string& name) const {
  App* app = node_.member_app();
  const auto* member =
      app == nullptr ? nullptr : app->broker().catalogue().find_member(std::string_view(name));
  if (member == nullptr || app->group() == nullptr) return nullptr;
  const raft::NodeId id(member->id);
  const Millis now = node_.loop().steady_ms();
  const json::value* brief = briefs_.find(member->id, now);
  // Raft suspects a node much sooner, but that much silence can be just one or two lost packets.
  const bool lives =
      app->group()->replica().peers().silence_ms(id, now) < node_.settings().cluster.suspect_max_ms;
  return cluster_.net().up(id) && lives ? brief : nullptr;
}

bool PeerStatus::in_maintenance(std::uint64_t member) const {
  const json::value* text = said_in(briefs_.find(member, node_.loop().steady_ms()), "maintenance");
  return text != nullptr && text->is_string() && text->get_string() != "not under maintenance";
}

bool PeerStatus::says(std::uint64_t member, std::string_view flag) const {
  const json::value* value = said_in(briefs_.find(member, node_.loop().steady_ms()), flag);
  return value != nullptr && *value == json::value(true);
}

/// The others must know that the disc stalls before this node hands its leaderships to them.
void PeerStatus::tell_news() {
  constexpr Millis kPatience = 1'000;
  App* app = node_.member_app();
  const bool stalls =
      app != nullptr && app->group() != nullptr && app->group()->replica().disc_stalls();
  const bool use = app != nullptr && told_use_.has_news(app->broker(), node_.loop().steady_ms());
  if (std::exchange(told_disc_stalls_, stalls) == stalls && !use) return;
  tell_members(kPatience, [] {});
}

void PeerStatus::tell_members(Millis limit, std::function<void()> done) {
  cluster_.ask_members(
      cluster_.other_names(), "node_changed", {{"brief", node_brief_of(node_)}}, limit,
      [this, done = std::move(done)](const std::vector<transport::NodeAnswer>& answers) {
        for (const auto& [name, answer] : answers)
          if (const json::value* brief = said_in(answer ? &answer->result : nullptr, "brief"))
            remember_brief(name, *brief);
        done();
      });
}

const json::value* PeerStatus::last_brief(std::uint64_t member) const {
  return briefs_.find(member, node_.loop().steady_ms());
}

}  // namespace warren::server
