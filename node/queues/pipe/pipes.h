#pragma once
// All pipes of a node: one link per peer, with our clients on one side of it and our queues on the
// other. Pure: the owner brings frames, news about peers and time. Owner: the broker.

#include "cluster/metadata/shared_queue_def.h"
#include "node/queues/pipe/client_side.h"
#include "node/queues/pipe/home_side.h"
#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"
#include "node/queues/pipe/pending_announcements.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker::pipe {

class Pipes;

/// The way to a queue on another node. A QueueProxy stands between it and the channels.
class RemoteQueue final : public QueueEndpoint {
 public:
  RemoteQueue(metadata::SharedQueueDef def, ClientSide& side, const Backlog& absent)
      : def_(std::move(def)), side_(side), absent_(absent) {}

  const metadata::QueueDef& def() const override { return *def_; }
  bool reachable() const override { return side_.reachable(); }
  /// Some publishes are confirmed although the queue's node has been given up.
  bool takes_publishes() const override { return reachable() || absent_.confirms(lifespan_of(*def_)); }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override {
    if (!deleted_) side_.publish(*def_, batch, records);
  }
  void subscribe(ConsumerSpec spec, ConsumerSink& sink, std::function<void(QueueError)> done) override {
    if (deleted_) return done(QueueError::gone);
    side_.subscribe(*def_, std::move(spec), sink, std::move(done));
  }
  void unsubscribe(HolderId holder, std::function<void()> done) override {
    side_.unsubscribe(def_->uid, holder, std::move(done));
  }
  void resume(HolderId holder) override { side_.resume(holder); }
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override {
    if (!deleted_) return side_.send_request(def_->uid, holder, request, done);
    if (done) done({QueueError::gone});
  }
  void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {}) override {
    if (!deleted_) side_.settle(def_->uid, holder, positions, how, headers);
  }
  void release(HolderId holder) override {
    if (!deleted_) side_.release(def_->uid, holder);
  }
  void purge(const PendingRequest& request, std::function<void(Asked<std::uint64_t>)> done) override;
  void ask_settled(std::function<void(Asked<bool>)> done) override;
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override;
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override;
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override;
  /// As PipeHost::await_letters(). An earlier release is not awaited. `done` may outlive this object.
  void await_letters(std::function<void(bool is_served)> done);
  void touched() override { tell(Question::touched); }
  /// The same; `done` hears whether the queue did.
  void touch(std::function<void(QueueError)> done) { tell(Question::touched, std::move(done)); }
  void set_paused(bool paused) override { tell(paused ? Question::pause : Question::resume); }

  /// The queue is deleted: what waits is answered; every later call is a no-op that answers at once.
  void on_deleted();
  /// The queue has another way from now on. Consumers are cancelled, what waits is refused.
  void on_replaced() {
    if (!deleted_) side_.refuse(def_->uid);
    on_deleted();
  }
  /// Of a queue with several copies: see ClientSide.
  void leave(bool drains = false) { side_.leave(def_->uid, drains); }
  const Link& link() const { return side_.link(); }

 private:
  template <class T, class Read>
  void ask(Question question, std::function<void(Asked<T>)> done, Read read);
  void tell(Question question, std::function<void(QueueError)> done = [](QueueError) {});

  const metadata::SharedQueueDef def_;
  ClientSide& side_;
  const Backlog& absent_;
  bool deleted_{false};
};

/// Invariant: a peer, once named, stays in the table; what refers to it need not ask.
class Pipes {
 public:
  Pipes(PipeHost& host, PipeOptions options);
  ~Pipes();
  Pipes(const Pipes&) = delete;
  Pipes& operator=(const Pipes&) = delete;

  /// The broker knows its queues and can answer. Before it every peer is out of reach, and this node is for them.
  /// `incarnation`: of this process, never 0, above any that this node used before. The transport outlives the pipes' use
  /// of it.
  void start(std::uint64_t incarnation, replica::Transport& transport);
  std::uint64_t incarnation() const { return incarnation_; }

