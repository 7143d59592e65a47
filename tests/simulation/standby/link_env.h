#pragma once
// A simulated node as the environment of the standby link, with the link's objects on that node.

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/follow_request.h"
#include "node/standby/link/role_inquiry.h"
#include "node/standby/link/site_driver.h"
#include "tests/simulation/standby/site.h"

namespace warren::simulation::sites {

/// Owner: the node's process.
class LinkEnv final : public standby::SiteEnv {
 public:
  explicit LinkEnv(ClusterNode& node);
  ~LinkEnv() override;

  void tick();
  bool serves_clients() const { return has_started_ && !node_.role().passive(); }
  standby::SiteDriver& driver() { return driver_; }
  /// Runs `standby follow --discard-data` towards the other cluster.
  void follow();

  Millis steady_ms() const override { return node_.steady_ms(); }
  Millis wall_ms() const override { return node_.wall_ms(); }
  const metadata::Catalogue& catalogue() const override { return node_.broker->catalogue(); }
  std::uint64_t catalogue_version() const override { return node_.applied; }
  bool in_majority() const override { return node_.site.has_majority(node_); }
  void propose(std::vector<metadata::Command> commands, Proposed done) override;
  void call(const std::string& method, standby::Body request, standby::Reply reply) override;
  void await_quiet(std::uint64_t revision, standby::Reply reply) override;
  void profile(standby::Reply reply) override;
  std::unique_ptr<standby::Channel> dial(const standby::Address& address, const std::string& key,
                                         standby::Channel::Events events) override;
  std::vector<std::string> own_addresses() const override { return node_.site.addresses(); }
  void in_slices(std::function<bool()> step) override;
  Logger& log() override { return node_.log(); }

 private:
  class End;
  class Dialled;
  struct Accepted;

  std::shared_ptr<End> accept();

  ClusterNode& node_;
  standby::SiteDriver driver_{*this};
  std::optional<standby::RoleInquiry> inquiry_;
  std::optional<standby::FollowRequest> request_;
  std::list<std::unique_ptr<Accepted>> accepted_;
  bool has_started_{false};
  Millis share_at_{0};
};

}  // namespace warren::simulation::sites
