#include "cluster/lifecycle/roster.h"

#include <algorithm>
#include <utility>

namespace warren::lifecycle {

std::vector<metadata::MemberDef> Roster::members() const {
  const Member* app = host_.member();
  if (app != nullptr && !app->catalogue().members().empty())
    return membership::listed(app->catalogue());
  return env_.state().members;
}

std::vector<std::string> Roster::other_names() const {
  std::vector<std::string> out;
  for (const auto& member : members())
    if (member.node_id != env_.state().node_id) out.push_back(member.name);
  return out;
}

membership::FlagView Roster::flags() const {
  const Member* app = host_.member();
  const bool known = app != nullptr && !app->catalogue().cluster().id.empty();
  return membership::flag_view(release(), env_.self_name(),
                               known ? app->catalogue().cluster().flags : env_.state().flags);
}

membership::NodeView Roster::view(bool is_booting) const {
  membership::NodeView view;
  view.name = env_.self_name();
  view.node_id = env_.state().node_id;
  view.cluster_id = env_.state().cluster_id;
  view.formerly = env_.state().formerly;
  view.founding = env_.state().founding;
  view.cluster_name = env_.state().cluster_name;
  view.version = release().version;
  view.flags = flags();
  view.ram = env_.state().ram;
  view.app_running = host_.serves();
  view.led = view.app_running && host_.member()->knows_leader();
  view.joining = is_booting && !env_.state().founded();
  // A node that is off the list but still a voter is not rejected yet, because the group needs its
  // vote to remove it.
  const Member* app = host_.member();
  const bool known = app != nullptr && !app->catalogue().members().empty();
  view.members =
      known ? membership::kept_in_touch(env_.state().members, app->catalogue(), host_.counted())
            : env_.state().members;
  // A node that was left behind must never find itself listed: it would follow with a log that has
  // diverged.
  if (env_.state().taking_over) view.members = env_.state().members;
  view.left_behind = env_.state().left_behind;
  std::erase_if(view.members, [&](const auto& member) {
    return std::ranges::count(view.left_behind, member.node_id) != 0;
  });
  return view;
}

/// A founder adds itself to the catalogue, and a renamed node records its new name. Each happens
/// only once.
void Roster::introduce() {
  const auto report = [this](const Result<void>& result) {
    if (!result)
      host_.log().error(LogArea::cluster, "cannot enter this node: {}", result.error().text);
  };
  for (const auto& command : host_.introduction()) host_.member()->apply(command, report);
}

void Roster::members_changed() {
  Member* app = host_.member();
  if (app == nullptr || app->catalogue().members().empty()) return;
  if (env_.state().taking_over) return;  // the listed members are being left behind
  const auto members =
      membership::kept_in_touch(env_.state().members, app->catalogue(), host_.counted());
  host_.set_peers(search_.beside(members));
  lingering_ = members.size() > app->catalogue().members().size();
  remember_members();
}

/// The state file follows the catalogue, so that the next start knows whom to call.
void Roster::remember_members() {
  auto now = membership::remembered(env_.state(), host_.member()->catalogue(), host_.counted());
  if (!now && host_.has_state_write_failed() && !host_.is_writing_state()) now = env_.state();
  if (!now) return;
  const auto report = [this](const Result<void>& put) {
    if (!put)
      host_.log().error(LogArea::cluster, "cannot remember the cluster's members: {}",
                        put.error().text);
  };
  // The fact that this node must have a store is made durable before the node continues.
  if (now->synced != env_.state().synced) return report(env_.put_state(std::move(*now)));
  host_.put_state_soon(std::move(*now), report);
}

std::optional<std::uint64_t> Roster::heard_leader() const {
  const Member* app = host_.member();
  const raft::Core* core = app == nullptr ? nullptr : app->metadata_core();
  if (core == nullptr || env_.state().alone() || env_.state().taking_over) return std::nullopt;
  const Millis heard_ms = app->replica().peers().heard_ms(core->leader());
  return membership::heard_leader(core->leader(), core->self(), heard_ms, host_.now());
}

/// The leader may have joined while this node was away, and is then refused as a stranger.
void Roster::search_leader() {
  const auto leader = heard_leader();
  if (!leader) return;
  search_.tick(host_.now(), *leader, host_.member()->catalogue(), [this] {
    if (started_) return members_changed();
    if (host_.member() == nullptr) return;  // A failed start calls app_stopped() a turn later.
    host_.set_peers(search_.beside(
        membership::known_at_start(env_.state().members, host_.member()->catalogue())));
  });
}

void Roster::tick() {
  if (started_ && lingering_) members_changed();
  search_leader();
}

void Roster::app_stopped() {
  started_ = false;
  search_.reset();
}

}  // namespace warren::lifecycle
