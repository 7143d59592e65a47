#pragma once
// Queues with several copies as their clients see them while everything around them fails. Each host runs the shipped
// broker, its pipes, its queue groups and the replica below, put together as a real node does; the catalogue is one
// list that everybody hears of in its time (the catalogue's own group has its plot in cluster.h).

#include "node/app/stack/broker_stack.h"
#include "node/broker/broker.h"
#include "cluster/placement/copy_places.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/rollback_guard.h"
#include "tests/node/broker/standalone_env.h"
#include "tests/simulation/raft/cluster.h"
#include "tests/simulation/world/disc.h"
#include "tests/simulation/world/lanes.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/queues/protocol_clients.h"
#include "tests/simulation/queues/queue_kinds.h"
#include "tests/simulation/queues/queue_truth.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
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

  void inject(const Fault& fault);
  void heal_all();
  /// Throws a violation unless every queue serves again, ends empty, and has kept all that it confirmed;
  /// first as the faults left the cluster, and then once more after a restart of all nodes.
  void demand(Millis within);
  void add_to(RunResult& result) const;

 private:
  class Host;
  class Decisions;  // queues_stops.h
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

  class TraceLog final : public Logger {
   public:
    TraceLog(World& world, const NodeId& node) : world_(world), node_(node) {}
    bool enabled(LogLevel level, LogArea) const override { return world_.tracing && level >= LogLevel::info; }
    void write(LogLevel, LogArea, std::string_view line) override { world_.trace("  n{}: {}", node_.value, line); }

   private:
    World& world_;
    const NodeId& node_;
  };

  /// A process on a machine of its own; the disc outlives it.
  class Host final : public broker::StandaloneEnv {
   public:
    Host(Queues& all, int slot, StoreKind store);

    void start();
    void stop(bool silent);
    /// Comes back under another identity, and with nothing.
    void begin_anew();
    std::string name() const { return fmt::format("rabbit@n{}", slot + 1); }
    bool up() const { return broker != nullptr; }
    bool awake() const;
    bool is_witness() const { return all.witness_ && slot >= static_cast<int>(all.size_); }
    void after_step();
    void tick();
    /// Carries out what the catalogue's list has up to there.
    void learn(std::size_t upto);

    // broker::BrokerEnv
    Millis wall_ms() const override { return clock.wall_ms(); }
    Millis steady_ms() const override { return clock.steady_ms(); }
    void random(std::span<char> into) override;
    void propose(std::vector<metadata::Command> commands,
                 std::function<void(std::vector<Result<void>>)> done, const Requester& requester) override;
    Millis dead_for_ms(std::uint64_t member) const override;
    bool may_be_behind() const override { return all.proposals_ != nullptr; }
    void catch_up(std::function<void(bool)> done) override;
    void in_slices(std::string_view cause, std::function<bool()> step) override;
    broker::QueueStores& stores() override { return stack.stores(); }
    void want_turn() override { turn_due = true; }
    Logger& log() override { return logger; }

    Queues& all;
    const int slot;
    NodeId id;
    Disc disc;
    SimClock clock;
    TraceLog logger;
    std::uint64_t life{0};
    std::uint64_t incarnation{0};
    Micros paused_until{0};
    bool damaged{false};    ///< its disc, and it must notice
    bool away{false};       ///< for good, or until the others take it in as a new member
    bool gone{false};       ///< for good
    bool forgotten{false};  ///< and the others know it
    std::set<NodeId> resting;  ///< who is about to stop, as it heard; itself, too
    std::shared_ptr<Decisions> stopping;  ///< of the last planned stop
    std::set<QueueUid> served;  ///< had a leader when it began to stop
    std::deque<std::function<void()>> backlog;
    bool turn_due{false};
    // the process; ends in reverse order
    std::unique_ptr<replica::Transport> frames, pipes;
    std::vector<std::unique_ptr<Client>> clients;
    server::BrokerStack stack;
    broker::Broker* broker{nullptr};
    queue_logs::QueueGroups* groups{nullptr};
    std::unique_ptr<replica::ReplicaNode> replica;
    std::unique_ptr<replica::CopyRepair> repair;  ///< null unless bits flip
    std::unique_ptr<replica::RollbackGuard> guard;  ///< null unless discs are restored
    std::size_t heard{0};                   ///< of the catalogue's list
    std::map<NodeId, Micros> absent_since;  ///< whose streams are down; -1 = given up
    Micros started_at{0};
    std::map<NodeId, Micros> silent_since;  ///< the same, for nodes that are lost; 0 = its streams stand

   private:
    Result<void> open();
    Result<void> bring_up();
    queue_logs::CopyPlan copy_plan(const metadata::QueueDef& def);
    /// The node's, when others may be lost: the metadata's group, which knows it of all members, is not here.
    Micros silence(NodeId node) const;
    void watch_peers();
    void failed(const Error& why);
  };
  class Frames;
  class Pipes;
  class WatchedGroups;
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
  class Proposals;   // queue_proposals.h

  struct Change {
    int slot;
    std::uint64_t life;
    std::vector<metadata::Command> commands;
    std::function<void(std::vector<Result<void>>)> done;
  };

  template <class F>
  void on(Host& host, F what) {
    if (!host.up()) return;
    if (world_.now() < host.paused_until) {
      host.backlog.emplace_back(std::move(what));
      return;
    }
    const Disc::OnLoop on_loop(host.disc, !host.repair);
    what();
    host.after_step();
  }
  void resume(Host& host);
  void stop_in_order(Host& host);
  void announce(const std::shared_ptr<const Change>& change);
  void agreed(const std::shared_ptr<const Change>& change);
  void tell(Host& host);
  bool with_majority(int slot) const;
  void client_loop();
  void kinds_loop();
  void operator_loop();
  void connect(Host& host);
  /// Has one copy, on its home.
  static bool is_classic(QueueUid uid) { return uid == 5; }
  /// By a limit, or when their time is over: messages that were confirmed and come to nobody.
  bool drops(QueueUid uid) const;
  /// Of type classic, and perhaps with one copy at some time: then transient messages are not stored.
  bool may_be_lone(QueueUid uid) const;
  /// Whoever comes back as a new member has an id that is higher by the number of hosts.
  static int slot_of(NodeId id) { return static_cast<int>((id.value - 1) % kHosts); }
  // ---- queues_damage.cpp
  void inject_damage(Host& host, const Fault& fault);
  bool may_damage(const Host& victim);
  bool others_hold_all(const Host& victim, QueueUid uid);
  void refused(Host& host, const Error& why);
  void rebuild(Host& host);
  bool may_lose(const Host& victim);
  void lose(Host& host);
  void operator_of_losses();
  void forget_lost(const Host& through);
  void recover_queues(Host& through);
  void take_over(Host& host, QueueUid uid, raft::LogEnd end);
  std::uint64_t kept_by(Host& host, QueueUid uid);
  std::string uncopied();
  bool is_whole() const;
  /// One that runs; null when none does.
  Host* anybody() const;
  /// The first host that is awake and reaches a majority, or nullptr.
  Host* host_with_majority() const;

  // ---- queues_stops.cpp
  void stop_as_planned(Host& host, Micros away);
  void ask_whether_it_rests(Host& at, Host& other);
  void say_that_it_rests(Host& host);
  std::size_t stale_votes(const Host& host);
  void end_as_planned(Host& host, Micros away, std::size_t left);
  bool somebody_stays(const Host& host, QueueUid uid) const;

  // ---- queues_survivor.cpp
  bool has_followed_survivor() const;
  void lose_one_of_two(Host& lost, Micros alone);
  void go_on_alone(Host& survivor, NodeId lost);

  // ---- queues_restart.cpp
  void leave_backlogs();
  void restart_all();
  void read_kinds(Micros within);

  // ---- queues_expiry.cpp
  void let_expire(metadata::QueueDef& def);
  bool expires(QueueUid uid) const { return uid != 0 && uid == passing_ && expires_ != 0; }
  /// A client did what renews x-expires, at `began` or later, and has its answer.
  void used(QueueUid uid, Micros began);
  /// The leader has closed the queue, since nobody used it.
  void expired(QueueUid uid);

  void change_copies(std::uint64_t random);
  void change_queues();
  void visit(Host& host);
  std::vector<QueueUid> all_groups() const;
  Host* leader_of(QueueUid uid);
  /// How long a leader that is deposed may go on.
  Micros lease() const;
  /// Since when, at least; noted with the ticks.
  Micros led_for(const Host& leader, QueueUid uid) const;
  QueueTruth& truth(QueueUid uid) { return *truths_.at(uid); }
  // the end
  void wait_for(const std::string& why, Micros end);
  void drain(Micros end);
  void check_confirmed();
  std::string unsettled();
  std::string unequal(QueueUid uid);
  std::string describe(QueueUid uid);

  const bool planned_;        ///< hosts stop in order, and the catalogue has its majority meanwhile
  const bool hands_over_;     ///< a host that stops in order tells the others first
  const bool pair_;           ///< two hosts, of which one goes on alone at times, also with the catalogue
  const std::uint64_t size_;  ///< so many hosts have queues; a witness comes behind them
  World& world_;
  Network network_;
  std::unique_ptr<Lanes> lanes_;
  std::vector<std::unique_ptr<Host>> hosts_;
  void disturbed() {
    disturbed_at_ = world_.now();
    deaths_.disturbed();
  }
  Micros disturbed_at_{0};  ///< a node, a stream or a pause began or ended
  QueueDeaths deaths_;      ///< between q7 and q9
  std::map<QueueUid, std::shared_ptr<QueueTruth>> truths_;
  std::vector<std::shared_ptr<const Change>> list_;  ///< the catalogue's
  metadata::Catalogue catalogue_;                    ///< as all will know it
  using Sent = std::pair<QueueUid, std::uint64_t>;  ///< a message in one of the queues that it went to
  std::set<Sent> confirmed_, came_, fresh_;
  std::map<std::pair<QueueUid, Term>, Micros> led_since_;
  QueueUid passing_{0};  ///< a queue that is deleted soon; 0 = none
  Millis expires_{0};  ///< its x-expires; 0 = it has none
  Micros used_at_{0};  ///< by a client; then or later
  replica::GroupOptions group_options_;
  raft::Options raft_;
  Micros client_gap_us_;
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
  std::unique_ptr<Proposals> proposals_;       ///< the same
};

}  // namespace warren::simulation
