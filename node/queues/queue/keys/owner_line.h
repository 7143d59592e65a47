#pragma once
// The holders whose windows may need more messages, so that a turn need not visit all holders.
// Pure. Owned by a KeySchedule.

#include <cstddef>
#include <optional>
#include <set>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// An owner is *due* from a change of its offers or its room until its next visit. It is *draining*
/// if that visit has left its offers unused for the sake of another consumer.
class OwnerLine {
 public:
  void set_due(HolderId owner) {
    if (due_.insert(owner).second) draining_.erase(owner);
  }
  void set_draining(HolderId owner) {
    due_.erase(owner);
    draining_.insert(owner);
  }
  void remove(HolderId owner) {
    due_.erase(owner);
    draining_.erase(owner);
  }

  std::optional<HolderId> first_due() const {
    return due_.empty() ? std::nullopt : std::optional(*due_.begin());
  }
  /// Successive calls go round.
  std::optional<HolderId> next_draining() {
    if (draining_.empty()) return std::nullopt;
    const auto next = draining_.upper_bound(last_draining_);
    last_draining_ = next == draining_.end() ? *draining_.begin() : *next;
    return last_draining_;
  }
  std::size_t size() const { return due_.size() + draining_.size(); }

 private:
  std::set<HolderId> due_, draining_;
  HolderId last_draining_{0};
};

}  // namespace warren::broker
