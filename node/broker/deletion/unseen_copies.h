#pragma once
// Keeps a queue from being deleted while copies that are cut off may still confirm its messages.
// Owner: the broker's thread.

#include <functional>
#include <vector>

#include "base/audit.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// BrokerEnv::propose, once enough copies of the queues that the commands delete have answered.
/// Errors: unavailable, naming a queue and its silent nodes.
void propose_unless_copies_are_unseen(Broker& broker, std::vector<metadata::Command> commands,
                                      std::function<void(std::vector<Result<void>>)> done,
                                      const Requester& requester);

/// Whether the deletion of the queue would be refused now, because copies of it are silent.
bool has_unseen_copies(Broker& broker, const metadata::QueueDef& queue);

/// Proposes deletions in the actor's name, without that check.
/// Protected queues and virtual hosts are still refused.
void force_deletions(Broker& broker, const Actor& actor, std::vector<metadata::Command> commands,
                     std::function<void(Result<void>)> done);

}  // namespace warren::broker
