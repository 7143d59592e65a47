#pragma once
// A queue with several copies as the clients of this node see it: one endpoint for ever, whoever leads. It remembers
// what the leader has not answered and what clients hold, and tells a new leader. Architecture §7, reliability B.10.
// Pure. Owner: the broker's thread.

#include "base/lazy_container.h"
#include "node/queues/group/waiting_queues.h"
#include "node/queues/pipe/pipes.h"
#include "node/queues/queue/held.h"
#include "node/queues/queue/queue_api.h"

#include <boost/container/deque.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace warren::broker {

class PendingReturns;

/// What such a queue needs of its broker.
class GroupQueueHost {
 public:
  virtual ~GroupQueueHost() = default;
  virtual Millis steady_ms() const = 0;
  /// This node as publishers are known by: sequence 0.
  virtual Origin origin() const = 0;
  /// Whether clients have waited long enough for a queue that has had no leader `since` then.
  virtual bool is_overdue(metadata::QueueUid uid, Millis since) const = 0;
  /// Whether the member has been silent for too long.
  virtual bool suspects(std::uint64_t member) const = 0;
  /// Asks all members who leads, which also hurries the election.
  virtual void ask_who_leads(metadata::QueueUid uid) = 0;
  virtual WaitingQueues& waiting_queues() = 0;
  /// The next publish that the leader gets is number `first`: those left out have their answers.
  virtual void go_on_at(std::uint64_t leader, metadata::QueueUid uid, std::uint64_t term, std::uint64_t first) = 0;
  /// So many bytes more, or fewer, wait for a leader or for their turn.
  virtual void waiting_for_leader(std::int64_t bytes) = 0;
  /// The queue is served by `to` since `term`, `pause` after this node lost `from`.
  virtual void leader_changed(const metadata::QueueDef& def, std::uint64_t from, std::uint64_t to, std::uint64_t term, Millis pause) = 0;
  /// Calls GroupQueue::tick() now and then, until it says that it has nothing left to wait for.
  virtual void want_ticks(metadata::QueueUid uid) = 0;
  /// Calls GroupQueue::tick() with the next turn.
  virtual void want_tick_soon(metadata::QueueUid uid) = 0;
  /// The queue is not served from now on.
  virtual void leader_lost(metadata::QueueUid uid) = 0;
  /// The queue is served again after `pause`.
  virtual void leader_found(metadata::QueueUid uid, Millis pause) = 0;
  /// GroupQueue::reachable has another answer.
  virtual void reachable_changed() = 0;
};

/// The way to a leader.
struct LeaderWay {
  std::shared_ptr<QueueEndpoint> queue;
  std::shared_ptr<pipe::RemoteQueue> remote;  ///< the pipe at the end of that way; null when this node leads
};

/// Invariants: 1. outbox_ holds every publish without an answer, in the order of their numbers; 2. a delivery is in its
/// holder's ring from when the client gets it until it is settled; 3. a client hears each answer once, and nothing of a
/// change of leader but a pause.
class GroupQueue final : public QueueEndpoint, private Publisher {
 public:
  GroupQueue(metadata::SharedQueueDef def, GroupQueueHost& host);
  ~GroupQueue() override;

  // ---- who leads
  /// `member` leads since `term`. What it has to know of our clients; nothing when that is no news.
  std::optional<Attachment> on_leads(std::uint64_t member, std::uint64_t term, LeaderWay way);
  /// It serves: everything without an answer goes to it. `queue`: when this node leads.
  void on_serves(std::uint64_t member, std::uint64_t term, const std::shared_ptr<QueueEndpoint>& queue);
  /// What that member was told, or told us, does not hold any more.
  void on_session_lost(std::uint64_t member) {
    if (member != leader_ || (attached_ && !serving_)) return;
    lose_leader();  // perhaps a call that the session failed has heard of it already
    out_of_touch_ = true;
  }
  /// Its queue on this node has ended; the next leader, perhaps this node again, says so itself.
  void on_deposed(std::uint64_t self) {
    if (leader_ == self) lose_leader();
  }
  /// Now and then. False: there is nothing to wait for.
  bool tick();
  void on_deleted();

