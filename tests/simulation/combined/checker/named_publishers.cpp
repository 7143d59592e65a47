// A stream stores each message of a named publisher once and in order, and refuses none.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {

void check_named_publishers(const Evidence& evidence, Verdict& verdict) {
  const auto is_refused = [](const Publish& publish) { return publish.refused_at != kNever; };
  std::map<QueueId, MessageId> latest;  // A stream has one reader, and at most one such publisher.
  for (const Delivery& delivery : evidence.history.deliveries) {
    const Message& message = evidence.history.messages[delivery.message];
    if (!message.has_named_publisher || delivery.queue != message.queues.front()) continue;
    const auto [previous, is_first] = latest.try_emplace(delivery.queue, delivery.message);
    if ((!is_first && previous->second >= delivery.message) ||
        std::ranges::any_of(message.publishes, is_refused))
      verdict.violations.emplace("named-is-stored-once",
                                 evidence.describe(delivery.queue, delivery.message));
    previous->second = delivery.message;
  }
}

}  // namespace warren::simulation::combined
