#pragma once
// The copies of queues, as far as references need them.

#include <cstddef>
#include <cstdint>
#include <functional>

#include "node/queues/references/body_transport.h"

namespace warren::references {

class LocalCopies {
 public:
  struct Found {
    enum class State : std::uint8_t {
      found,
      reading,  ///< ask again after load() has called back
      behind,   ///< the entry is not committed here yet
      absent,   ///< there is no copy, it lacks the entry, or its disc is slow
    };
    State state{State::absent};
    raft::Slice body{};
  };

  virtual ~LocalCopies() = default;
  /// Whether this node leads the queue, and has sent the entry to the peer's copy.
  virtual bool was_sent(raft::NodeId peer, const LogPlace& place) const = 0;
  /// Looks in this node's copy, and never waits for the disc.
  virtual Found find(const LogPlace& place, std::size_t size) = 0;
  /// Starts to read some entries that find() has missed. `wake` is called in a later turn.
  virtual void load(std::function<void()> wake) = 0;
  /// Frees the entries that were read first, until at most `bytes` of them remain.
  virtual void trim(std::size_t bytes) = 0;
  virtual std::size_t bytes() const = 0;
};

}  // namespace warren::references
