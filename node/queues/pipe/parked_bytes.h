#pragma once
// Counts the operations of one peer that wait for a queue which this node does not know yet.

#include <cstddef>

#include "node/queues/pipe/host.h"

namespace warren::broker::pipe {

/// Owner: HomeSide.
class ParkedBytes {
 public:
  ParkedBytes(const PipeHost& host, std::size_t most) : host_(host), most_(most) {}

  /// The last operation may pass the share, so that a large message can follow the declaration of
  /// its queue. The backlogs for absent nodes must not refuse this peer's publishes, so the rest of
  /// the account does not count.
  bool has_room_for(std::size_t bytes) const {
    const MemoryAccount* account = host_.absence_account();
    return bytes_ + bytes <= most_ && (account == nullptr || bytes_ <= account->share());
  }
  void add(std::size_t bytes) { set(bytes_ + bytes); }
  void subtract(std::size_t bytes) { set(bytes_ - bytes); }

 private:
  void set(std::size_t bytes) {
    bytes_ = bytes;
    if (MemoryAccount* account = host_.absence_account()) charge_.set(*account, bytes);
  }

  const PipeHost& host_;
  const std::size_t most_;
  std::size_t bytes_{0};
  MemoryCharge charge_;
};

}  // namespace warren::broker::pipe
