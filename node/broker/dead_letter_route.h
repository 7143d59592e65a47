#pragma once
// Finds the queues that a dead letter goes to.

#include "node/queues/queues_owner.h"

namespace warren::broker {

class Broker;

/// The dead letter of a message that dies in the queue `def`, and the queues that are to get it.
/// `tell`: a dead letter that is dropped because of a cycle is logged.
Departure route_dead_letter(Broker& broker, const metadata::QueueDef& def, MessageView message,
                            DeathReason reason, bool tell);

}  // namespace warren::broker
