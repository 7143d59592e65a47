#include "node/runtime/node_host.h"

#include <algorithm>
#include <utility>

#include "node/runtime/compat_level.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"
#include "node/runtime/peer_discovery.h"
#include "node/runtime/timeline/timeline_service.h"

namespace warren::server {

namespace {

class NodeHost final : public lifecycle::Host {
 public:
  NodeHost(Node& node, ClusterService& cluster) : node_(node), cluster_(cluster) {
    options_.force_boot_wait_ms = node.config().get_int("warren.force_boot_wait");
  }

  membership::OperationsEnv& env() const override { return cluster_; }
  membership::Operations& operations() const override { return cluster_.operations(); }
  Scheduler& scheduler() const override { return node_.loop(); }
  Logger& log() const override { return node_.log(); }

  /// The settings are read anew each time, because an operator can change them while the node runs.
  const lifecycle::Options& options() const override {
    const config::ClusterSettings& from = node_.settings().cluster;
    options_.suspect_max_ms = from.suspect_max_ms;
    options_.net_ticktime_ms = from.net_ticktime_ms;
    options_.connect_timeout_ms = from.connect_timeout_ms;
    options_.status_timeout_ms = from.status_timeout_ms;
    options_.metadata_timeout_ms = from.metadata_timeout_ms;
    options_.stop_timeout_ms = from.stop_timeout_ms;
    options_.returns_after_removal = from.in_kubernetes || from.replace_lost_identity;
    options_.forget_ram_nodes_after_ms =
        from.forget_ram_nodes_after_ms == config::kInfinity ? 0 : from.forget_ram_nodes_after_ms;
    options_.cleanup_removes = !from.cleanup_only_warns;
    const bool cleans_up =
        node_.config().is_given("cluster_formation.node_cleanup.interval") ||
        node_.config().is_given("cluster_formation.node_cleanup.only_log_warning");
    options_.cleanup_interval_ms = cleans_up ? from.cleanup_interval_ms : 0;
    options_.autoheal = from.partition_handling == "autoheal";
    if (options_.node_tags != from.node_tags) options_.node_tags = from.node_tags;
    return options_;
  }

  void put_state_soon(membership::LocalState state, lifecycle::Completion done) override {
    node_.put_local_state_soon(std::move(state), std::move(done));
  }
  bool is_writing_state() const override { return node_.state_writer().busy(); }
  bool has_state_write_failed() const override { return node_.state_writer().failed(); }

  lifecycle::Member* member() const override {
    App* const app = node_.member_app();
    if (app == nullptr || app->group() == nullptr) return nullptr;
    return &app->member();
  }
  bool serves() const override { return node_.app() != nullptr; }
  bool app_stops() const override { return node_.app_stops(); }
  void start_app(lifecycle::Completion done) override {
    node_.start_app(StartMode::serve, std::move(done));
  }
  void stop_app(std::function<void()> done) override {
    node_.stop_app([done = std::move(done)](const std::string&) { done(); });
  }
  void outrun(std::uint64_t known) override { node_.outrun(known); }
  void form(membership::Done done) override { cluster_.discovery().form(std::move(done)); }
  void list_members(membership::PeerSource::Found found) override {
    cluster_.discovery().list_members(found);
  }
  void record_event(std::string line) override {
    node_.timeline->record(node_.loop().wall_ms(), std::move(line), false);
  }
  std::vector<metadata::Command> introduction() const override {
    return with_configured_level(
        node_, membership::introduction(
                   cluster_.state(), cluster_.self_name(), node_.settings().cluster.name,
                   membership::founding_flags(release()), member()->catalogue(), counted()));
  }

  void set_peers(const std::vector<metadata::MemberDef>& members) override {
    cluster_.set_peers(members);
  }
  bool is_connected(raft::NodeId peer) const override { return cluster_.net().up(peer); }
  std::uint64_t ended_process(raft::NodeId peer) const override {
    return cluster_.net().ended_process(peer);
  }
  void ask_members(const std::vector<std::string>& names, const std::string& method,
                   const boost::json::object& args, Millis limit,
                   std::function<void(const Answers&)> done) override {
    cluster_.ask_members(
        names, method, args, limit,
        [done = std::move(done)](const std::vector<transport::NodeAnswer>& answers) {
          Answers results;
          for (const auto& [name, answer] : answers)
            if (answer) results.emplace(name, answer->result);
          done(results);
        });
  }
  membership::NodeBrief own_brief() const override { return node_brief_of(node_); }

 private:
  Node& node_;
  ClusterService& cluster_;
  mutable lifecycle::Options options_;
};

}  // namespace

std::unique_ptr<lifecycle::Host> make_node_host(Node& node, ClusterService& cluster) {
  return std::make_unique<NodeHost>(node, cluster);
}

}  // namespace warren::server
