#pragma once
// The interface through which the queues' Raft groups reach the broker that owns the queues.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/turn/work_line.h"
#include "cluster/metadata/catalogue.h"

namespace warren::queue_logs {

class GroupsOwner {
 public:
  virtual ~GroupsOwner() = default;
  virtual const metadata::Catalogue& catalogue() const = 0;
  virtual WorkLine& work() = 0;
  /// Calls `done` when the commands are committed and this member has applied them.
  virtual void apply_all(std::vector<metadata::Command> commands,
                         std::function<void(Result<void>)> done) = 0;
  /// A number that changes whenever the policies change.
  virtual std::uint64_t policy_epoch() const = 0;
  /// The queue's confirm-after policy value; "" if no policy sets it.
  virtual std::string confirm_after(const metadata::QueueDef& def) const = 0;
  /// The queue's min-confirm-discs policy value; 0 if no policy sets it.
  virtual std::size_t min_confirm_discs(const metadata::QueueDef& def) const = 0;
  /// Report that this member has become the leader of the queue's group in `term`, or has lost the
  /// leadership.
  virtual void won(metadata::QueueUid uid, std::uint64_t term) = 0;
  virtual void deposed(metadata::QueueUid uid) = 0;
  /// Whether clients compete for the node, so that backlogs should move in small steps.
  virtual bool is_contested() const { return false; }
  virtual bool has_disc_alarm(std::uint64_t member) const = 0;
  /// A fault has stopped this member's copy of the queue.
  virtual void on_fault(metadata::QueueUid, const std::string& /*cause*/) {}
  /// The contents of this member's copy of the queue have changed.
  virtual void copy_changed(metadata::QueueUid) {}
};

}  // namespace warren::queue_logs
