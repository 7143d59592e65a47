#pragma once
// The app of a node (architecture §3): store, journal, broker and listeners, started and stopped as
// one. The runtime around it (node.h) lives on while it is stopped.

#include "cluster/transport/peers/lane_codec.h"
#include "node/broker/broker.h"
#include "node/config/config.h"
#include "node/config/protection_settings.h"
#include "node/config/settings.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/logs/stored_queues.h"
#include "node/net/loop.h"
#include "node/app/metadata_group.h"
#include "node/app/page_area.h"
#include "node/app/resource_monitor.h"
#include "storage/disc/room.h"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace warren::server {

class ClientPorts;
class LeaderBalancer;
class Shovels;
struct CertLogin;
struct SocketShared;

/// Who this node is, and how it finds the others.
struct AppIdentity {
  raft::NodeId self{1};
  std::uint64_t cluster{1};
  std::uint64_t incarnation{1};  ///< another one for each start of an app
  bool joins{false};             ///< a cluster's members will send the catalogue: nothing is founded
  bool synced{false};            ///< the store held the group once: without it, it was lost
  bool taking_over{false};       ///< of a cluster without a majority: the group is this node's alone
  bool ram{false};               ///< keeps everything in memory, and only listens in the group
  bool serves{true};             ///< false: a member without listeners, to vote on its own leaving
  /// What a founder puts into the empty catalogue before anything else: its cluster with the feature flags, and itself.
  /// Queues are made as the flags say.
  std::vector<metadata::Command> introduction;
  replica::Transport* consensus{nullptr};  ///< null = alone
  replica::Transport* metadata{nullptr};
  replica::Transport* queues{nullptr};
  std::function<bool(std::uint64_t member)> in_maintenance;  ///< another one; may be empty
  std::function<bool(std::uint64_t member)> disc_stalls;     ///< the same
  std::function<bool(std::uint64_t member)> stops;           ///< the same
  std::function<bool(std::uint64_t member)> is_cut;          ///< the same; see partition_watch.h
  config::ProtectionSettings protection;  ///< whom it trusts, and what it refuses
  /// Of a limit that holds for the cluster (connection_counts.h): what the other nodes have.
  std::function<std::uint64_t(std::string_view kind, std::string_view name)> used_elsewhere;
};

