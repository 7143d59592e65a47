#pragma once
// Queues with several copies as their clients see them while everything around them fails. Each host is a machine of
// whole_nodes/, and so runs the shipped NodeCore and cluster/lifecycle.

#include "cluster/replica/copy_repair.h"
#include "node/broker/broker.h"
#include "tests/simulation/raft/cluster.h"
#include "tests/simulation/queues/protocol_clients.h"
#include "tests/simulation/queues/queue_kinds.h"
#include "tests/simulation/queues/queue_truth.h"
#include "tests/simulation/queues/queues_machine.h"
#include "tests/simulation/whole_nodes/process.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace warren::simulation {

using QueueUid = metadata::QueueUid;

class Queues {
 public:
  static constexpr int kHosts = 5;

  Queues(World& world, std::uint64_t seed, StoreKind store, Scene scene, Setback setback = Setback::none);
  ~Queues();

  /// Founds the cluster, declares the queues, and lets the clients begin.
  void begin();
  void inject(const Fault& fault);
  void heal_all();
  /// Throws a violation unless every queue serves again, ends empty, and has kept all that it confirmed;
  /// first as the faults left the cluster, and then once more after a restart of all nodes.
  void demand(Millis within);
  void add_to(RunResult& result) const;

 private:
  class Host;
  /// A channel with confirms and, most of the time, a consumer. Ends with its node's process.
  class Client final : public broker::Publisher, public broker::ConsumerSink {
   public:
    struct Held {
      broker::HolderId holder;
      broker::Position position;
      MessageId id;
    };
    Client(Queues& all, int slot, QueueUid queue, std::uint32_t name);

    /// Does something that clients do.
    void act();
    /// Everything that it holds is done with.
    void acknowledge_all();
    void leave_backlog();
    /// Publishes without an answer; "" when it wants nothing more.
    std::string waits_for() const;
    /// The leader of that queue must have it as a consumer.
    bool surely_consumes(QueueUid uid) const;

    // broker::Publisher, broker::ConsumerSink
    void on_settled(broker::PublishBatch& batch) override;
    bool can_take() const override { return !full_; }
    void deliver(const broker::Delivery& delivery) override;
    void cancelled() override;

   private:
    template <class... Args>
    void say(fmt::format_string<Args...> form, Args&&... args) {
      if (all_.world_.tracing) all_.world_.trace("q{} client {} of n{} {}", uid_, name_, slot_ + 1, fmt::format(form, std::forward<Args>(args)...));
    }
    Host& host() const;
    broker::QueueEndpoint& queue() const;
    void publish(std::uint64_t count);
    void subscribe();
    void get();
    void settle(std::size_t at, broker::Settle how);
    broker::Settle rejects() const;
    bool has(const char* argument) const { return queue().def().arguments.find(argument) != nullptr; }
    void leave();
    // ---- queues_expiry.cpp
    void use_at_times();
    void declare_again();

    Queues& all_;
    const int slot_;
    const QueueUid uid_;
    const std::uint32_t name_;
    const QueueUid other_;  ///< a queue that some of its messages go to, too; may be its own
    const broker::HolderId getter_;
    std::shared_ptr<broker::QueueEndpoint> queue_;
    std::uint32_t sent_{0};
    std::map<std::uint64_t, std::uint32_t> open_;  ///< batches without an answer: first number, count
    std::set<std::uint64_t> twofold_;              ///< those that went to another queue, too
    std::set<std::uint64_t> transient_;
    broker::HolderId consumer_{0};                 ///< 0 = none
    Micros attached_at_{0};                        ///< when it sent the subscription that was answered last
    bool exclusive_{false};         ///< it wants the queue for itself
    bool busy_{false};  ///< a subscription, its end or a get is on its way
    bool getting_{false};
    bool full_{false};  ///< its connection's output
    std::deque<Held> held_;
    std::map<std::tuple<broker::HolderId, std::uint32_t, int>, std::uint32_t> last_new_;  ///< by publisher and priority: its number
    std::uint64_t recoveries_{0};  ///< of any queue, when it was looked at last
  };

