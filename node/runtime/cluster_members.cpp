// The cluster service's list of members: the peers to dial, the calls to all of them, and this
// node's view for others.

#include <algorithm>
#include <utility>

#include "node/app/app.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/last_resort.h"
#include "node/runtime/compat_level.h"
#include "node/runtime/node.h"
#include "node/runtime/quorum_checks.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kWayBack = 150;   // reserved for the reply to the caller
constexpr Millis kAwayWait = 300;  // for members without a stream

}  // namespace

void ClusterService::members_changed() {
  App* app = node_.member_app();
  if (app == nullptr || app->broker().catalogue().members().empty()) return;
  if (state().taking_over) return;  // the listed members are being left behind
  const auto members =
      membership::kept_in_touch(state().members, app->broker().catalogue(), counted_members(node_));
  set_peers(search_.beside(members));
  lingering_ = members.size() > app->broker().catalogue().members().size();
  remember_members();
}

void ClusterService::set_peers(const std::vector<metadata::MemberDef>& members) {
  std::vector<transport::Peer> peers;
  for (const auto& member : members)
    if (member.node_id != state().node_id)
      peers.push_back({raft::NodeId(member.id), member.name, member.node_id});
  net_->set_peers(std::move(peers));
  tell_replica();
}

/// The state file follows the catalogue, so that the next start knows whom to call.
void ClusterService::remember_members() {
  auto now = membership::remembered(state(), node_.member_app()->broker().catalogue(),
                                    counted_members(node_));
  if (!now && node_.state_writer().failed() && !node_.state_writer().busy()) now = state();
  if (!now) return;
  const auto report = [this](const Result<void>& put) {
    if (!put)
      node_.log().error(LogArea::cluster, "cannot remember the cluster's members: {}",
                        put.error().text);
  };
  // The fact that this node must have a store is made durable before the node continues.
  if (now->synced != state().synced) return report(put_state(std::move(*now)));
  node_.put_local_state_soon(std::move(*now), report);
}

/// A founder adds itself to the catalogue, and a renamed node records its new name. Each happens
/// only once.
void ClusterService::introduce() {
  auto& broker = node_.member_app()->broker();
  const auto report = [this](const Result<void>& result) {
    if (!result)
      node_.log().error(LogArea::cluster, "cannot enter this node: {}", result.error().text);
  };
  auto introduction = membership::introduction(state(), self_name(), node_.settings().cluster.name,
                                               membership::founding_flags(release()),
                                               broker.catalogue(), counted_members(node_));
  for (auto& command : with_configured_level(node_, std::move(introduction)))
    broker.apply(std::move(command), report);
}

std::vector<metadata::MemberDef> ClusterService::members() const {
  const App* app = node_.member_app();
  if (app != nullptr && !app->broker().catalogue().members().empty())
    return membership::listed(app->broker().catalogue());
  return state().members;
}

std::vector<std::string> ClusterService::other_names() const {
  std::vector<std::string> out;
  for (const auto& member : members())
    if (member.node_id != state().node_id) out.push_back(member.name);
  return out;
}

void ClusterService::ask_members(const std::vector<std::string>& names, const std::string& method,
                                 const json::object& args, Millis limit,
                                 transport::PeerCaller::AllDone done) {
  struct Waves {
    std::vector<transport::NodeAnswer> answers;
    int missing{2};
    transport::PeerCaller::AllDone done;
  };
  std::vector<std::string> there, away;
  const auto peers = net_->states();
  for (const auto& name : names) {
    const bool up = std::any_of(peers.begin(), peers.end(), [&](const auto& peer) {
      return peer.peer.node_name == name && peer.up;
    });
    (up ? there : away).push_back(name);
  }
  auto waves = std::make_shared<Waves>();
  waves->done = std::move(done);
  const auto arrived = [waves](std::vector<transport::NodeAnswer> answers) {
    for (auto& one : answers) waves->answers.push_back(std::move(one));
    if (--waves->missing == 0) waves->done(std::move(waves->answers));
  };
  // The rest of the time limit is reserved for the reply to the caller.
  const Millis longest = std::max<Millis>(1, limit - std::min<Millis>(limit / 5, kWayBack));
  // A node that was wiped, or went on alone, still answers to its name.
  json::object asked = args;
  asked["of_cluster"] = membership::to_hex(state().cluster_id);
  caller_->call_all(there, method, asked, longest, arrived);
  // A disconnected member is usually down. It may have just started, though, and then answers at
  // once.
  caller_->call_all(away, method, asked, std::min(longest, kAwayWait), arrived);
}

membership::NodeView ClusterService::view() const {
  membership::NodeView view;
  view.name = self_name();
  view.node_id = state().node_id;
  view.cluster_id = state().cluster_id;
  view.formerly = state().formerly;
  view.founding = state().founding;
  view.cluster_name = state().cluster_name;
  view.version = release().version;
  view.flags = flags();
  view.ram = state().ram;
  view.app_running = node_.app() != nullptr;
  view.led = view.app_running && node_.app()->group() != nullptr &&
             node_.app()->group()->leader() != raft::kNoNode;
  view.joining = node_.booting() && !state().founded();
  // A node that is off the list but still a voter is not rejected yet, because the group needs its
  // vote to remove it.
  const App* app = node_.member_app();
  const bool known = app != nullptr && !app->broker().catalogue().members().empty();
  view.members = known ? membership::kept_in_touch(state().members, app->broker().catalogue(),
                                                   counted_members(node_))
                       : state().members;
  // A node that was left behind must never find itself listed: it would follow with a log that has
  // diverged.
  if (state().taking_over) view.members = state().members;
  view.left_behind = state().left_behind;
  std::erase_if(view.members, [&](const auto& member) {
    return std::ranges::count(view.left_behind, member.node_id) != 0;
  });
  view.copy = last_resort_->report();
  return view;
}

membership::FlagView ClusterService::flags() const {
  const App* app = node_.member_app();
  const bool known = app != nullptr && !app->broker().catalogue().cluster().id.empty();
  return membership::flag_view(release(), self_name(),
                               known ? app->broker().catalogue().cluster().flags : state().flags);
}

}  // namespace warren::server
