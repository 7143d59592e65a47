#pragma once
// This node's clients and the queues of one peer: what they publish, consume and ask goes out over
// the link and comes back as answers. Owner: Pipes.

#include "node/queues/pipe/backlog.h"
#include "node/queues/pipe/by_queue.h"
#include "node/queues/pipe/delivery_permits.h"
#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"
#include "node/queues/pipe/shared_records.h"
#include "node/queues/pipe/unanswered_blocks.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace warren::broker::pipe {

/// Invariants: 1. unanswered_ ascends by id, and ids are never used twice by one incarnation;
/// 2. every batch in it is answered exactly once per publish(); 3. a consumer is told nothing after
/// its last word (an error, cancelled, the end of unsubscribe, release).
class ClientSide {
 public:
  ClientSide(MemberId peer, Link& link, PipeHost& host, const PipeOptions& options, Backlog& absent)
      : peer_(peer), link_(link), host_(host), options_(options), absent_(absent) {}

  // ---- for RemoteQueue; see QueueEndpoint
  bool reachable() const { return reachable_; }
  const Link& link() const { return link_; }
  void publish(const metadata::QueueDef& queue, PublishBatch& batch, std::span<const RecordRef> records);
  void subscribe(const metadata::QueueDef& queue, ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done);
  void unsubscribe(metadata::QueueUid uid, HolderId holder, std::function<void()> done);
  void resume(HolderId holder);
  void get(metadata::QueueUid uid, HolderId holder, bool no_ack,
           std::function<void(const GetResult&)> done);
  void send_request(metadata::QueueUid uid, HolderId holder, const LeaderRequest& asked, const OnReply& done);
  void settle(metadata::QueueUid uid, HolderId holder, std::span<const Position> positions, Settle how,
              std::string_view headers = {});
  void release(metadata::QueueUid uid, HolderId holder);
  using Answer = std::function<void(QueueError, In&, const BlockRef&)>;
  void ask(metadata::QueueUid uid, Question question, Answer done);
  /// The queue is deleted: what waits for it is answered, its consumers are cancelled.
  void on_deleted(const metadata::QueueDef& queue);
  /// The queue lives on, and this is its way no more: publishes without an answer are refused.
  void refuse(metadata::QueueUid uid);

  /// Another member leads the queue now: publishes are answered as lost, requests with home_down, and the consumers
  /// are let go of without a word. With `drains`, they and the gets still receive the deliveries that are on their way.
  void leave(metadata::QueueUid uid, bool drains);
  void attach(metadata::QueueUid uid, std::uint64_t term, const Attachment& attachment);
  void ask_who_leads(metadata::QueueUid uid);

  void reply(std::string_view token, MessageView message);
  /// reply_known, own or own_wanted. `done`, which may be empty: whether the peer answered with yes; at once when it is
  /// not there.
  void tell(Op op, std::string_view text, std::function<void(bool)> done);
  void tell_alarms(const std::string& node, const std::vector<std::string>& resources);

  // ---- for Pipes
  /// An operation of the home node; false when it is none that a client's node takes.
  bool on_op(Op op, In& in, const BlockRef& block);
  void on_open();
  void on_loss(Loss loss);
  /// Tells the peer how much it may deliver, if that has changed.
  void tell_delivery_limits();
  /// The publishes that wait for a node that was given up are counted by their watcher instead.
  std::size_t unanswered_bytes() const { return reachable_ ? unanswered_.bytes() : 0; }
  std::size_t consumers() const { return consumers_.size(); }

 private:
  friend class DeadlineQuestion;
  friend class DebtQuestions;

  using Part = PublishPart;
  using Unanswered = UnansweredBlocks::Entry;
  /// The flow of one consumer in this session. Its sink takes every delivery that arrives.
  struct Flow {
    metadata::QueueUid uid;
    ConsumerSink* sink;
    std::uint64_t deliveries{0}, bytes{0};  ///< that have arrived
    Grant granted{};
    DeliveryPermits::Permit permit{};
    bool awaits_answer{true};  ///< to subscribe or unsubscribe, which also tells the sink of an end
    bool is_leaving{false};
  };
  struct Request {
    metadata::QueueUid uid;
    HolderId holder;                 ///< of a get, else 0
    Answer done;
  };

  Out op(Op op);
  Out write_question(Op form, metadata::QueueUid uid, Question question, Answer done);
  void set_reachable(bool reachable);
  /// Confirms the queue's publishes, cancels its consumers and fails its requests.
  void forget(metadata::QueueUid uid);
  std::uint64_t request(metadata::QueueUid uid, HolderId holder, Answer done);
  void write_publish(const Unanswered& entry, const Part& part, bool with_block);
  bool follows_same_block(const Unanswered& entry);
  void resend();
  void lose_part(Unanswered& entry, Part& part, Loss loss);
  void answer_part(Unanswered& entry, Part& part, std::span<const std::uint32_t> rejected,
                   RefusalReason reason = RefusalReason::unavailable);
  /// Tells the batches of answer_part; they may publish again.
  void tell_answered();
  bool on_answered(In& in);
  bool on_refused(In& in);
  bool on_lost(In& in);
  bool on_deliver(Op op, In& in, const BlockRef& block);
  bool on_wants(In& in);
  void renew_grant(HolderId holder, Flow& flow, bool is_urgent = false);
  void fail_requests(const std::vector<std::uint64_t>& ids, QueueError error);
  void cancel_consumers(const std::vector<HolderId>& holders);

  MemberId peer_;
  Link& link_;
  PipeHost& host_;
  const PipeOptions& options_;
  Backlog& absent_;
  bool reachable_{true};

  std::uint64_t next_id_{1};
  UnansweredBlocks unanswered_;
  std::vector<PublishBatchRef> answered_;  ///< to be told
  bool last_whole_{false};     ///< the message under way holds the whole block of the last entry,
  std::uint64_t last_cut_{0};  ///< when this is the number of the link's cuts
  std::size_t last_end_{0};    ///< the size of that message after the last publish
  std::uint64_t last_written_{0};  ///< the id of the last block that was written, in the same message

  std::uint64_t next_request_{1};
  OpenRequests<Request> requests_;
  ByQueue<Flow> consumers_;
  DeliveryPermits permits_{link_, host_};
  KeptRecords kept_records_;
};

}  // namespace warren::broker::pipe
