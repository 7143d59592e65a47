#pragma once
// Keeps a node with outdated metadata from confirming messages for a queue that the other nodes
// have deleted, and perhaps declared again. Pure. Owner: the broker's thread.

#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;

/// Whether a confirm for the queue must wait for this node's lease. On a node without a majority,
/// that is false for a queue that promises nothing, and for one that cannot confirm anyway.
bool may_confirm_for_replaced_queue(Broker& broker, metadata::QueueUid uid);

}  // namespace warren::broker
