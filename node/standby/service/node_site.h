#pragma once
// The environment of the standby link on a real node, for one run of its app.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/transport/calls/peer_caller.h"
#include "node/standby/link/site_env.h"
#include "node/standby/service/node_profile.h"

namespace warren::server {

class App;
class Node;

/// Owner: the loop's thread. No callback is made after the app has stopped or this object is gone.
class NodeSite final : public standby::SiteEnv {
 public:
  /// Requires: the node's app runs, or it starts and has its catalogue. In the second case, the
  /// object must be destroyed before the start goes on.
  explicit NodeSite(Node& node);

  bool app_runs() const;
  App& app() const { return app_; }
  const metadata::SiteDef& site() const { return catalogue().cluster().site; }
  /// The port of warren.standby.port, whether it is open or not.
  std::uint16_t port() const;

  /// Wraps a callback so that it does nothing once the app has stopped.
  template <class F>
  auto guarded(F work) const {
    return [this, alive = std::weak_ptr(alive_), work = std::move(work)](auto&&... args) mutable {
      if (!alive.expired() && app_runs()) work(std::forward<decltype(args)>(args)...);
    };
  }

  /// Closes this node's clients if the cluster is passive, and describes the node to other members.
  /// With `count`, it says whether the node is quiet, and how many messages are only in its memory.
  boost::json::object describe(bool count = false);
  /// Call periodically. Commits the role of fence_this_node(), and then opens the ports again.
  void complete_fence();
  NodeProfile& node_profile() { return profile_; }
  /// Calls standby_member on the other members that serve clients.
  void tell_members(boost::json::object news, transport::PeerCaller::AllDone done);
  /// Whether own_addresses() has to guess the port of some member.
  bool lacks_ports() const;
  /// Takes the members' ports from the news of another member, so that every node reports the same
  /// addresses.
  void take_ports(const boost::json::object& news);

  // ---- standby::SiteEnv
  Millis steady_ms() const override;
  Millis wall_ms() const override;
  const metadata::Catalogue& catalogue() const override;
  std::uint64_t catalogue_version() const override;
  bool in_majority() const override;
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override;
  void call(const std::string& method, standby::Body request, standby::Reply reply) override;
  void await_quiet(std::uint64_t revision, standby::Reply reply) override;
  void profile(standby::Reply reply) override;
  void fence_this_node(const metadata::SiteDef& fenced) override;
  std::unique_ptr<standby::Channel> dial(const standby::Address& address, const std::string& key,
                                         standby::Channel::Events events) override;
  std::vector<std::string> own_addresses() const override;
  void in_slices(std::function<bool()> step) override;
  Logger& log() override;

 private:
  void poll_quiet(std::uint64_t revision, Millis until, standby::Reply reply);

  Node& node_;
  App& app_;
  const std::weak_ptr<const void> life_;
  const bool starts_;
  NodeProfile profile_{node_};
  std::optional<metadata::SiteDef> fence_;  ///< set while the client ports are closed for it
  bool commits_fence_{false};
  std::map<std::string, std::uint16_t> ports_;  ///< of the other members, as they have said
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
