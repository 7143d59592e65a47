#pragma once
// All pipes of a node: one link per peer, with our clients on one side of it and our queues on the
// other. Pure: the owner brings frames, news about peers and time. Owner: the broker.

#include "cluster/metadata/shared_queue_def.h"
#include "node/queues/pipe/ended_queues.h"
#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"
#include "node/queues/pipe/pending_announcements.h"
#include "node/queues/pipe/remote_queue.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker::pipe {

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
  /// Has a queue deleted by the member that serves it, if the condition holds there. False: no session is open.
  bool end_queue(MemberId home, metadata::QueueUid uid, DeleteIf condition, std::function<void(const QueueDeletion&)> done);
  /// Direct replies to channels of another node.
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
  /// The alarms of this node, all of them.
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
  friend class DebtQuestions;
  friend class FaultNotices;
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

/// Asks the other members what their queues owe. A view of Pipes.
class DebtQuestions {
 public:
  explicit DebtQuestions(Pipes& pipes) : pipes_(pipes) {}
  /// Calls PipeHost::count_debts on the member. `done` gets nothing if the session ends first.
  void ask(MemberId member, std::string_view removal, std::function<void(std::optional<std::uint64_t>)> done);

 private:
  Pipes& pipes_;
};

/// Tells the other members of the faults that have stopped this node's copies. A view of Pipes.
class FaultNotices {
 public:
  explicit FaultNotices(Pipes& pipes) : pipes_(pipes) {}
  /// Whether a session is open.
  bool reach(MemberId member) const;
  /// Tells `member`, or else all members, as far as notices reach them.
  void tell(metadata::QueueUid uid, const FaultNotice& notice, std::optional<MemberId> member = std::nullopt);

 private:
  Pipes& pipes_;
};

}  // namespace warren::broker::pipe
