#pragma once
// The standby link on a whole node, in the place of node/standby/service.

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/follow_request.h"
#include "node/standby/link/role_inquiry.h"
#include "node/standby/link/site_driver.h"
#include "tests/simulation/standby/linked_cluster.h"
#include "tests/simulation/standby/traffic.h"

namespace warren::simulation::sites {

class LinkEnv final : public whole_nodes::AppService, public standby::SiteEnv {
 public:
  LinkEnv(LinkedCluster& site, App& app);
  ~LinkEnv() override;

  void start(std::function<void()> done) override;
  /// Lets this node's client act, if the node serves clients.
  void serve_client(Promises& promises);
  const standby::SiteDriver& driver() const { return driver_; }
  /// Runs `standby follow --discard-data` towards the other cluster.
  void follow();
  void promote(standby::SiteDriver::Answer answer);
  /// The standby has `catch_up_ms` to catch up before the clients are stopped.
  void switch_over(Millis catch_up_ms, standby::SiteDriver::Answer answer);

  Millis steady_ms() const override { return app_.steady_ms(); }
  Millis wall_ms() const override { return app_.wall_ms(); }
  const metadata::Catalogue& catalogue() const override { return app_.broker().catalogue(); }
  std::uint64_t catalogue_version() const override { return applied_metadata(app_); }
  bool in_majority() const override { return !app_.group().outvoted(); }
  void propose(std::vector<metadata::Command> commands, Proposed done) override;
  void call(const std::string& method, standby::Body request, standby::Reply reply) override;
  void await_quiet(std::uint64_t revision, standby::Reply reply) override;
  void profile(standby::Reply reply) override;
  std::unique_ptr<standby::Channel> dial(const standby::Address& address, const std::string& key,
                                         standby::Channel::Events events) override;
  std::vector<std::string> own_addresses() const override { return site_.addresses(); }
  void in_slices(std::function<bool()> step) override;
  Logger& log() override { return app_.machine(); }

 private:
  class End;
  class Dialled;
  struct Accepted;

  const metadata::SiteDef& role() const { return catalogue().cluster().site; }
  std::shared_ptr<End> accept();
  void tick();
  bool inquire();
  bool drive();
  bool becomes_quiet(std::uint64_t revision);
  void poll_quiet(std::uint64_t revision, Millis until, standby::Reply reply);

  LinkedCluster& site_;
  App& app_;
  standby::SiteDriver driver_{*this};
  std::optional<standby::RoleInquiry> inquiry_;  ///< only while the app starts
  std::function<void()> go_on_starting_;
  std::optional<standby::FollowRequest> request_;
  std::list<std::unique_ptr<Accepted>> accepted_;
  std::unique_ptr<Client> client_;
  std::uint64_t ticks_{0};
  Millis share_at_{0};
};

}  // namespace warren::simulation::sites
