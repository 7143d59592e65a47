#pragma once
// Limits what a peer delivers to this node's consumers while this node is short of memory. The peer
// then keeps small windows, and asks for a permit before each larger message.

#include <cstddef>

#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"

namespace warren::broker::pipe {

/// Owner: a ClientSide.
class DeliveryPermits {
 public:
  /// The state of one consumer.
  struct Permit {
    std::size_t wanted{0};  ///< the size of a message for which the peer awaits a permit
    MemoryCharge charge;    ///< for a message that may be on its way
  };

  DeliveryPermits(Link& link, PipeHost& host) : link_(link), host_(host) {}

  /// Tells the peer of changed limits. Returns true if the consumers' windows may have shrunk.
  bool tell_limits();
  /// The window that the peer keeps for a consumer whose full window is `most`.
  std::size_t window(std::size_t most) const;
  /// Returns the size of a wanted permit if the sink has memory for it, and otherwise 0. A sink
  /// that refuses resumes later.
  std::size_t grant(Permit& permit, ConsumerSink& sink);
  void on_loss() { told_ = {}; }

 private:
  Link& link_;
  PipeHost& host_;
  DeliveryLimits told_;  // in this session
};

}  // namespace warren::broker::pipe
