#pragma once
// Reads messages from anywhere in a queue. The Pager itself follows only the head of the queue, and
// would keep such bodies until the node is short of memory. Owned by a queue's MessageGroups.

#include <cstddef>
#include <cstdint>

#include "node/queues/queue/ledger.h"

namespace warren::broker {

class ScatteredReads {
 public:
  /// Deliveries jump between keys, and would drop most neighbours unused.
  enum class Neighbours : std::uint8_t { few, many };

  explicit ScatteredReads(Ledger& ledger) : ledger_(ledger) {}

  /// Like Ledger::open. A run that is not in memory is requested with some of those behind it.
  Run* open(Cursor& cursor, Position p, Neighbours neighbours);
  /// Drops the bodies that were requested longest ago, except those of the latest few requests.
  void trim();
  void drop_all() { drop_beyond(0, 0); }

 private:
  struct Requested {
    Position first{0};
    std::size_t bytes{0};
  };

  void drop_beyond(std::size_t bytes, std::size_t runs);

  Ledger& ledger_;
  ChunkRing<Requested> requested_;
  std::size_t bytes_{0};
};

}  // namespace warren::broker
