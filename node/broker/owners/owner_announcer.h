#pragma once
// Tells another member of all client ids and node-local queues of this node, in slices. Pure.
// Owner: LocalOwners.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"
#include "node/broker/owners/owner_clock.h"

namespace warren::broker {

class Broker;

/// Changes that happen during a pass travel through the same pipe. Each slice describes the state
/// at the moment when it is sent, so the member ends up with the current state.
class OwnerAnnouncer {
 public:
  OwnerAnnouncer(Broker& broker, OwnerClock& clock) : broker_(broker), clock_(clock) {}

  /// Announces the client ids and then the queues. Call when a session with the member opens.
  void announce_all(std::uint64_t member);
  /// Announces the queues again, after any pass that is under way.
  void announce_queues(std::uint64_t member);

 private:
  enum class Stage : std::uint8_t { client_ids, queues, sent };
  struct Pass {
    std::uint64_t number{0};
    Stage stage{Stage::queues};
    std::uint64_t cursor{0};  ///< the last stamp or uid that was sent in this stage
    int unanswered{0};        ///< slices
    bool opens_session{false}, repeats{false};
  };

  void send_slices(std::uint64_t member);
  std::vector<std::string> next_slice(Pass& pass);
  void answered(std::uint64_t member, std::uint64_t number, bool taken);

  Broker& broker_;
  OwnerClock& clock_;
  std::map<std::uint64_t, Pass> passes_;  ///< by member
  std::uint64_t last_number_{0};
};

}  // namespace warren::broker
