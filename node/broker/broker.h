#pragma once
// The broker of one node without sockets, threads or discs: catalogue, routing tables, queues and
// the sessions that use them, wired together.

#include "base/audit.h"
#include "base/defaults/broker.h"
#include "base/log.h"
#include "base/memory/node_memory.h"
#include "base/turn/work_line.h"
#include "cluster/metadata/owner.h"
#include "cluster/metadata/walk.h"
#include "node/access/access.h"
#include "node/broker/alarms.h"
#include "node/broker/alteration/habit_census.h"
#include "node/broker/alteration/new_term_waits.h"
#include "node/broker/alteration/redeclarations.h"
#include "node/broker/catalogue_sweeper.h"
#include "node/broker/client_table.h"
#include "node/broker/oversight/removal_watches.h"
#include "node/broker/deletion/queue_deleter.h"
#include "node/broker/events.h"
#include "node/broker/failovers.h"
#include "node/broker/flow_control.h"
#include "node/broker/holding_exchanges.h"
#include "node/broker/login_counts.h"
#include "node/broker/message_counts.h"
#include "node/broker/oversight/unroutable_keys.h"
#include "node/broker/publish_fingerprint.h"
#include "node/broker/queue_events.h"
#include "node/queues/pipe/pipes.h"
#include "node/broker/policies/policy_choices.h"
#include "node/queues/queue/queue_stores.h"
#include "node/queues/queues.h"
#include "node/broker/queue_exchange_counts.h"
#include "node/broker/reply_registry.h"
#include "node/broker/routing/vhost_router.h"

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace warren::broker {

/// What the broker needs from the node it runs in. Owner: the shard's thread.
class BrokerEnv : public Clock, public ClusterView {
 public:
  virtual void random(std::span<char> into) = 0;
  std::uint64_t random_below(std::uint64_t bound);
  /// The steady clock in microseconds. It is read anew with each call.
  virtual std::int64_t steady_us() const = 0;
  /// A steady clock without the time in which the node was paused. Only its differences have a meaning.
  virtual Millis running_ms() const = 0;
  /// Brings commands before all nodes, as one: they are carried out in order until the first that
  /// fails. When they are committed, Broker::commit is called for each, in the order that all nodes
  /// have; then `done` gets a result per command, or the error that kept them from it. Delayed commands are dropped
  /// when `requester` has gone.
  virtual void propose(std::vector<metadata::Command> commands,
                       std::function<void(std::vector<Result<void>>)> done, const Requester& requester) = 0;
  /// What makes queues last.
  virtual QueueStores& stores() = 0;
  /// Calls Broker::end_turn soon.
  virtual void want_turn() = 0;
  /// Does work between turns until `step` says that nothing is left; no step comes once the broker is gone.
  virtual void in_slices(std::string_view cause, std::function<bool()> step) = 0;
  virtual Logger& log() = 0;
};

struct BrokerOptions {
  std::uint64_t self{0};             ///< this member's id (raft::NodeId); 0 = alone, every queue is here
  std::string node_name{"rabbit@localhost"};
  std::string cluster_name{"rabbit@localhost"};
  std::string product{"RabbitMQ"};   ///< what clients that look for a product name expect
  std::vector<std::string> mechanisms;  ///< of SASL, only these; empty = all that this server can
  std::string anonymous_user;        ///< "" = no ANONYMOUS
  std::uint64_t max_message_size{defaults::kMaxMessageSize};
  std::uint64_t channel_max_per_node{0};          ///< 0 = none
  std::uint64_t max_connections{0};               ///< 0 = none
  std::uint64_t consumers_max_per_channel{0};     ///< 0 = none
  // Of the whole cluster; looked at before something new is asked for. Nothing = no limit.
  std::optional<std::uint64_t> queues_max, exchanges_max, vhosts_max;
  std::uint32_t default_prefetch{defaults::kConsumerPrefetch};
  std::size_t routes_per_channel{defaults::kPermissionCache};             ///< remembered, with the permission to publish there
  /// Unsent bytes of a connection above which its consumers get nothing, until half is sent. Large enough for few, big
  /// writes; small enough to stay in the second-level cache.
  std::size_t output_bytes{defaults::kOutputBuffer};
  /// message_interceptors: set = stamp messages, true = also those that are stamped already.
  std::optional<bool> stamp_time, stamp_node;
  Millis consumer_timeout_ms{defaults::kConsumerTimeoutMs};          ///< 0 = never
  std::string default_queue_type{defaults::kQueueType};
  bool relaxed_redeclaration{false};  ///< see relaxed_declaration()
  /// Each byte counts so many times against a fair share. The simulator's small messages fill the windows that way.
  std::uint64_t share_cost_factor{1};
  /// The parts of a deletion that one command or slice frees (metadata::Allowance). Tests lower it to make small deletions sweep.
  std::int64_t parts_freed_at_once{512};
  bool hold_runaway_queues{defaults::kHoldRunawayQueues};
  bool node_alarm_scope{defaults::kAlarmScope == "node"};                   ///< an alarm blocks only its own node
  access::AccessOptions access;
  QueueOptions queue;
  std::size_t queues_memory{defaults::kQueuesMemory};         ///< bodies of all queues kept in memory
};

/// Names and routing of one virtual host at run time.
struct VhostRuntime : std::enable_shared_from_this<VhostRuntime> {
  explicit VhostRuntime(routing::RouterHooks hooks) : router(std::move(hooks)) {}
  std::string name;
  routing::VhostRouter router;
  bool tracing{false};
  std::uint64_t connections{0};
  MessageCounts messages;
  /// Lives while the objects get the settings of changed policies; true = another pass must follow.
  std::weak_ptr<bool> policy_pass;
  std::uint64_t site_revision{0};  ///< of the cluster's role, when its queues last got their settings for it
  std::map<std::string, std::shared_ptr<ExchangeCounts>, std::less<>> exchanges;  ///< those that were published to
  std::shared_ptr<ExchangeCounts> exchange_counts(std::string_view name);
};

/// Whether the feature flag `lasting_transfers` is enabled.
bool has_lasting_transfers(const Broker& broker);
bool binding_exists(const metadata::Catalogue& catalogue, const metadata::BindingDef& def);

/// Owner: one thread. Sessions and queues call in; nothing here blocks.
/// Invariants: 1. every effect of a command has been carried out before its `done` is called, apart from those of a sweep;
///             2. the catalogue changes only in change(), in replace() and in the CatalogueSweeper.
class Broker final : public metadata::CatalogueOwner, private pipe::PipeHost, private QueuesOwner {
 public:
  Broker(BrokerEnv& env, BrokerOptions options);
  ~Broker() override;

  // ---- metadata ----
  const metadata::Catalogue& catalogue() const override { return catalogue_; }
  access::Access& access() { return access_; }
  const BrokerOptions& options() const { return options_; }
  /// For what begins from now on; the keys of tokens and the queues' common memory stay as they are.
  void change_options(BrokerOptions now);
  /// Proposes a command; `done` when it is committed and carried out here, or with the error.
  void apply(const metadata::Command& command, std::function<void(Result<void>)> done, const Requester& requester = {});
  /// Proposes several; one answer, as `apply`. Stops at the first error; what was before it stays.
  void apply_all(std::vector<metadata::Command> commands, std::function<void(Result<void>)> done);
  /// The same in the actor's name, which events and the audit log give.
  void apply_all(std::vector<metadata::Command> commands, std::function<void(Result<void>)> done, const Actor& actor);
  /// `done` when everything given to logs so far is durable.
  void when_durable(std::function<void()> done) { env_.stores().when_durable(std::move(done)); }
  /// A client wants the queue deleted, wherever it lives. The caller has looked whether it may.
  void delete_queue(const std::shared_ptr<QueueEndpoint>& queue, DeleteIf condition, QueueDeleter::Done done);
  QueueDeleter& queue_deleter() { return queue_deleter_; }
  /// Told when the cluster's nodes or its name changed.
  void on_members(std::function<void()> hook) { hooks_.members = std::move(hook); }
  /// The hook is called after each effect of a change of the catalogue, and must not change the catalogue itself.
  void on_effect(std::function<void(const metadata::Effect&)> hook) { hooks_.effect = std::move(hook); }
  /// Start-up: until bring_up(), commands and catalogues are taken without effects.
  void begin_boot() { booting_ = true; }
  /// Makes everything that the catalogue holds; the env recovers the logs of queues.
  void bring_up();

  // ---- metadata::CatalogueOwner
  Result<metadata::Applied> commit(const metadata::Command& command, bool ours) override;
  void replace(metadata::Catalogue next) override;

  // ---- look-up ----
  VhostRuntime* vhost(std::string_view name);
  Queues& queues() { return queues_; }
  const Queues& queues() const { return queues_; }
  /// Null when it does not live here, or is a stream.
  std::shared_ptr<Queue> queue(std::string_view vhost, std::string_view name) const;
  /// The way to a queue, wherever it lives; null when there is none of that name.
  std::shared_ptr<QueueEndpoint> endpoint(std::string_view vhost, std::string_view name) const;
  /// "home node 'n' of durable queue 'q' in vhost 'v' is down or inaccessible".
  std::string home_down_text(const metadata::QueueDef& def) const;
  /// Routes cached at one value stay right until it changes.
  std::uint64_t route_version(const VhostRuntime& vhost) const {
    return vhost.router.version() + (epoch_ << 40);
  }
  /// The policies in force for a queue or exchange (names, merged definition: policy.h). Looked for once after each
  /// change of policies.
  AppliedPolicies policies_for(const metadata::QueueDef& def) const { return policy_choices.of(def); }
  AppliedPolicies policies_for(const metadata::ExchangeDef& def) const { return policy_choices.of(def); }
  /// How long a consumer of this queue may keep a delivery: what the queue or its policy says, else what the
  /// node does; 0 = for ever. Stays right until policy_epoch() changes.
  Millis consumer_timeout(const metadata::QueueDef& def) const;
  std::uint64_t policy_epoch() const { return policy_epoch_; }

  // ---- messages ----
  /// Publishes a message of the broker's own (dead letters, traces, events). Gives the number of
  /// queues it went to; when that is not 0, `publisher` hears when all of them have it, and is let
  /// go of then, or with the broker.
  std::size_t publish_internal(VhostRuntime& vhost, std::string_view exchange,
                               std::span<const std::string> keys, std::string_view props,
                               std::string_view body, std::shared_ptr<Publisher> publisher = {});
  HolderId next_holder() { return next_holder_++; }
  ReplyRegistry& replies() { return replies_; }
  std::string random_name(std::string_view prefix);

  // ---- clients ----
  ClientTable& clients() { return clients_; }
  const ClientTable& clients() const { return clients_; }
  const std::map<std::uint64_t, Client*>& sessions() const { return clients_.all(); }
  FlowControl& flow() { return flow_; }
  NodeMemory& memory() { return memory_; }
  const NodeMemory& memory() const { return memory_; }

  /// Queues and channels of other nodes; its inputs come from the owner.
  pipe::Pipes& pipes() { return pipes_; }
  Alarms& alarms() { return alarms_; }
  Events& events() { return events_; }
  const Failovers& failovers() const { return failovers_; }
  LoginCounts& logins() { return logins_; }
  /// To be called when alarms_ changed.
  void alarms_changed();
  /// What a channel remembers of who may publish where is over.
  void rights_changed() { ++epoch_; }

  // ---- the loop ----
  WorkLine& work() { return turn_.work; }
  /// Does the waiting work as far as the budget of a turn allows. Once per loop turn.
  void end_turn();
  /// Now and then, with the pipes' tick.
  void tick();
  /// Timers; `now` = steady_ms(). next_timer() = when to call again, 0 = no timer.
  void on_time(Millis now);
  Millis next_timer() const;
  /// Journal progress: publishers held back may go on.
  void check_flow();

  Millis wall_ms() const { return env_.wall_ms(); }
  Millis steady_ms() const { return env_.steady_ms(); }
  Logger& log() { return env_.log(); }
  BrokerEnv& env() { return env_; }

  struct Totals {
    std::uint64_t connections_created{0}, connections_closed{0}, channels_created{0},
        channels_closed{0}, queues_created{0}, queues_deleted{0};
    std::uint64_t queues_redeclared{0};  ///< declarations by clients of this node that found an equal queue
    MessageCounts messages;
    /// From a publish to its confirm, as exact as the clock: 4 ms. By type; one that went to several counts for each.
    std::array<Durations, 3> confirm_times;
    std::map<std::string, ProtocolCounts> protocols;  ///< by ProtocolNames::label; an entry is never removed
    QueueExchangeCounts queue_exchanges;
    UnroutableKeys unroutable;
    Redeclarations redeclarations;
    QueueEvents queue_events;
  };
  Totals totals;
  RemovalWatches removal_watches;
  NewTermWaits new_term_waits{*this};
  HabitCensus habit_census{*this};
  mutable PolicyChoices policy_choices;

 private:
  friend class PeerQueues;  // applies what other members decide about their own queues
  friend class CatalogueSweeper;
  metadata::ApplyPacer* pacer() override { return &sweeper_; }
  Result<metadata::Applied> change(const metadata::Command& command, bool tell, bool own);
  // ---- queues that need no agreement (connection_queues.cpp) ----
  Result<void> check_against_own(const metadata::Command& command) const;
  bool decides(const metadata::Command& command) const;
  void decide(metadata::Command command, std::function<void(Result<void>)> done);
  void have_agreed(const metadata::Bind& bind, std::function<void(Result<void>)> done);
  void end_own(std::vector<metadata::QueueUid>& uids);
  void own_wanted(pipe::MemberId member, bool opened) override;
  OwnTaken on_own(pipe::MemberId member, std::string_view command) override;
  void ask_own();
  void own_lost(pipe::MemberId member) override;
  void apply_rest(std::shared_ptr<std::vector<metadata::Command>> all, std::size_t from,
                  std::function<void(Result<void>)> done, const Requester& requester = {});
  // ---- pipe::PipeHost (broker_pipes.cpp) ----
  pipe::LocalQueues& local_queues() override { return queues_; }
  const ClusterView& cluster() const override { return env_; }
  void want_pipe_turn() override;
  void deliver_reply(std::string_view token, MessageView message, const BlockRef& block) override;
  bool reply_known(std::string_view token) override { return replies_.find(token) != nullptr; }
  void node_alarms(const std::string& node, const std::vector<std::string>& resources) override;
  bool on_usage(pipe::MemberId member, std::string_view report) override;
  metadata::SiteRole site_role() const override { return catalogue_.cluster().site.role; }
  void reachable_changed() override { ++epoch_; }
  void window_opened() override;
  MemoryAccount* delivery_account() override { return &memory_.account(MemoryUse::deliveries); }
  MemoryAccount* consumer_account() const override { return &memory_.account(MemoryUse::connections); }
  MemoryAccount* absence_account() const override { return &memory_.account(MemoryUse::absent_nodes); }
  pipe::DeliveryLimits delivery_limits() const override;
  std::string name_of(pipe::MemberId member) override;
  Millis pipe_now() const override { return env_.steady_ms(); }
  Millis pipe_wall_ms() const override { return env_.wall_ms(); }
  Logger& pipe_log() override { return env_.log(); }
  void tell_alarms();
  // ---- QueuesOwner ----
  void want_turn() override { env_.want_turn(); }
  QueueSettings settings_for(const metadata::QueueDef& def) const override;
  void apply_changed_settings(metadata::QueueUid uid) override;
  Departure depart(QueueEndpoint& queue, const Delivery& message, DeathReason reason, bool tell,
                   std::span<const metadata::QueueUid> awaited) override;
  Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const override { return holding_.due_ms(queue, message); }
  MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const override { return holding_.key_of(queue, message); }
  bool holds_queues() const override { return alarms_.has_holds(); }
  bool has_other_members() const override { return catalogue_.members().size() > 1; }
  bool has_lasting_transfers() const override;
  bool has_fair_delivery_limit() const override;
  void note_given_up(const metadata::QueueDef& def) override;
  bool keeps_held_letters(metadata::QueueUid uid) const override;
  void fed_held_queue(metadata::QueueUid source, metadata::QueueUid target) override;
  void size_changed(metadata::QueueUid uid) override;
  std::shared_ptr<QueueEndpoint> find_vacancy(metadata::QueueUid uid) override { return queue_deleter_.vacancies().find(uid); }
  void may_owe(metadata::QueueUid uid) override { queue_deleter_.inquiries().note_debtor(uid); }
  bool may_have_missed_deletion(const metadata::QueueDef& def) const override { return queue_deleter_.notices().may_have_missed(def); }
  bool is_counted_by_deletion(metadata::QueueUid uid) const override { return queue_deleter_.notices().is_counted(uid); }
  void unused(metadata::QueueUid uid) override { queue_deleter_.end_unused(uid); }
  const metadata::QueueDef* listed(metadata::QueueUid uid) const override { return catalogue_.find_queue(uid); }
  PublishDigest digest_of(const MessageView& message, PublisherTraits traits) const override {
    return publish_digest(message, {traits, options().stamp_time.has_value(), options().stamp_node.has_value(), has_lasting_transfers()});
  }
  bool awaits_letters_of(metadata::QueueUid uid) const override { return queue_deleter_.debts().is_awaited(uid); }
  void left(metadata::QueueUid uid) override { queue_deleter_.left(uid); }
  std::vector<std::uint64_t> member_ids() const override;
  bool is_ending(metadata::QueueUid uid) const override { return queue_deleter_.state(uid) != QueueDeleter::State::open; }
  void leader_changed(const metadata::QueueDef& def, const FormerLeader& former, std::uint64_t to, std::uint64_t term) override;

  void when_judged(metadata::QueueUid uid, std::function<void()> done) override { queue_deleter_.when_gone(uid, std::move(done)); }
  void await_letters(metadata::QueueUid uid, QueueDebts::Done done) override { queue_deleter_.debts().wait(uid, std::move(done)); }
  void count_debts(std::string_view removal, std::function<void(std::uint64_t)> done) override;
  void end_queue(metadata::QueueUid uid, DeleteIf condition,
                 std::function<void(const QueueDeletion&)> done) override {
    queue_deleter_.end_if(uid, condition, std::move(done));
  }
  /// As BrokerEnv::propose, but behind the dead letters that the commands could take a route from.
  void propose(std::vector<metadata::Command> commands, std::function<void(std::vector<Result<void>>)> done,
               const Requester& requester);
  void carry_out(const std::vector<metadata::Effect>& effects, bool tell);
  void on(const metadata::VhostPut& effect);
  void on(const metadata::VhostDeleted& effect);
  void on(const metadata::ExchangePut& effect);
  void on(const metadata::ExchangeDeleted& effect);
  void on(const metadata::QueuePut& effect);
  void on(const metadata::QueueDeleted& effect);
  void on(const metadata::BindingPut& effect);
  void on(const metadata::BindingDeleted& effect);
  void on(const metadata::PoliciesChanged& effect);
  void on(const metadata::UserChanged& effect);
  void on(const metadata::ParametersChanged& effect);
  void on(const metadata::MembersChanged& effect);
  void appear(const metadata::QueueDef& def);
  struct PolicyChange {
    metadata::VhostWalk<> queues, exchanges;
  };
  bool apply_policies(PolicyChange& change, std::size_t most);
  bool apply_policies_to(metadata::QueueUid uid);
  std::optional<std::string> alternate_for(const metadata::ExchangeDef& def) const;

  NodeMemory memory_;
  BrokerEnv& env_;
  struct Turn {
    WorkLine work;
    bool pipes_due{false};
  };
  Turn turn_{WorkLine([this] { env_.want_turn(); })};
  BrokerOptions options_;
  metadata::Catalogue catalogue_;
  access::Access access_;
  std::map<std::string, std::shared_ptr<VhostRuntime>, std::less<>> vhosts_;
  HoldingExchanges holding_{*this, env_};
  Alarms alarms_{*this};  // before the queues, which report their sizes to the end
  Queues queues_;
  ClientTable clients_{*this};
  FlowControl flow_{*this};
  struct Hooks {
    std::function<void()> members;
    std::function<void(const metadata::Effect&)> effect;
  } hooks_;
  HolderId next_holder_{1};
  std::uint64_t epoch_{1};
  std::uint64_t policy_epoch_{1};
  bool booting_{false};
  ReplyRegistry replies_;
  pipe::Pipes pipes_{*this, {}};
  Events events_{*this};
  LoginCounts logins_;
  Failovers failovers_;
  QueueDeleter queue_deleter_{*this};
  CatalogueSweeper sweeper_{*this};
};

}  // namespace warren::broker
