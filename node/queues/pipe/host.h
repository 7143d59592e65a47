#pragma once
// What the pipes of a node need from its broker. Owner: the broker's thread.

#include "base/log.h"
#include "base/memory/pinned_block.h"
#include "node/queues/pipe/link.h"
#include "node/queues/queue/served_queue.h"
#include "node/queues/queue/queue_api.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::broker {

/// When a client wants a queue deleted; neither = in any case.
struct DeleteIf {
  bool unused{false}, empty{false};
  Requester requester{};  ///< a deletion that has had to wait ends as expired when this has gone
  bool any() const { return unused || empty; }
};

/// The numbers go over the pipe.
enum class FaultState : std::uint8_t {
  cleared = 0,      ///< the copy is back in service, or gone
  copy_failed = 1,  ///< another copy may serve the queue
  halted = 2,       ///< the copy leads the queue or is its only one, and no other can take over
};

/// A fault that has taken one node's copy of a queue out of service.
struct FaultNotice {
  static constexpr std::size_t kCauseBytesMax = 400;

  FaultState state{FaultState::cleared};
  std::uint64_t term{0};  ///< in which a halted copy leads; 0 for a queue without replicas
  Millis wall_ms{0};
  std::string cause{};
  bool operator==(const FaultNotice&) const = default;
};

/// What became of a deletion that a client asked for.
struct QueueDeletion {
  QueueError refused{QueueError::none};  ///< in_use, not_empty, gone, home_down: the queue stays as it is
  Result<void> result{};                 ///< what the cluster said
  Figure messages{};                     ///< that went with the queue
};

}  // namespace warren::broker

namespace warren::broker::pipe {

using MemberId = std::uint64_t;

/// The queues of this node, and who leads those with several copies.
class LocalQueues {
 public:
  virtual ~LocalQueues() = default;
  /// A queue that lives here; null when there is none (yet).
  virtual std::shared_ptr<ServedQueue> local_queue(metadata::QueueUid uid) = 0;
  /// The catalogue has it here, and this node does not lead it now.
  virtual bool led_elsewhere(metadata::QueueUid) const { return false; }
  /// The cluster is a standby as far as this node knows. Another node may have heard of its promotion already.
  virtual bool is_standby() const { return false; }
  /// The queues that this node leads or is about to, with their terms: at most `most`, in the order of their uids.
  virtual std::vector<std::pair<metadata::QueueUid, std::uint64_t>> led(metadata::QueueUid /*behind*/, std::size_t /*most*/) const {
    return {};
  }
  virtual void on_leads(MemberId, metadata::QueueUid, std::uint64_t /*term*/) {}
  virtual void on_serves(MemberId, metadata::QueueUid, std::uint64_t /*term*/) {}
  /// The notice holds until the next one, or until the session ends.
  virtual void on_fault_notice(MemberId, metadata::QueueUid, const FaultNotice&) {}
  /// Holders as they will come from that member.
  virtual void on_attach(MemberId, metadata::QueueUid, std::uint64_t /*term*/, Attachment) {}
  virtual void on_who_leads(MemberId, metadata::QueueUid) {}
  /// The session with that member has ended: what it attached with does not hold.
  virtual void on_session_lost(MemberId) {}
  /// A session has opened with this run of the member's process. Its holders begin at `first`.
  virtual void on_session_opened(MemberId, std::uint64_t /*incarnation*/, HolderId /*first*/) {}
  /// The member's queues have become reachable or unreachable, or a new session has begun.
  virtual void on_session_changed(MemberId) {}
  /// The member's process has ended, with its clients and its transient queues.
  virtual void on_process_ended(MemberId) {}
  /// The member may have a running process, even if an earlier one has ended.
  virtual void revoke_end(MemberId) {}
  /// Precedes each frame and each tick, so that a pause of this process is noticed.
  virtual void note_running() {}
};

/// How much a node may be sent for its consumers. 0 means that only PipeOptions sets a limit.
struct DeliveryLimits {
  std::uint64_t link_bytes{0};  ///< on their way from one node
  std::uint64_t allowance{0};   ///< the window of each consumer; a larger message needs a permit
  bool operator==(const DeliveryLimits&) const = default;
};

class PipeHost {
 public:
  virtual ~PipeHost() = default;
  virtual LocalQueues& local_queues() = 0;
  /// Calls Pipes::pump and Pipes::flush in this turn.
  virtual void want_pipe_turn() = 0;
  /// A reply for a channel of this node.
  virtual void deliver_reply(std::string_view token, MessageView message, const BlockRef& block) = 0;
  virtual bool reply_known(std::string_view token) = 0;
  /// The alarms of a node, all of them; none when it is gone.
  virtual void node_alarms(const std::string& node, const std::vector<std::string>& resources) = 0;
  /// The member needs this node's own queues, because a session has `opened` or because it has asked for them.
  virtual void own_wanted(MemberId, bool opened) = 0;
  /// That member has decided about one of its own.
  enum class OwnTaken : std::uint8_t { yes, later, refused };  ///< later: this node is behind, and has to ask again
  virtual OwnTaken on_own(MemberId, std::string_view command) = 0;
  /// The member's reports of its own queues and of its use of limits are no longer valid.
  virtual void own_lost(MemberId) = 0;
  /// That member has reported its use of limits. False: the report is malformed.
  virtual bool on_usage(MemberId, std::string_view report) = 0;
  /// Queues of some node became reachable, or are not any more.
  virtual void reachable_changed() = 0;
  /// Fewer bytes wait for answers than before.
  virtual void window_opened() = 0;
  /// `done` when it is known whether the queue ends that no client uses any more; mostly at once.
  virtual void when_judged(metadata::QueueUid, std::function<void()> done) = 0;
  /// As QueueDebts::wait().
  virtual void await_letters(metadata::QueueUid, std::function<void(bool is_served)> done) = 0;
  /// As DebtInquiries::answer(), for an encoded command.
  virtual void count_debts(std::string_view, std::function<void(std::uint64_t)> done) { done(0); }
  /// A client of another node wants a queue of this one deleted if the condition holds.
  virtual void end_queue(metadata::QueueUid, DeleteIf, std::function<void(const QueueDeletion&)> done) = 0;

