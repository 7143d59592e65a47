#pragma once
// Keeps the nodes in agreement on what they manage without consensus: the connection that has a
// client id, and the node-local queues. Pure. Owner: the broker's ClientTable.

#include <string_view>

#include "node/broker/owners/owner_announcer.h"
#include "node/broker/owners/owner_clock.h"
#include "node/broker/owners/peer_queues.h"
#include "node/broker/owners/silent_members.h"

namespace warren::broker {

/// A notice is a ChangeClientState that travels through the pipes, and is neither logged nor
/// applied. Its `expect` holds pairs of a key and a number. A node ignores the keys that it does
/// not know. The following keys belong to this folder, and all others to the ClientStateKeeper.

/// The number is the sender's OwnerClock.
inline constexpr const char* kClockNotice = "t";
/// The number is the uid of a queue of the receiver. A newer connection has a queue of its name.
inline constexpr const char* kSupersededNotice = "q";
/// The sender has announced all its queues in this session. See also pipe::kGapNotice.
inline constexpr const char* kAnnouncedNotice = "e";

struct LocalOwners {
  explicit LocalOwners(Broker& broker);

  OwnerClock clock;
  OwnerAnnouncer announcer;
  PeerQueues peer_queues;
  SilentMembers silent_members;
};

}  // namespace warren::broker
