#pragma once
// The retained messages of a virtual host, which the cluster keeps in its metadata. Pure. Owner:
// the broker's thread.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "node/protocols/mqtt/state/stored_message.h"

namespace warren::metadata {
class Catalogue;
}
namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

/// Replaces the retained message of the topic, or clears it if the body is empty. `done` is called
/// once, when the change is on a majority of the discs and every node that serves clients has it,
/// or when a newer message has taken its place. Successful calls for a topic are answered in order.
/// Errors: exhausted (the budget, or the limit of the virtual host); timeout or unavailable (no
/// majority).
void retain(Broker& broker, const std::string& vhost, const StoredMessage& message,
            std::function<void(Result<void>)> done);

/// Finds the retained messages that match a filter, in the order of their topics and a few at a
/// time. The catalogue may change between the calls.
class RetainedWalk {
 public:
  /// The views are valid during the call. Returns false to pause the walk behind this message.
  using Visit = std::function<bool(std::string_view topic, MessageView message)>;

  /// An empty filter matches every topic, also those that begin with $.
  RetainedWalk(std::string vhost, std::string filter);
  /// Looks at up to `most` topics, and leaves out expired messages. Returns false at the end.
  bool some(const metadata::Catalogue& catalogue, Millis wall_ms, std::size_t most,
            const Visit& visit);
  /// The place at which the walk goes on, also for another walk with the same filter.
  const std::string& cursor() const { return from_; }
  void go_to(const std::string& cursor) { from_ = cursor; }

 private:
  std::string vhost_, filter_;
  std::string prefix_;  ///< of all keys that can match
  std::string from_;    ///< the first key that has not been looked at
};

}  // namespace warren::broker::mqtt_state