  /// Counts the deliveries that wait on this node for their consumers. May be null.
  virtual MemoryAccount* delivery_account() = 0;
  /// Counts the consumers that other nodes have on this node's queues. May be null.
  virtual MemoryAccount* consumer_account() const = 0;
  /// Counts what is kept for absent nodes, and for queues that are not known yet. May be null.
  virtual MemoryAccount* absence_account() const = 0;
  virtual DeliveryLimits delivery_limits() const = 0;

  /// The queue of this node takes no more messages, because its deletion is decided.
  virtual bool is_ending(metadata::QueueUid) const = 0;

  virtual const ClusterView& cluster() const = 0;
  virtual std::string name_of(MemberId member) = 0;
  virtual Millis pipe_now() const = 0;  ///< steady
  virtual Millis pipe_wall_ms() const = 0;
  virtual Logger& pipe_log() = 0;
};

struct PipeOptions {
  LinkOptions link;
  std::size_t consumer_window{std::size_t{1} << 20};  ///< delivered to a node and not yet taken by its client
  std::size_t link_window{std::size_t{64} << 20};     ///< on their way to one node; then deliveries stop
  std::size_t parked_bytes{std::size_t{64} << 20};    ///< for queues that this node does not know yet
  std::size_t absent_bytes{std::size_t{32} << 20};    ///< confirmed and kept for the subscribers of a node that is away
  Millis parked_ms{10'000};                           ///< that long
  Millis promotion_ms{2'000};      ///< a standby waits so long for its promotion before it refuses a publish
  Millis first_contact_ms{5'000};  ///< a node that was never heard of counts as reachable so long
  Millis stream_lost_ms{60'000};   ///< broken so long without anybody's decision: it is down
};

}  // namespace warren::broker::pipe