  // ---- inputs from the owner, on its thread
  void on_frame(MemberId peer, std::string_view bytes);
  /// Our stream to the peer stands (again), or is broken. A break alone loses nothing.
  void on_peer_up(MemberId peer);
  void on_peer_down(MemberId peer);
  /// The session with the node ends, and what waits there is refused. It is back with the next sign of it.
  /// Unless `process_ended`, the consumers on both sides keep their rights for a while.
  /// Publishes to its subscribers are confirmed instead, and if `process_ended` those to all its transient queues.
  void on_node_down(MemberId peer, bool process_ended = false);
  /// Every 50 ms or so.
  void tick();

  // ---- for the broker
  std::shared_ptr<RemoteQueue> remote(const metadata::SharedQueueDef& def);
  /// The way to a queue with several copies while `leader` leads it.
  std::shared_ptr<RemoteQueue> remote(const metadata::SharedQueueDef& def, MemberId leader);
  /// On the stream that stands now: a process that has just started may know no queues yet.
  bool answers(MemberId peer) const;
  /// All do whose streams stand.
  bool greeted() const;
  /// Members with whom a session stands.
  std::vector<MemberId> heard() const;
  /// Tells one member, or else all of them.
  void tell_leads(metadata::QueueUid uid, std::uint64_t term, std::optional<MemberId> member = std::nullopt);
  void attach(MemberId leader, metadata::QueueUid uid, std::uint64_t term, const Attachment& attachment);
  void tell_serves(MemberId member, metadata::QueueUid uid, std::uint64_t term);
  void ask_who_leads(metadata::QueueUid uid);
  void queue_appeared(metadata::QueueUid uid);
  /// `was_here`: this node has served it.
  void queue_deleted(const metadata::QueueDef& def, bool was_here);
  /// Has a queue deleted by the member that serves it, if the condition holds there. False: that member's release cannot.
  bool end_queue(MemberId home, metadata::QueueUid uid, DeleteIf condition, std::function<void(const QueueDeletion&)> done);
  /// Direct replies to channels of another node (CNS-23).
  /// False when that node is out of reach.
  bool reply(MemberId member, std::string_view token, MessageView message);
  void ask_reply(MemberId member, std::string_view token, std::function<void(bool known)> done);
  /// Sends a command about a queue of this node's own, or a notice, to all members. `done` is called when all that answer
  /// have carried it out; if `strict`, all whose session holds. PendingAnnouncements has the limits of the wait.
  void tell_own(std::string_view command, bool strict, std::function<void(bool)> done);
  /// The same for one member, without a limit. `done` may be empty; it gets false if there is no session, or when that ends.
  void tell_own_to(MemberId member, std::string_view command, std::function<void(bool)> done);
  /// Has all members tell of all their own queues.
  void ask_own();
  /// Has one member do so, at most once a second.
  void ask_own(MemberId member);
  /// The alarms of this node, all of them (ALM-04).
  void set_alarms(const std::string& node, std::vector<std::string> resources);
  /// Sends a report of this node's use of limits. False when that member is out of reach.
  bool tell_usage(MemberId member, std::string_view report);
  /// Tells the peers how many bytes this node has left below its memory watermark.
  void set_memory_room(std::uint64_t bytes);
  /// The least that a peer has told of itself. It is huge while all peers have plenty.
  std::uint64_t least_memory_room() const;
  /// Sends the next publishes that were kept for absent nodes: early in a turn.
  void pump();
  /// Sends what there is to send: the end of a turn.
  void flush();
  /// Publishes that wait for the answer of this peer, or of any other node.
  std::size_t unanswered_bytes(std::optional<MemberId> peer = std::nullopt) const;
  /// The consumers of this node that read the queues of other nodes.
  std::size_t remote_consumers() const;

 private:
  struct Peer;
  Peer& peer(MemberId id);

  PipeHost& host_;
  const PipeOptions options_;
  std::uint64_t incarnation_{0};
  replica::Transport* transport_{nullptr};
  EndedQueues ended_;
  std::map<MemberId, std::unique_ptr<Peer>> peers_;
  std::uint64_t next_slot_{1};
  PendingAnnouncements own_told_;
  std::string node_;
  std::vector<std::string> alarms_;
  static constexpr std::uint64_t kPlentyOfRoom = std::uint64_t{1} << 60;
  std::uint64_t memory_room_{kPlentyOfRoom};  ///< rounded, so that it seldom changes
};

}  // namespace warren::broker::pipe
