#pragma once
// Takes a copy out of service after a fault in its queue's code, and brings it back. The copy stays
// a member of its Raft group meanwhile. Pure. Owner: the broker's thread.

#include <cstdint>
#include <functional>

#include "cluster/metadata/types.h"

namespace warren::queue_logs {

class QueueGroups;

/// A view of QueueGroups. Its methods implement those of broker::QueueStores.
class SuspendedCopies {
 public:
  explicit SuspendedCopies(QueueGroups& groups) : groups_(groups) {}

  void suspend(metadata::QueueUid uid);
  bool resume(metadata::QueueUid uid);
  bool pass_leadership(metadata::QueueUid uid, const std::function<bool(std::uint64_t)>& may_lead);

 private:
  QueueGroups& groups_;
};

}  // namespace warren::queue_logs
