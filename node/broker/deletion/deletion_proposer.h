#pragma once
// Seals the queues whose deletion this node has decided, and proposes that deletion.

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// A queue that owes messages after its seal, or that could not be sealed, leaves a remainder.
/// Each `done` is called once, possibly at once. Owner: the QueueDeleter.
class DeletionProposer {
 public:
  using Uids = std::vector<metadata::QueueUid>;
  using Done = std::function<void(const Result<void>&)>;
  struct Hooks {
    /// Whether the deletion is still this node's task, now that the seal has been committed.
    std::function<bool(metadata::QueueUid)> is_ending;
    /// The queue is about to become a remainder.
    std::function<void(metadata::QueueUid)> remains;
  };

  DeletionProposer(Broker& broker, Hooks hooks) : broker_(broker), hooks_(std::move(hooks)) {}

  /// Deletes the queues with as few commands as possible.
  void propose(const Uids& uids, Done done);
  /// Answers only when all nodes know of the deletion, as a client expects.
  void propose_for_client(metadata::QueueUid uid, Done done);

 private:
  using Remains = std::function<bool(const metadata::QueueDef&)>;
  using MakeCommands = std::function<std::vector<metadata::Command>(Uids, const Remains&)>;

  bool needs_seal(metadata::QueueUid uid) const;
  void seal_and_commit(const Uids& uids, const MakeCommands& make, Done done);
  void commit(Uids uids, const std::set<metadata::QueueUid>& unsealed, const MakeCommands& make,
              Done done);

  Broker& broker_;
  const Hooks hooks_;
};

/// Whether this node serves the queue, and it is a remainder.
bool serves_remainder(Broker& broker, metadata::QueueUid uid);

/// Returns a function whose last call out of `count` calls `done`.
std::function<void()> after_all_calls(std::size_t count, std::function<void()> done);

}  // namespace warren::broker
