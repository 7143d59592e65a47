#pragma once
// The facts about contact with other nodes on which the rights of consumers depend. Pure. Owned by
// Queues.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/queues/handover/interruptions.h"
#include "node/queues/queue/served_queue.h"

namespace warren::broker {

class NodeContacts {
 public:
  using Served = std::map<metadata::QueueUid, std::shared_ptr<ServedQueue>>;

  /// Whether the last session with the member was with another run of its process.
  bool has_restarted(std::uint64_t member, std::uint64_t incarnation) const;
  void note_session(std::uint64_t member, std::uint64_t incarnation, HolderId first);
  void note_session_lost(std::uint64_t member) { nodes_[member].first_holder = 0; }
  /// Returns false if the end of that process was known already.
  bool note_ended(std::uint64_t member);
  void revoke_end(std::uint64_t member);
  /// Tells a few more queues of ended processes. Returns true if another turn is needed.
  bool announce_ends(const Served& queues);

  /// The member whose current session has this holder.
  std::optional<std::uint64_t> member_of(HolderId holder) const;
  /// Those of the `listed` members and the contacted nodes that are not known to have ended.
  std::vector<std::uint64_t> possibly_alive(std::vector<std::uint64_t> listed) const;

  /// Call several times a second, and before anything that reads interruptions().
  void note_running(Millis now);
  void note_silences(const ClusterView& cluster);
  const Interruptions& interruptions() const { return interruptions_; }

 private:
  struct Node {
    std::uint64_t incarnation{0};
    HolderId first_holder{0};  ///< 0 while there is no session
    bool has_ended{false};
  };
  std::map<std::uint64_t, Node> nodes_;
  std::map<std::uint64_t, metadata::QueueUid>
      announced_;  ///< the last queue that knows of each end
  Millis ran_at_{0};
  Interruptions interruptions_;
};

}  // namespace warren::broker