  // ---- as WaitingQueues::Links
  bool on_admitted(QueueTurn line);
  void on_place_expired();

  /// Who serves the queue, or did until this node lost touch with it; 0 = nobody.
  std::uint64_t leader() const { return serving_ || out_of_touch_ ? leader_ : 0; }
  /// Bytes of publishes that a leader elsewhere has not answered. It may wait for copies that are away.
  std::uint64_t unanswered_bytes() const {
    return serving_ && way_.remote ? static_cast<std::uint64_t>(outbox_.bytes) : 0;
  }
  Millis leaderless_ms() const { return serving_ ? 0 : host_.steady_ms() - since_; }

  // ---- QueueEndpoint
  const metadata::QueueDef& def() const override { return *def_; }
  const metadata::SharedQueueDef& kept_def() const { return def_; }
  bool reachable() const override { return !given_up_ || !host_.is_overdue(def_->uid, since_); }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override;
  void subscribe(ConsumerSpec spec, ConsumerSink& sink, std::function<void(QueueError)> done) override;
  void unsubscribe(HolderId holder, std::function<void()> done) override;
  void resume(HolderId holder) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {}) override;
  void release(HolderId holder) override;
  void purge(std::function<void(Asked<std::uint64_t>)> done) override;
  void ask_settled(std::function<void(Asked<bool>)> done) override;
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override;
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override;
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override;
  void touched() override;
  void set_paused(bool paused) override;

  void check_invariants() const;

 private:
  struct Sending {
    std::uint64_t sequence;
    PublishBatchRef batch;             ///< the channel's; null = answered
    std::vector<RecordRef> records;
    PublishBatchRef sent;              ///< ours, under way to the leader
    bool is_parked{false};             ///< it waits out an outage, and the batch's watcher counts its bytes
  };
  /// Stands between the leader and a channel.
  class Relay final : public ConsumerSink {
   public:
    explicit Relay(GroupQueue& queue) : queue_(queue) {}
    bool can_take() const override { return queue_.remembers_more() && sink->can_take(); }
    std::uint64_t room() const override { return sink->room(); }
    bool has_memory_for(std::size_t bytes, const Block* block) override {
      return sink->has_memory_for(bytes, block);
    }
    void deliver(const Delivery& delivery) override;
    void cancelled() override { queue_.lose_leader(); }
    void activated() override;
    void deactivated() override;
    void starts_at(Position position) override { next = position; }

    std::optional<ConsumerSpec> spec;  ///< nothing: only holds deliveries
    ConsumerSink* sink{nullptr};
    std::function<void(QueueError)> asked;  ///< of a subscribe without an answer
    HeldRing held;
    Position next{0};         ///< behind the last delivery; 0 = none came
    bool active{false};       ///< the single active consumer, as the last leader said that had it, or the exclusive one
    bool told_active{false};  ///< this leader did

   private:
    GroupQueue& queue_;
  };
  /// The end of a delivery, or of all that a holder has (position 0).
  struct Ending {
    HolderId holder;
    Position position;
    Settle how;
    std::string headers{};
  };
  /// Waits for a leader until the queue is given up.
  struct Waiting {
    HolderId holder;  ///< of a get, which ends with it; else 0
    std::function<void()> again;
    std::function<void()> give_up;
  };

  void on_settled(PublishBatch& batch) override;
  void send(Sending& sending);
  void send_unsent();
  void repeat_requests();
  bool has_unsent() const { return !outbox_.all.empty() && outbox_.all.back().batch && !outbox_.all.back().sent; }
  /// Whether requests can go to a leader. If so, the publishes before them have gone.
  bool is_ready_for_requests();
  bool refuses();
  void enter_line(QueueTurn line);
  void leave_line();
  void wait_for_turn();
  void answer(Sending& sending, std::span<const std::uint32_t> rejected);
  void lose_leader();
  void leave_way();
  void attach_consumer(HolderId holder, Relay& relay);
  ConsumerSink* forget_consumer(HolderId holder, Relay& relay);
  bool is_stream() const { return def_->type == metadata::QueueType::stream; }
  Relay& relay_of(HolderId holder);
  void drop_if_idle(HolderId holder);
  void forget_at_lost(HolderId holder);
  void wait(std::function<void()> again, std::function<void()> give_up, HolderId holder = 0);
  template <class T>
  void ask(void (QueueEndpoint::*question)(std::function<void(Asked<T>)>), std::function<void(Asked<T>)> done);
  /// Acknowledgements are remembered until the group has them; who gets ahead of it by too many waits.
  bool remembers_more() const { return settled_.size() + asked_.settled.size() + asked_.returns_weight < kSettledMost; }
  /// What a client acknowledged, got without acknowledging, or rejected.
  void remember_settled(Position position, std::uint32_t body_bytes, HolderId holder = 0);
  /// Calls `add(PendingReturns&)`, unless the queue keeps no returns.
  template <class Add>
  void remember_returns(const Add& add);
  void reject_again();
  void ask_for_settled();
  void forget_asked();
  void fail_publishes();
  void answer_subscribes();
  std::int64_t bytes_of(const Sending& sending) const;
  Sending* sending_from(std::uint64_t sequence);

  const metadata::SharedQueueDef def_;
  GroupQueueHost& host_;
  std::uint64_t leader_{0}, term_{0};
  std::uint64_t served_by_{0};  ///< last
  LeaderWay way_;
  bool attached_{false};  ///< the leader has heard, or will hear, of our clients
  bool serving_{false};   ///< and takes what we send
  bool out_of_touch_{false};  ///< it did, and its session has ended
  bool given_up_{false};
  bool deleted_{false};
  bool sending_again_{false};
  bool had_consumer_{false};
  QueueTurn turn_{QueueTurn::none};
  std::uint64_t epoch_{0};  ///< grows with each leader won or lost: later answers of a former one mean nothing
  Millis since_;            ///< without a leader
  Millis asked_who_leads_{0};

  std::uint64_t next_sequence_{1};
  std::uint64_t awaited_{1};  ///< the number that the leader takes next; it refuses all others
  template <class T>
  using Queued = LazyContainer<boost::container::deque<T>>;  // std::deque costs half a KiB as soon as it is there
  struct Outbox {
    Queued<Sending> all;
    std::size_t answered{0};  ///< of them
    std::int64_t bytes{0};    ///< of the others
    bool is_replaying{false};  ///< the publishes of an outage are being sent, one slice in each turn
  };
  Outbox outbox_;
  LazyContainer<std::map<HolderId, std::unique_ptr<Relay>>> relays_;
  static constexpr std::size_t kSettledMost = 1 << 17;
  std::vector<Holding> settled_;   ///< done with, and perhaps only the leader knows
  struct Question {
    std::vector<Holding> settled;  ///< the same, and the leader is to say when the group has them
    Millis forget_at{0};           ///< these, since the leader cannot say it; 0 = it can
    bool open{false};
    std::shared_ptr<PendingReturns> returns;  ///< null = none; they know which of them the question covers
    std::size_t returns_weight{0};            ///< PendingReturns::weight()
    bool in_doubt{false};          ///< since the last ask_settled(), a leader may have ignored a settlement
    Position inherited_below{0};   ///< clients may hold such deliveries of a former leader or session
  };
  Question asked_;
  LazyContainer<std::vector<Ending>> endings_;  ///< told the leader, who still listens to others, that a client has them: untrue since
  Queued<Waiting> waiting_;
};

}  // namespace warren::broker
