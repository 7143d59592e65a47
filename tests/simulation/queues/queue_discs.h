#pragma once
// The invariant confirm-on-two-discs: while two copies of a queue run and are up to date, a
// confirmed message is on two discs. It looks at the discs, and not at what the leader counts.

#include <map>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::SecondDisc {
 public:
  explicit SecondDisc(Queues& all) : all_(all) { look(); }

  /// A client has got the confirm of this persistent message.
  void confirmed(QueueUid uid, MessageId id);

 private:
  /// A leader and a follower that has kept up with it, with no fault since.
  struct Pair {
    const Host* leader{nullptr};
    const Host* follower{nullptr};
    raft::Term term{0};
    raft::Index committed{0};  ///< at the last look
    std::uint64_t disturbances{0};
    Micros since{0};
  };

  void look();
  bool lasts(const Pair& pair, QueueUid uid) const;

  Queues& all_;
  std::map<QueueUid, Pair> pairs_;
};

}  // namespace warren::simulation
