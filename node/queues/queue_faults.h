#pragma once
// The queues and copies that a fault has taken out of service, on this node and on the others. See
// queue/faults/README.md. Pure. Owner: Queues.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "base/turn/work_line.h"
#include "node/queues/pipe/host.h"
#include "node/queues/queue/faults/fault_boundary.h"

namespace warren::broker {

class QueueProxy;
class Queues;
class QueuesOwner;
class QueueStores;
namespace pipe {
class Pipes;
}

/// Invariant: this node does not serve a queue while it has a fault of its own for it. Nothing here
/// is stored, so a restart of the node retries all its copies.
class QueueFaults {
 public:
  struct Links {
    Queues& queues;
    QueuesOwner& owner;
    QueueStores& stores;
    pipe::Pipes& pipes;
    const Clock& clock;
    Logger& log;
    WorkLine& work;
    pipe::MemberId self;
    std::function<std::shared_ptr<QueueProxy>(metadata::QueueUid)> proxy;
    /// Replaces a failed transient queue of this node with an empty one.
    std::function<void(metadata::QueueUid)> renew;
  };
  explicit QueueFaults(Links links) : links_(std::move(links)) {}

  // ---- faults of this node
  /// Takes this node's copy of the queue out of service. It calls no client, so it is safe
  /// anywhere.
  void report(metadata::QueueUid uid, const std::string& cause);
  /// Runs code that works on the queue's state. Returns false if a fault has interrupted it.
  template <class Work>
  bool guard(metadata::QueueUid uid, Work&& work) {
    const auto cause = confine_faults(work);
    if (cause) report(uid, *cause);
    return !cause;
  }
  /// Begins to bring this node's copy back. Errors: unsupported for a queue in the journal.
  Result<void> retry(metadata::QueueUid uid);

  // ---- questions
  struct Own {
    FaultNotice notice;
    std::uint64_t led_term{0};  ///< 0 unless this member leads the Raft group
    bool is_retrying{false};    ///< a retry has neither succeeded nor failed yet
  };
  const std::map<metadata::QueueUid, Own>& own() const { return own_; }
  /// The faults since the start of this node.
  std::uint64_t count() const { return count_; }
  /// The faults of all nodes that this one is in touch with, including its own.
  std::vector<std::pair<pipe::MemberId, FaultNotice>> of(metadata::QueueUid uid) const;
  /// The notices of all nodes, including this one, by queue and member.
  using Notices = std::map<std::pair<metadata::QueueUid, pipe::MemberId>, FaultNotice>;
  const Notices& announced() const { return announced_; }
  /// A notice without a time stands for a copy that damage has closed. No retry can help that copy.
  static bool is_about_damage(const FaultNotice& notice) { return notice.wall_ms == 0; }
  /// The member on which the whole queue is out of service; nothing if a copy may serve it.
  std::optional<pipe::MemberId> halted_at(metadata::QueueUid uid) const;
  bool is_out_of_service(metadata::QueueUid uid) const { return halted_at(uid).has_value(); }

  // ---- events
  /// The failed copy has won an election in `term`, or has lost its leadership if that is 0.
  void on_leadership(metadata::QueueUid uid, std::uint64_t term);
  /// The queue, or its copy on this node, is gone.
  void forget(metadata::QueueUid uid);
  void on_notice(pipe::MemberId member, metadata::QueueUid uid, const FaultNotice& notice);
  /// Tells this node's endpoint whether the queue is out of service. Call it for a new endpoint.
  void update_endpoint(metadata::QueueUid uid);
  /// Repeats this node's notices if a session with the member is open.
  void on_session_changed(pipe::MemberId member);
  void on_session_lost(pipe::MemberId member);
  /// Call periodically.
  void tick();

 private:
  void review_later(metadata::QueueUid uid);
  void review(metadata::QueueUid uid);
  void announce(metadata::QueueUid uid, const FaultNotice& notice);
  void log_state(metadata::QueueUid uid, LogLevel level, const std::string& state) const;

  const Links links_;
  std::map<metadata::QueueUid, Own> own_;
  Notices announced_;
  std::uint64_t count_{0};
  bool is_reviewing_all_{false};
};

}  // namespace warren::broker
