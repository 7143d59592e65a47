#pragma once
// The part of a served queue or stream that stops it after a fault in its own code.

#include <cstdint>
#include <string>

#include "node/queues/queue/faults/fault_boundary.h"

namespace warren::broker {

/// A halted object never works again. Owner: the queue's thread.
class Haltable {
 public:
  virtual ~Haltable() = default;

  /// Stops the queue at once, and tells its host. Its clients hear of that when it is deposed.
  void halt(const std::string& cause) {
    const bool is_first = !has_failed();
    health_ = is_first ? Health::failed : Health::failed_again;
    if (is_first) on_halt(cause);
  }
  bool has_failed() const { return health_ != Health::sound; }

 protected:
  /// Runs `work`, and halts the queue if a fault interrupts it. Returns false in that case.
  template <class Work>
  bool guard(Work&& work) const {
    const auto cause = confine_faults(work);
    if (cause) const_cast<Haltable*>(this)->halt(*cause);  // A question can meet a fault too.
    return !cause;
  }
  /// Whether the failed queue has had another fault, so that it may list consumers that have left.
  bool has_failed_again() const { return health_ == Health::failed_again; }

 private:
  enum class Health : std::uint8_t { sound, failed, failed_again };
  /// Must not call a client, because the fault may have interrupted a call of that client.
  virtual void on_halt(const std::string& cause) = 0;

  Health health_{Health::sound};
};

}  // namespace warren::broker