  /// A machine with its clients. The disc outlives the node's process.
  class Host {
   public:
    Host(Queues& all, whole_nodes::Machine& machine);

    /// Starts the process, or its app after a failed start. Does nothing while the host is away or stopping.
    void start();
    void stop(bool silent);
    /// `rabbitmqctl stop`. `then` is not called if the process is killed first. Requires: awake().
    void stop_in_order(std::function<void()> then);
    void pause(Micros length);
    void shift_wall_clock(Millis by);
    /// The state file stays, so the next start finds that the store is gone.
    void lose_store();
    /// Starts with an empty volume, and so joins as a new member.
    void begin_anew();

    const std::string& name() const { return machine.name; }
    /// The node has completed its start. Its Raft groups run before that already.
    bool up() const { return is_up_; }
    /// It is up, is not paused, and has not sent its clients away.
    bool awake() const;
    bool has_majority() const;
    bool suspects(std::uint64_t member) const { return replica->peers().suspected(NodeId(member)); }
    bool is_witness() const { return machine.type.witness; }
    bool is_listed() const { return all.catalogue_.find_member(id.value) != nullptr; }

    // for Nodes
    server::Instruments equip(broker::BrokerOptions& options);
    void on_assembled(whole_nodes::App& made);
    void after_turn();
    void on_ports_closed();
    void on_app_ends();
    void on_store_failed(const Error& why);

    Queues& all;
    whole_nodes::Machine& machine;
    const int slot;
    Disc& disc;
    NodeId id;                ///< with which its app started last
    std::uint64_t life{0};    ///< changes when an app is made or ends
    std::uint64_t kills{0};
    Micros paused_until{0};
    Micros started_at{0};
    bool damaged{false};      ///< its disc, and it must notice
    bool may_rejoin{true};    ///< it has another reason to become a new member
    bool away{false};         ///< nobody starts it
    bool gone{false};         ///< for good
    bool stopping{false};     ///< in order
    std::optional<std::set<QueueUid>> served;  ///< had a leader when its planned stop began
    std::vector<std::unique_ptr<Client>> clients;
    // null while there is no app
    whole_nodes::App* app{nullptr};
    broker::Broker* broker{nullptr};
    queue_logs::QueueGroups* groups{nullptr};
    replica::ReplicaNode* replica{nullptr};
    replica::CopyRepair* repair{nullptr};

   private:
    WatchedMachine::Watch watch(QueueUid uid);
    void come_up();

    bool is_up_{false};
    bool is_silent_{false};  ///< the end that is under way
    unsigned streams_{0};    ///< a bit for each host to which it is connected
    Millis wall_offset_{0};
    std::optional<Disc::OnLoop> on_loop_;
  };
  class Nodes;       // queue_nodes.h
  class Flips;       // queue_flips.h
  class Digests;     // queue_digests.h
  class SecondDisc;  // queue_discs.h
  class DiscUse;     // queue_disc_use.h
  class Restores;    // queue_restores.h
  class ForcedBoots;  // queue_forced_boots.h
  class Holds;       // queue_holds.h
  class Keys;        // keys/queue_keys.h
  class Freezes;     // queue_freezes.h
  class Witness;     // queue_witness.h
  class Zones;       // queue_zones.h
  class Backups;     // queue_backups.h
  class Sockets;     // queue_sockets.h

