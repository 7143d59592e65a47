#pragma once
// All queues as this node sees them: the queues that it serves, the queues of other members, and
// the leaders of replicated queues. Pure. Owner: the broker's thread.

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/memory/node_memory.h"
#include "base/turn/sliced_walk.h"
#include "base/turn/work_line.h"
#include "cluster/metadata/types.h"
#include "node/queues/group/former_leaders.h"
#include "node/queues/group/group_queue.h"
#include "node/queues/group/leaderless_queues.h"
#include "node/queues/group/leaderships.h"
#include "node/queues/group/waiting_queues.h"
#include "node/queues/node_contacts.h"
#include "node/queues/pipe/pipes.h"
#include "node/queues/queue/memory/memory_budget.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/queue_stores.h"
#include "node/queues/queue/served_queue.h"
#include "node/queues/queue_faults.h"
#include "node/queues/queue_pumps.h"
#include "node/queues/queue_review.h"
#include "node/queues/queues_owner.h"
#include "node/queues/stream/stream_routes.h"
#include "node/queues/timers.h"
#include "node/queues/transfer_sender.h"

namespace warren::broker {

class HomedQueue;

/// Invariants: 1. served() holds the catalogue's queues that exist only on this node, and those
/// that this node leads; 2. each queue is in one of three tables: replicated, remote, or only
/// served here.
class Queues final : public QueueHost,
                     public pipe::LocalQueues,
                     private GroupQueueHost,
                     private LeadershipHost {
 public:
  struct Links {
    QueuesOwner& owner;
    const ClusterView& cluster;
    const Clock& clock;
    Logger& log;
    QueueStores& stores;
    pipe::Pipes& pipes;
    const QueueOptions& options;  ///< reread on each use
    std::uint64_t self;           ///< this member; 0 = alone, every queue is here
    const std::size_t& memory;    ///< the limit for all queues' bodies; reread on each tick
    NodeMemory& node_memory;
    WorkLine& work;
  };
  explicit Queues(const Links& links);

  // ---- look-up
  using Served = std::map<metadata::QueueUid, std::shared_ptr<ServedQueue>>;
  const Served& served() const { return served_; }
  std::shared_ptr<ServedQueue> served(metadata::QueueUid uid) const;
  /// Like served(), but returns null for a stream.
  std::shared_ptr<Queue> queue(metadata::QueueUid uid) const;
  /// The endpoint of a queue on any node; null if no queue has this uid.
  std::shared_ptr<QueueEndpoint> endpoint(metadata::QueueUid uid) const;
  /// True when the only copy of this queue is kept by this node.
  bool is_home(const metadata::QueueDef& def) const {
    return !def.moves() && (def.home == 0 || def.home == links_.self);
  }
  /// The member that leads a replicated queue, as far as this node knows; 0 = none.
  std::uint64_t leader_of(metadata::QueueUid uid) const;
  /// As QueueProxy::term; 0 for any other queue.
  std::uint64_t term_of(metadata::QueueUid uid) const;
  /// The replicated queues without a known leader.
  const std::set<metadata::QueueUid>& leaderless() const { return leaderless_.all(); }
  std::size_t replicated_count() const { return groups_.size(); }
  /// The queues that have been leaderless for less than `ms`. Empty if thousands of queues are
  /// leaderless.
  std::vector<metadata::QueueUid> awaiting_leader(Millis ms) const;

  /// The queues and copies that are out of service.
  QueueFaults& faults() { return faults_; }
  const QueueFaults& faults() const { return faults_; }

  // ---- catalogue changes
  /// Adds the queue, or updates it when its replicas have changed.
  void put(const metadata::SharedQueueDef& kept);
  void drop(const metadata::QueueDef& def);

  // ---- this member's replicas
  /// This member has become the leader of the queue's group in `term`.
  void won(metadata::QueueUid uid, std::uint64_t term);
  /// This member has lost the leadership.
  void deposed(metadata::QueueUid uid);

  // ---- turns and time, in this order within a turn
  void begin_pumps();
  void go_on();
  /// Timers; next_timer() = when to call again, 0 = no timer.
  void on_time(Millis now);
  Millis next_timer() const;
  void tick_leaderships();  ///< call often
  void tick();              ///< call periodically
  /// Makes every queue page out while their total exceeds the budget. Call it periodically; active
  /// queues also do this themselves.
  void relieve_memory();

  // ---- bytes in flight
  /// The unanswered bytes on their way to the disc and to other members.
  std::uint64_t waiting_bytes() const;
  /// The bytes that may be in flight to one other member, or to all leaderless queues, before their
  /// publishers are blocked.
  std::uint64_t share_bytes() const;
  /// Whether too many bytes are waiting for this queue, because it has no leader or required
  /// replicas are absent.
  bool holds_publishers(metadata::QueueUid uid, std::uint64_t limit) const;
  /// Whether some waiting publishes have found a leader since the previous call.
  bool take_leader_found() { return std::exchange(unsent_.has_shrunk, false); }
  /// Resumes the queues that were holding back dead letters, if there is room again.
  void release_departures();
  TransferSender& sender() { return sender_; }

  // ---- figures
  /// For the sampler. While `watched` is set, take_changed() returns the queues that were added,
  /// removed, or changed since ServedQueue::looked_at(). A queue may be listed more than once.
  void watch(bool watched);
  std::vector<metadata::QueueUid> take_changed() { return std::exchange(changed_, {}); }
  /// The counters of queues that were deleted or moved to another leader, by queue type.
  using Former = std::array<QueueCounters, 3>;
  const Former& former() const { return former_; }
  /// The number of leaderships that this node has taken over.
  std::uint64_t leads_taken() const { return leaderships_.count_won(); }

 private:
  // ---- PeerView
  const ClusterView& cluster() const override { return links_.cluster; }
  bool is_silent(std::uint64_t member) const override {
    return is_disconnected(member) || (member != links_.self && cluster().suspects(member));
  }
  bool is_disconnected(std::uint64_t member) const override {
    return member != links_.self && !links_.pipes.answers(member);
  }
  // ---- QueueHost
  Millis wall_ms() const override { return links_.clock.wall_ms(); }
  Millis steady_ms() const override { return links_.clock.steady_ms(); }
  TurnBudget& turn_budget() override { return links_.work.budget(); }
  void apply_changed_settings(metadata::QueueUid uid) override {
    links_.owner.apply_changed_settings(uid);
  }
  void want_pump(QueueEndpoint& queue) override;
  void want_timer(QueueEndpoint& queue, Millis at) override;
  void dead_letter(QueueEndpoint& queue, const Delivery& message, DeathReason reason) override {
    sender_.send(queue, message, reason);
  }
  bool dead_letter_awaited(QueueEndpoint& queue, const Delivery& message,
                           DeathReason reason) override {
    return sender_.send_awaited(queue, message, reason);
  }
  void flush_dead_letters() override { sender_.flush(); }
  bool takes_dead_letters(QueueEndpoint& queue) override;
  bool holds_back(QueueEndpoint& queue) override;
  bool awaits_metadata(QueueEndpoint& queue, const std::string* exchange) override {
    return sender_.awaits_metadata(queue.def(), exchange);
  }
  bool holds_queues() const override { return links_.owner.holds_queues(); }
  bool has_other_members() const override { return links_.owner.has_other_members(); }
  bool keeps_held_letters(metadata::QueueUid uid) const override {
    return links_.owner.keeps_held_letters(uid);
  }
  std::string route_of_due(QueueEndpoint& queue, Position position,
                           const MessageView& message) override {
    return sender_.route_of_due(queue, position, message);
  }
  void dead_letter_kept(QueueEndpoint& queue, const Delivery& message,
                        DeathReason reason) override {
    sender_.send_kept(queue, message, reason);
  }
  std::shared_ptr<QueueEndpoint> find_target(metadata::QueueUid uid) const override {
    auto queue = endpoint(uid);
    return queue ? queue : links_.owner.find_vacancy(uid);
  }
  bool send_parcel(QueueEndpoint& queue, const Delivery& parcel,
                   const ParcelAttempt& attempt) override {
    return sender_.send_parcel(queue.def().uid, parcel, attempt);
  }
  bool has_lasting_transfers() const override { return links_.owner.has_lasting_transfers(); }
  bool has_fair_delivery_limit() const override { return links_.owner.has_fair_delivery_limit(); }
  void note_given_up(const metadata::QueueDef& def) override { links_.owner.note_given_up(def); }
  bool may_repeat_letters(metadata::QueueUid uid) const override { return sender_.may_repeat(uid); }
  bool is_deleted(metadata::QueueUid uid) const override {
    return links_.owner.listed(uid) == nullptr && cluster().freshness().is_current;
  }
  /// The uids of the cluster ascend in the order of its log.
  bool knows_later_queue(metadata::QueueUid uid) const override {
    return groups_.upper_bound(uid) != groups_.end();
  }
  Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const override {
    return links_.owner.due_ms(queue, message);
  }
  MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const override {
    return links_.owner.key_of(queue, message);
  }
  PublishDigest digest_of(const MessageView& message, PublisherTraits traits) const override {
    return links_.owner.digest_of(message, traits);
  }
  void may_owe(metadata::QueueUid uid) override { links_.owner.may_owe(uid); }
  void want_delete(QueueEndpoint& queue, std::string_view) override {
    links_.owner.unused(queue.def().uid);
  }
  std::optional<std::uint64_t> member_of(HolderId holder) const override {
    return holder < kHoldersPerSession ? links_.self : contacts_.member_of(holder);
  }
  Millis default_grace_ms() const override { return links_.options.consumer_grace_ms; }
  bool refuses_client(const metadata::QueueDef& def, const PublishBatch& batch,
                      std::span<const RecordRef> records) const override;
  MemoryAccount* delayed_messages_account() override {
    return &links_.node_memory.account(MemoryUse::delayed_messages);
  }
  MemoryAccount* message_groups_account() override {
    return &links_.node_memory.account(MemoryUse::message_groups);
  }
  MemoryAccount* fingerprints_account() override {
    return &links_.node_memory.account(MemoryUse::fingerprints);
  }
  void free_in_steps(const std::function<bool()>& step) override;
  void post(const std::function<void()>& task) override;
  void on_fault(metadata::QueueUid uid, const std::string& cause) override {
    faults_.report(uid, cause);
  }
  QueuePages* pages() override { return links_.stores.pages(); }
  void figures_changed(metadata::QueueUid uid) override {
    if (watched_) changed_.push_back(uid);
    links_.owner.size_changed(uid);
  }

  // ---- pipe::LocalQueues
  std::shared_ptr<ServedQueue> local_queue(metadata::QueueUid uid) override { return served(uid); }
  bool is_standby() const override;
  bool led_elsewhere(metadata::QueueUid uid) const override {
    return groups_.contains(uid) && !served_.contains(uid);
  }
  std::vector<std::pair<metadata::QueueUid, std::uint64_t>> led(metadata::QueueUid behind,
                                                                std::size_t most) const override {
    return leaderships_.led(behind, most);
  }
  void on_leads(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  void on_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  void on_attach(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term,
                 Attachment attachment) override;
  void on_who_leads(pipe::MemberId member, metadata::QueueUid uid) override;
  void on_fault_notice(pipe::MemberId member, metadata::QueueUid uid,
                       const FaultNotice& notice) override {
    faults_.on_notice(member, uid, notice);
  }
  void on_session_lost(pipe::MemberId member) override;
  void on_session_opened(pipe::MemberId member, std::uint64_t incarnation, HolderId first) override;
  void note_running() override { contacts_.note_running(steady_ms()); }
  void on_session_changed(pipe::MemberId member) override;
  void on_process_ended(pipe::MemberId member) override;
  void revoke_end(pipe::MemberId member) override { contacts_.revoke_end(member); }
  // ---- ProxyHost
  void want_proxy_pump(metadata::QueueUid uid, Millis at) override;
  void note_consumed(const metadata::QueueDef& def) override;
  void attach(std::uint64_t leader, metadata::QueueUid uid, std::uint64_t term,
              Attachment attachment) override;
  Millis consumer_grace_ms(const metadata::QueueDef& def) const override;
  Millis cancel_after_ms() const override;
  MemoryAccount* delivery_account() override {
    return &links_.node_memory.account(MemoryUse::deliveries);
  }
  const Interruptions& interruptions() const override { return contacts_.interruptions(); }
  // ---- GroupQueueHost
  Origin origin() const override { return {links_.self, links_.pipes.incarnation(), 0}; }
  bool is_overdue(metadata::QueueUid uid, Millis since) const override;
  void ask_who_leads(metadata::QueueUid uid) override;
  WaitingQueues& waiting_queues() override { return waiting_; }
  void waiting_for_leader(std::int64_t bytes) override;
  void leader_serves(const metadata::QueueDef& def, const FormerLeader& former,
                     std::uint64_t member, std::uint64_t term) override;
  void want_ticks(metadata::QueueUid uid) override { proxies_.ticking.insert(uid); }
  void want_tick_soon(metadata::QueueUid uid) override;
  void leader_lost(metadata::QueueUid uid) override { leaderless_.add(uid); }
  void leader_found(metadata::QueueUid uid, Millis pause) override;
  void reachable_changed() override { links_.owner.reachable_changed(); }
  // ---- LeadershipHost
  std::vector<pipe::MemberId> heard() const override;
  std::vector<pipe::MemberId> possibly_alive() const override;
  void tell_leads(metadata::QueueUid uid, std::uint64_t term) override {
    links_.pipes.tell_leads(uid, term);
  }
  void tell_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  std::shared_ptr<ServedQueue> make_queue(metadata::QueueUid uid, std::uint64_t term,
                                          std::vector<Holding>& holdings) override;
  void served(ServedQueue& queue, std::uint64_t term) override;

  std::shared_ptr<GroupQueue> group(metadata::QueueUid uid) const;
  std::shared_ptr<QueueProxy> proxy(metadata::QueueUid uid) const;
  std::vector<std::shared_ptr<HomedQueue>> consumed_at(pipe::MemberId home) const;
  bool pump_next_proxy();
  WaitingQueues::Links waiting_links();
  void add_group(const metadata::SharedQueueDef& def);
  void drop_group(const metadata::QueueDef& def);
  void keep_or_drop_copy(const metadata::QueueDef& def);
  void make_local(const metadata::SharedQueueDef& def);
  void renew_local(metadata::QueueUid uid);
  std::shared_ptr<ServedQueue> make_led_queue(metadata::QueueUid uid, std::uint64_t term,
                                              std::vector<Holding>& holdings);
  void remember(const ServedQueue& former);
  void tell_lead_news();
  void shrink_idle();
  void keep_bodies_within_budget();
  void follow_memory_limit();

  /// The leadership changes since the last log line. They are summarised, because a node may take
  /// over thousands at once.
  struct LeadNews {
    std::size_t served{0}, lost{0};
    std::uint64_t messages{0}, held{0};
    std::string first;  ///< one of them
  };

  const Links links_;
  TransferSender sender_{*this,        links_.owner, links_.cluster,
                         links_.clock, links_.log,   links_.work};
  MemoryBudget budget_;  // declared before the queues, whose destructors use it
  StreamRoutes stream_routes_;
  NodeContacts contacts_;
  Served served_;
  std::map<metadata::QueueUid, std::shared_ptr<HomedQueue>> remotes_;
  std::map<metadata::QueueUid, std::shared_ptr<GroupQueue>> groups_;
  LeaderlessQueues leaderless_{links_.self};
  WaitingQueues waiting_{waiting_links()};
  /// The proxies in remotes_ and groups_ that wait for an event.
  struct WaitingProxies {
    std::set<metadata::QueueUid> ticking;
    std::set<metadata::QueueUid> soon;      // the subset of `ticking` that is due in the next turn
    std::deque<metadata::QueueUid> pumped;  // the lane WorkLane::proxies
    Timers timers;
    std::set<std::pair<pipe::MemberId, metadata::QueueUid>>
        consumed;  // they follow their home's sessions
  };
  WaitingProxies proxies_;
  struct Round {
    metadata::QueueUid ticked{0}, shrunk{0};  // of proxies_.ticking, of served_
    QueueReview review;
  };
  Round came_to_;  // where the last tick stopped
  /// Members whose sessions have ended, each with the last group that has been notified.
  std::vector<std::pair<pipe::MemberId, metadata::QueueUid>> lost_sessions_;
  /// Leader and term of queues that this node does not know yet.
  std::map<metadata::QueueUid, std::pair<pipe::MemberId, std::uint64_t>> early_leaders_;
  struct Unsent {
    std::uint64_t bytes{0};  // of publishes that wait for a leader, or for their turn
    bool has_shrunk{false};
  };
  Unsent unsent_;
  Leaderships leaderships_{*this, links_.work, links_.self, links_.options};
  FormerLeaders former_leaders_{links_.cluster, links_.clock};
  LeadNews lead_news_;
  bool watched_{false};
  std::vector<metadata::QueueUid> changed_;
  Former former_{};
  Timers timers_;
  SlicedWalk<Served> trim_walk_;
  QueuePumps pumps_;
  QueueFaults faults_;
};

}  // namespace warren::broker
