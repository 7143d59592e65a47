#pragma once
// What the groups behind queues need of the broker whose queues these are.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::queue_logs {

class GroupsOwner {
 public:
  virtual ~GroupsOwner() = default;
  virtual const metadata::Catalogue& catalogue() const = 0;
  /// `done` when all members have agreed on the commands, and this one has carried them out.
  virtual void apply_all(std::vector<metadata::Command> commands,
                         std::function<void(Result<void>)> done) = 0;
  /// Another number when policies have changed.
  virtual std::uint64_t policy_epoch() const = 0;
  /// When messages of the queue are confirmed, as its policies say; "" = they do not.
  virtual std::string confirm_after(const metadata::QueueDef& def) const = 0;
  /// The queue refuses publishes with fewer discs, as its policies say; 0 = they do not.
  virtual std::size_t min_confirm_discs(const metadata::QueueDef& def) const = 0;
  /// This member leads the queue's group since `term`; it does so no longer.
  virtual void won(metadata::QueueUid uid, std::uint64_t term) = 0;
  virtual void deposed(metadata::QueueUid uid) = 0;
};

}  // namespace warren::queue_logs
