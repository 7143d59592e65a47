#pragma once
// Rebuilds the state of a Raft group's machine from its checkpoint and its log, while the member
// goes on voting and storing entries. Owner: the thread of the ReplicaNode.

#include "base/result.h"
#include "storage/api/store.h"

namespace warren::replica {

class Group;
class ReplicaNode;

/// During a replay the machine is behind the core's applied index, so nobody may read its state.
class MachineReplay {
 public:
  /// Starts a replay, or starts it again. Returns false if the node does not run the Raft group.
  static bool begin(ReplicaNode& node, storage::GroupUid uid);
  static bool is_running(const ReplicaNode& node, storage::GroupUid uid);

  enum class Progress : std::uint8_t {
    done,   ///< the machine stands at the applied index, or has failed again
    more,   ///< the next turn can continue
    waits,  ///< the Raft group gets a turn when the disc or a repair has answered
  };
  /// Does the work of one turn. Errors: those of the store.
  static Result<Progress> step(Group& group);

 private:
  static Result<Progress> apply_some(Group& group);
};

}  // namespace warren::replica