  /// Runs `what` in the host's node: at once, or after its pause.
  template <class F>
  void on(Host& host, F what) {
    if (!host.up()) return;
    host.machine.processor.run([&host, life = host.life, what = std::move(what)]() mutable {
      if (life != host.life || host.app->core().is_stopping()) return;
      what();
      host.app->want_turn();
    });
  }
  void configure(Prng& prng);
  void add_queues(Prng& prng, std::vector<metadata::Command>& first);
  void add_protocol(std::vector<metadata::Command>& first);
  void stop_in_haste(Host& host);
  void client_loop();
  void kinds_loop();
  void operator_loop();
  void connect(Host& host);
  /// By a limit, or when their time is over: messages that were confirmed and come to nobody.
  bool drops(QueueUid uid) const;
  /// Of type classic, and perhaps with one copy at some time: then transient messages are not stored.
  bool may_be_lone(QueueUid uid) const { return lone_.contains(uid); }

  // ---- queues_catalogue.cpp
  void found_cluster();
  /// The world places copies on the hosts 1 to `size_`, which have other ids.
  void number_to_ids(metadata::QueueDef& def) const;
  /// Applies the first commands. Requires: they declare their queues in the order of the uids.
  void install(std::vector<metadata::Command> first);
  /// Does nothing unless a host has a majority. The commands may also be lost on their way.
  void propose(std::vector<metadata::Command> commands, std::function<void()> on_success = {});
  /// `rabbitmqctl forget_cluster_node`, which may fail in the same ways.
  void forget(const std::string& node_id);
  void follow_catalogue(const Host& host);
  void follow_passing_queue();
  /// Null if no host has this id now.
  Host* host_of(NodeId id) const;
  /// One that runs; null when none does.
  Host* anybody() const;
  /// Any host that is awake and knows a leader of the metadata, or null.
  Host* host_with_majority() const;
  /// Null while the Raft group has no leader or changes its members.
  const raft::Config* settled_members(QueueUid uid);

  // ---- queues_damage.cpp
  void inject_damage(Host& host, const Fault& fault);
  bool may_damage(const Host& victim);
  bool others_hold_all(const Host& victim, QueueUid uid);
  bool others_can_replace(const Host& victim);
  bool may_lose(const Host& victim);
  void lose(Host& host);
  void operator_of_losses();
  void forget_lost();
  void recover_queues(Host& through);
  void take_over(Host& host, QueueUid uid, raft::LogEnd end);
  std::uint64_t kept_by(Host& host, QueueUid uid, bool only_on_disc = false);
  void go_on_from(QueueUid uid, std::uint64_t kept);
  std::string uncopied();
  bool is_whole() const;

  // ---- queues_stops.cpp
  void stop_as_planned(Host& host, Micros away);
  std::size_t stale_votes(const Host& host);
  /// The host has handed over what it could, and closes its ports.
  void check_hand_over(Host& host);
  bool somebody_stays(const Host& host, QueueUid uid) const;

  // ---- queues_survivor.cpp
  bool has_followed_survivor() const;
  void lose_one_of_two(Host& lost, Micros alone);
  void go_on_alone(Host& survivor, Host& lost, Micros alone);
  void check_survivor(const Host& survivor);

  // ---- queues_restart.cpp
  void leave_backlogs();
  void restart_all();
  void read_kinds(Micros within);

  // ---- queues_expiry.cpp
  void let_expire(metadata::QueueDef& def);
  bool expires(QueueUid uid) const { return uid != 0 && uid == passing_ && expires_ != 0; }
  /// A client did what renews x-expires, at `began` or later, and has its answer.
  void used(QueueUid uid, Micros began);
  void watch_expiry(const Host& host);
  /// The leader has closed the queue, since nobody used it.
  void expired(QueueUid uid);

  void change_copies(std::uint64_t random);
  void change_queues();
  void visit(Host& host);
  std::vector<QueueUid> all_groups() const;
  Host* leader_of(QueueUid uid);
  /// How long a leader that is deposed may go on.
  Micros lease() const;
  Micros led_for(const Host& leader, QueueUid uid) const;
  QueueTruth& truth(QueueUid uid) { return *truths_.at(uid); }
  // the end
  void wait_for(const std::string& why, Micros end);
  void drain(Micros end);
  void check_confirmed();
  std::string unsettled();
  std::string unequal(QueueUid uid);
  std::string describe(QueueUid uid);