/// Owner: the loop's thread.
/// Order: start() opens the store and waits until this node knows everything that is committed; then it
/// brings the queues up, and then the listeners. stop() goes the other way round.
class App final : public broker::BrokerEnv {
 public:
  App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
      std::function<void(const Error&)> on_failure);
  ~App() override;

  /// `done` comes once, perhaps at once. Errors: what the store, the definitions or a listener says; the
  /// app is then stopped, apart from `unavailable`: stop() came first.
  void start(std::function<void(Result<void>)> done);
  /// Tells clients (320), writes checkpoints, closes the store. `done` comes when all is closed.
  void stop(std::function<void()> done);

  /// Null until the store is open.
  MetadataGroup* group() { return group_.get(); }
  const MetadataGroup* group() const { return group_.get(); }

  // ---- from other members
  void on_frame(raft::NodeId peer, transport::Lane lane, std::shared_ptr<const std::string> frame);
  void on_peer_up(raft::NodeId peer, std::uint64_t incarnation);
  void on_peer_down(raft::NodeId peer);
  /// The peer is held for dead: its consumers here go, what it held returns.
  void on_node_down(raft::NodeId peer);
  /// What depends on other members. Every 50 ms or so, alone less often.
  void tick_members();

  broker::Broker& broker() { return *broker_; }
  const broker::Broker& broker() const { return *broker_; }
  const config::Settings& settings() const { return settings_; }
  /// The cluster has other members, or they changed.
  void members_changed() { queue_groups_->members_changed(); }
  queue_logs::QueueGroups& queue_groups() const { return *queue_groups_; }
  /// They were changed while the app runs.
  void settings_changed();
  ClientPorts& ports() const { return *ports_; }
  /// Plugins that this server has something for: rabbitmq_event_exchange makes its exchange.
  void apply_plugins(const std::vector<std::string>& enabled);
  /// A line for the log exchange, while `log.exchange` is on. From the loop's thread.
  void publish_log_line(LogLevel level, std::string line);
  /// Maintenance, until revive() or the app stops: no listeners, no leaderships, and every client is closed
  /// (320), evenly over `spread_ms`. Repeat: does nothing.
  void drain(Millis spread_ms);
  Result<void> revive();
  bool draining() const { return drain_.has_value(); }
  /// This node stops soon: until then it serves, and its votes go to those who stay (vote_hand_over.h).
  void rest();
  /// The member is in maintenance or stops: it needs no vote.
  bool rests(raft::NodeId node) const;
  /// The member has been away for longer than warren.replica_replace_after.
  bool is_lost(raft::NodeId node) const;
  /// Expires with this app: for work that goes on between turns.
  std::weak_ptr<const void> life() const { return life_; }
  ResourceMonitor& monitor() { return monitor_; }
  Shovels& shovels() { return *shovels_; }
  /// Reads what is due and raises or clears the alarms.
  void check_resources();
  storage::Store& store() { return *store_; }
  const storage::Committer& committer() const { return *committer_; }

  // ---- broker::BrokerEnv ----
  Millis wall_ms() const override { return loop_.wall_ms(); }
  Millis steady_ms() const override { return loop_.steady_ms(); }
  void random(std::span<char> into) override;
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override;
  bool may_be_behind() const override { return group_->may_be_behind(); }
  Millis dead_for_ms(std::uint64_t member) const override {
    const raft::NodeId node(member);
    return group_->suspected(node) ? std::max<Millis>(1, group_->replica().peers().silence_ms(node, loop_.steady_ms())) : 0;
  }
  std::uint64_t used_elsewhere(std::string_view kind, std::string_view name) const override {
    return identity_.used_elsewhere ? identity_.used_elsewhere(kind, name) : 0;
  }
  bool disc_stalls(std::uint64_t member) const override {
    return identity_.disc_stalls && identity_.disc_stalls(member);
  }
  void catch_up(std::function<void(bool)> done) override { group_->catch_up(std::move(done)); }
  broker::QueueStores& stores() override { return *stores_; }
  std::string member_name(std::uint64_t member) const override;
  void want_turn() override { loop_.want_turn(); }
  void in_slices(std::string_view cause, std::function<bool()> step) override;
  Logger& log() override { return log_; }

 private:
  bool lacks_majority() const override { return group_->without_majority_ms() > 0; }
  Result<void> open_store();
  Result<void> open_group();
  void place(metadata::QueueDef& def) const;
  void place_copies(metadata::QueueDef& def) const;
  bool has_copies(const metadata::QueueDef& def) const;
  std::uint32_t wanted_copies(const metadata::QueueDef& def) const;
  /// How many copies the queue should have now, and what is known of the disc nodes.
  queue_logs::CopyPlan copy_plan(const metadata::QueueDef& def) const;
  void greet_peers();
  void await_greetings(Millis until);
  void come_up();
  Result<void> bring_up();
  /// Before queues come up: a founder enters its cluster with the feature flags, as queues are made as those say, and
  /// durable queues that only this node's journal has get groups, when the cluster knows such.
  void complete_catalogue(std::function<void(Result<void>)> done);
  Result<void> adopt_logs();
  void seed();
  Result<std::vector<metadata::Command>> default_objects();
  void load_definitions(std::size_t next);
  /// The end of start().
  void started(Result<void> result);
  void store_failed(const Error& why);
  broker::BrokerOptions broker_options() const;
  Result<std::shared_ptr<const access::TokenVerifier>> token_verifier() const;
  CertLogin cert_login() const;
  void turn();
  void tick();
  void arm_timer();
  void tick_drain();
  void hand_over();
  bool somebody_has_room() const;
  bool may_finish_stop();
  void finish_stop();
  void close_store();
  void write_checkpoints();

  std::map<std::uint64_t, std::size_t> placing_;  ///< queues on their way, by their future home
  struct Drain {
    Millis since, spread_ms;
    std::size_t clients;
  };

  const std::shared_ptr<const void> life_ = std::make_shared<char>();
  Loop& loop_;
  const config::Settings& settings_;
  const AppIdentity identity_;
  Logger& log_;
  std::function<void(const Error&)> on_failure_;  ///< store_failed, for those who write and read
  std::function<void(const Error&)> stop_node_;
  std::shared_ptr<storage::Room> room_;  // null on a RAM node
  std::unique_ptr<storage::Store> store_;
  std::unique_ptr<storage::Committer> committer_;
  std::unique_ptr<queue_logs::Journal> journal_;
  std::shared_ptr<PageArea> pages_;  // null on a RAM node; queues give their pages back when the broker goes
  // Before the groups, whose machines tell it of leaders, and before the broker, whose queues share their ledgers: a
  // ledger uses its options and memory budget to the end.
  std::unique_ptr<queue_logs::QueueGroups> queue_groups_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<queue_logs::StoredQueues> stores_;
  std::unique_ptr<MetadataGroup> group_;
  const std::unique_ptr<LeaderBalancer> leader_balancer_;
  std::unique_ptr<SocketShared> sockets_;
  std::unique_ptr<Shovels> shovels_;
  std::unique_ptr<ClientPorts> ports_;
  ResourceMonitor monitor_;
  boost::asio::steady_timer ticker_;
  boost::asio::steady_timer timer_;
  boost::asio::steady_timer lazy_timer_;
  Millis timer_at_{0};
  bool lazy_armed_{false};
  bool fresh_{false};  // nothing was in the catalogue
  bool stopping_{false};
  bool resting_{false};  // its end was announced
  bool down_{false};  // the committer has stopped: nothing may be written any more
  bool given_up_{false};  // the start has failed
  int stop_ticks_{0};
  std::optional<Drain> drain_;
  Millis hand_over_at_{0}, hand_over_gap_{0};
  std::function<void(Result<void>)> start_done_;
  std::function<void()> stopped_;
};

}  // namespace warren::server
