#pragma once
// Keeps the node-local queues of the other members in this node's catalogue, and decides which of
// two queues with one name stays. Pure. Owner: LocalOwners.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "node/broker/owners/owner_clock.h"
#include "node/queues/pipe/host.h"

namespace warren::broker {

class Broker;

/// Invariant: if a member has announced a queue in the current session, then this node has it, has
/// told the member to give it up, or will ask the member for its queues again.
class PeerQueues {
 public:
  using Taken = pipe::PipeHost::OwnTaken;

  PeerQueues(Broker& broker, OwnerClock& clock) : broker_(broker), clock_(clock) {}

  /// Takes a command of a member about one of its queues. A command about any other queue is
  /// ignored, because the sender's queue of that name may have been superseded.
  Taken take(std::uint64_t member, const metadata::Command& command);
  void on_notice(std::uint64_t member, const metadata::ChangeClientState& notice);
  /// Call when the session with the member has ended. Its queues stay, so that their messages are
  /// kept, until it has announced its queues again, is dead, or has been away for net_ticktime.
  void forget(std::uint64_t member);
  /// Removes the queues of the member's ended session now, in slices.
  void begin_sweep(std::uint64_t member);
  /// Removes another member's queue of this name, if its connection is older than `stamp`.
  void make_room(const std::string& vhost, const std::string& name, std::uint64_t stamp);
  /// Call with the effects of a logged DeclareQueue, which replaces a node-local queue of its name,
  /// or with those of a snapshot.
  void note_replaced(const std::vector<metadata::Effect>& effects);
  /// Begins the sweeps whose wait has ended.
  void tick();

 private:
  /// The removal of the queues of an ended session.
  struct Sweep {
    metadata::QueueUid cursor{0};
    std::set<metadata::QueueUid> announced{};  ///< in a later session, so they stay
    std::optional<Millis> waits_until{};       ///< by the running clock; empty once it has begun
  };

  Taken take_queue(std::uint64_t member, const metadata::DeclareQueue& declare);
  Taken apply(const metadata::Command& command);
  void remove(const metadata::QueueDef& def);
  void supersede(const metadata::QueueDef& def);
  void tell_superseded(const metadata::QueueDef& def);
  void give_up(metadata::QueueUid uid);
  void end_after_gap(std::uint64_t member, metadata::QueueUid uid);
  bool sweep_some(std::uint64_t member);
  bool awaits_sweep(const metadata::QueueDef& def) const;

  Broker& broker_;
  OwnerClock& clock_;
  std::map<std::uint64_t, Sweep> sweeps_;  ///< by member
  /// By member, the queues that were removed in its absence. They may have missed messages.
  std::map<std::uint64_t, std::set<metadata::QueueUid>> unrouted_;
};

}  // namespace warren::broker