  const std::uint64_t seed_;
  const Scene scene_;
  const Setback setback_;
  const bool planned_;        ///< hosts stop in order, and little else happens
  const bool pair_;           ///< two hosts, of which one goes on alone at times
  const std::uint64_t size_;  ///< so many hosts have queues; a witness comes behind them
  World& world_;
  whole_nodes::Site site_;
  Network& network_{site_.network};
  std::vector<std::unique_ptr<Host>> hosts_;
  std::unique_ptr<Nodes> nodes_;
  bool is_installed_{false};
  void disturbed() {
    disturbed_at_ = world_.now();
    deaths_.disturbed();
  }
  Micros disturbed_at_{0};  ///< a node, a stream or a pause began or ended
  QueueDeaths deaths_;      ///< between q7 and q9
  std::map<QueueUid, std::shared_ptr<QueueTruth>> truths_;
  metadata::Catalogue catalogue_;   ///< the newest that a node has had
  raft::Index catalogue_index_{0};  ///< its place in the metadata's log
  std::set<QueueUid> lone_;
  Micros removal_until_{0};  ///< the removal of a copy that was proposed may take effect until then
  using Sent = std::pair<QueueUid, std::uint64_t>;  ///< a message in one of the queues that it went to
  std::set<Sent> confirmed_, came_, fresh_;
  std::map<std::pair<QueueUid, Term>, Micros> led_since_;
  QueueUid passing_{0};  ///< a queue that is deleted soon; 0 = none
  Millis expires_{0};  ///< its x-expires; 0 = it has none
  Micros used_at_{0};  ///< by a client; then or later
  std::set<std::tuple<QueueUid, std::uint64_t, int>> closed_by_;  ///< queues that expired, with the life and slot of their leader
  replica::GroupOptions group_options_;  ///< Host::equip passes some of them on
  Micros client_gap_us_{0};
  std::uint32_t next_client_{1};
  std::unique_ptr<Prng> damage_;  ///< chance of its own: a new fault must not change what other seeds do
  std::uint64_t disturbances_{0}, stopped_{0}, went_on_{0};
  std::unique_ptr<QueueKinds> kinds_;           ///< null in the scenes without them
  std::map<QueueUid, raft::Index> went_on_at_;  ///< the entries with which the last survivor went on alone
  std::uint64_t rests_{0}, went_alone_{0};
  std::unique_ptr<Flips> flips_;      ///< null in all scenes but that of flipped bits
  std::unique_ptr<Digests> digests_;  ///< the same
  std::unique_ptr<SecondDisc> second_disc_;
  std::unique_ptr<DiscUse> disc_use_;  ///< null unless the budget for absent members is small
  std::unique_ptr<Restores> restores_;         ///< null without that setback
  std::unique_ptr<ForcedBoots> forced_boots_;  ///< the same
  std::unique_ptr<Holds> holds_;               ///< the same
  std::unique_ptr<Keys> keys_;                 ///< the same
  std::optional<std::set<int>> demoted_;       ///< with Setback::limping: the hosts that were ever demoted
  std::unique_ptr<Freezes> freezes_;           ///< null in all scenes but that of the devices
  std::unique_ptr<Witness> witness_;  ///< null in all scenes but its own
  std::unique_ptr<Zones> zones_;      ///< the same
  std::unique_ptr<Backups> backups_;  ///< the same
  std::uint64_t repaired_{0}, outvoted_{0}, beyond_majority_{0};  ///< as in RunResult
  bool calm_{false};
  bool quiet_{false};  ///< nothing new is published
  std::uint64_t confirms_{0}, refused_{0}, deliveries_{0}, again_{0}, rebuilt_{0}, gone_{0}, recovered_{0};
  std::unique_ptr<ProtocolClients> protocol_;  ///< null in the scenes without a wire protocol
  std::unique_ptr<Sockets> sockets_;           ///< the same
};

}  // namespace warren::simulation
