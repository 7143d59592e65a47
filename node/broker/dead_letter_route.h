#pragma once
// Finds the queues that a dead letter or a due delayed message goes to.

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/queues_owner.h"

namespace warren::broker {

class Broker;

/// The dead letter of a message that dies in the queue `def`, and the queues that are to get it.
/// `tell` and `awaited` are as in QueuesOwner::depart.
Departure route_dead_letter(Broker& broker, const metadata::QueueDef& def, MessageView message,
                            DeathReason reason, bool tell,
                            std::span<const metadata::QueueUid> awaited);

/// An exchange that only drops duplicates leaves the header x-delay to the exchanges bound to it.
bool honours_delay(const metadata::QueueDef& delay, const metadata::Catalogue& catalogue);

/// The properties with which the message leaves the queue `delay`.
std::string due_properties(const Broker& broker, const metadata::QueueDef& delay,
                           const MessageView& message);

/// The bindings are only asked if the message has no route yet, or if a queue of its route is gone.
/// Requires: `props` are the message's due_properties().
std::vector<std::shared_ptr<QueueEndpoint>> due_targets(Broker& broker,
                                                        const metadata::QueueDef& delay,
                                                        Position position,
                                                        const MessageView& message,
                                                        std::string_view props);

}  // namespace warren::broker
