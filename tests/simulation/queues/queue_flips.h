#pragma once
// Bits flip in single log entries of the queues' copies, and the shipped CopyRepair of each host
// has to put that right. An entry flips only while another copy holds it, so nothing may be lost.

#include <string>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Flips {
 public:
  Flips(Queues& all, std::uint64_t seed) : all_(all), prng_(mix(seed, 0xF11B)) {}

  /// Flips entries of one queue on this host or on all. A scrub or a loss of power may follow.
  void inject(Host& host);
  /// Names a copy that is still damaged; "" when there is none.
  std::string unrepaired() const;

 private:
  /// The indexes of the committed entries that the host's disc can read, ascending.
  static std::vector<raft::Index> readable(const Host& host, QueueUid uid);
  bool flip(Host& victim, QueueUid uid);
  /// An entry as it was stored before its bit flipped.
  struct Original {
    QueueUid uid;
    raft::Index index;
    std::string key, row;
  };
  bool is_beyond_repair(const Host& victim, const Original& entry) const;
  void undo_if_beyond_repair(Host& victim, const Original& entry, bool was_calm);

  Queues& all_;
  Prng prng_;
};

}  // namespace warren::simulation
