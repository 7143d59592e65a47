// The cluster service's list of members: the peers to dial, and the calls to all of them.

#include <algorithm>
#include <utility>

#include "cluster/lifecycle/lifecycle.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kWayBack = 150;   // reserved for the reply to the caller
constexpr Millis kAwayWait = 300;  // for members without a stream

}  // namespace

void ClusterService::set_peers(const std::vector<metadata::MemberDef>& members) {
  std::vector<transport::Peer> peers;
  for (const auto& member : members)
    if (member.node_id != state().node_id)
      peers.push_back({raft::NodeId(member.id), member.name, member.node_id});
  net_->set_peers(std::move(peers));
  tell_replica();
}

std::vector<metadata::MemberDef> ClusterService::members() const {
  return lifecycle_->roster().members();
}

std::vector<std::string> ClusterService::other_names() const {
  return lifecycle_->roster().other_names();
}

membership::FlagView ClusterService::flags() const { return lifecycle_->roster().flags(); }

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

}  // namespace warren::server
