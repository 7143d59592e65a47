#pragma once
// Gives a running queue the definition that an alteration has left. Pure.

#include "cluster/metadata/shared_queue_def.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::broker {

class Queue;
class ServedQueue;

/// Whether the two would sort the same messages into different priority levels.
bool differ_in_priorities(const metadata::QueueDef& a, const metadata::QueueDef& b);
bool differ_in_single_active(const metadata::QueueDef& a, const metadata::QueueDef& b);
/// Whether they differ in a property that is fixed for the life of a Queue object.
bool needs_new_term(const metadata::QueueDef& a, const metadata::QueueDef& b);

class Redefinition {
 public:
  /// All changes apply at once, except for those that need a new term.
  static void apply(Queue& queue, const metadata::SharedQueueDef& def, QueueSettings settings);
  /// Whether such a change is pending. The next leader builds its queue from the new definition.
  static bool awaits_new_term(ServedQueue& queue);
  /// Whether the queue must log its transient messages even if it has only one copy.
  static bool logs_everything(ServedQueue& queue);
  /// Lets an empty transient queue replace a failed one, whose positions clients may still hold.
  static void continue_positions(Queue& fresh, const Queue& failed);
};

}  // namespace warren::broker
