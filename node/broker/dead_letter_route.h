#pragma once
// Finds the queues that a dead letter goes to.

#include <span>

#include "node/queues/queues_owner.h"

namespace warren::broker {

class Broker;

/// The dead letter of a message that dies in the queue `def`, and the queues that are to get it.
/// `tell` and `awaited` are as in QueuesOwner::depart.
Departure route_dead_letter(Broker& broker, const metadata::QueueDef& def, MessageView message,
                            DeathReason reason, bool tell,
                            std::span<const metadata::QueueUid> awaited);

}  // namespace warren::broker
