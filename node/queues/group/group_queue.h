#pragma once
// A queue with several copies as the clients of this node see it: one endpoint for ever, whoever leads. It remembers
// what the leader has not answered and what clients hold, and tells a new leader.
// Pure. Owner: the broker's thread.

#include "base/lazy_container.h"
#include "node/queues/group/waiting_queues.h"
#include "node/queues/handover/queue_proxy.h"
#include "node/queues/queue/queue_api.h"

#include <boost/container/deque.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace warren::broker {

/// What such a queue needs of its broker.
class GroupQueueHost : public ProxyHost {
 public:
  /// This node as publishers are known by: sequence 0.
  virtual Origin origin() const = 0;
  /// Whether clients have waited long enough for a queue that has had no leader `since` then.
  virtual bool is_overdue(metadata::QueueUid uid, Millis since) const = 0;
  /// Asks all members who leads, which also hurries the election.
  virtual void ask_who_leads(metadata::QueueUid uid) = 0;
  virtual WaitingQueues& waiting_queues() = 0;
  /// So many bytes more, or fewer, wait for a leader or for their turn.
  virtual void waiting_for_leader(std::int64_t bytes) = 0;
  /// The queue is served by `member` since `term`. `former` is GroupQueue::former_leader() of the moment before.
  virtual void leader_serves(const metadata::QueueDef& def, const FormerLeader& former, std::uint64_t member, std::uint64_t term) = 0;
  /// Calls GroupQueue::tick() with the next turn.
  virtual void want_tick_soon(metadata::QueueUid uid) = 0;
  /// The queue is not served from now on.
  virtual void leader_lost(metadata::QueueUid uid) = 0;
  /// The queue is served again after `pause`.
  virtual void leader_found(metadata::QueueUid uid, Millis pause) = 0;
  /// GroupQueue::reachable has another answer.
  virtual void reachable_changed() = 0;
};

/// Invariants: 1. outbox_ holds every publish without an answer, in the order of their numbers; 2. a client hears each
/// answer once, and nothing of a change of leader but a pause.
class GroupQueue final : public QueueProxy, private Publisher {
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
  void on_out_of_service(std::uint64_t term) override;
  void on_back_in_service() override;
  bool tick() override;
  /// Returns true if the queue has so many consumers that they are left to cancel_some().
  bool on_deleted();
  /// Returns false when all consumers of the deleted queue are cancelled.
  bool cancel_some();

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
  /// The member that has last served this node, without the cause of its fall.
  FormerLeader former_leader() const { return {.member = served_by_, .term = served_term_, .pause_ms = leaderless_ms()}; }

  // ---- QueueEndpoint
  bool reachable() const override { return !given_up_ || (!is_out_of_service_ && !host_.is_overdue(def_->uid, since_)); }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override;
  void subscribe(ConsumerSpec spec, ConsumerSink& sink, std::function<void(QueueError)> done) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  void release(HolderId holder) override;
  void purge(const PendingRequest& request, std::function<void(Asked<std::uint64_t>)> done) override;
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
    std::vector<RecordRef> records;    ///< empty if they were refused for being late
    PublishBatchRef sent;              ///< ours, under way to the leader
    bool is_parked{false};             ///< it waits out an outage, and the batch's watcher counts its bytes
  };
  /// Waits for a leader until the queue is given up.
  struct Waiting {
    HolderId holder;  ///< of a get, which ends with it; else 0
    std::function<void()> again;
    std::function<void()> give_up;
  };

  void on_settled(PublishBatch& batch) override;
  bool drop_late_publishes();
  bool has_lost_leader() const;
  bool suspects_leader() const { return way_.remote && host_.cluster().suspects(leader_); }
  void send(Sending& sending);
  void send_unsent();
  void repeat_requests();
  bool has_unsent() const { return !outbox_.all.empty() && outbox_.all.back().batch && !outbox_.all.back().sent; }
  /// Whether requests can go to a leader. If so, the publishes before them have gone.
  bool is_ready_for_requests();
  bool refuses();
  void give_up();
  void enter_line(QueueTurn line);
  void leave_line();
  void wait_for_turn();
  void answer(Sending& sending, std::span<const std::uint32_t> rejected);
  void lose_leader() override;
  void leave_way(bool drains = false);
  /// Calls `send(on_answer)` when a leader serves, and again at the next leader if that one is lost, as far as `pending` allows.
  template <class Answer, class Send>
  void send_to_leader(const PendingRequest& pending, HolderId holder, Send send, std::function<void(const Answer&)> done);
  void wait(std::function<void()> again, std::function<void()> give_up, HolderId holder = 0);
  template <class T>
  void ask(void (QueueEndpoint::*question)(std::function<void(Asked<T>)>), std::function<void(Asked<T>)> done);
  void fail_publishes();
  std::int64_t bytes_of(const Sending& sending) const;
  Sending* sending_from(std::uint64_t sequence);

  GroupQueueHost& host_;
  std::uint64_t served_by_{0}, served_term_{0};  ///< last
  bool out_of_touch_{false};  ///< the leader served, and its session has ended
  bool given_up_{false};
  bool sending_again_{false};
  QueueTurn turn_{QueueTurn::none};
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
    bool is_replaying{false};  ///< the publishes of an outage go on with the next tick
    bool has_met_fault{false};  ///< the leader was lost or suspected, so the unsent publishes may be late
    /// Since when a late publish has waited for the metadata to tell whether its publisher has moved.
    std::optional<Millis> doubts_since;
  };
  Outbox outbox_;
  Queued<Waiting> waiting_;
};

}  // namespace warren::broker
