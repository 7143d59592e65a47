#pragma once
// The declarations on this node that differ from their queue. Owner: the broker's thread.

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/broker/log_limiter.h"

namespace warren::broker {

class Broker;

/// A declaration that failed with 406.
struct RefusedDeclaration {
  metadata::QueueUid uid{0};
  std::uint32_t revision{0};  ///< of the queue at that time
  Millis at_ms{0};            ///< wall time
  std::string text;           ///< the client's error text
  std::string command;        ///< the command line that would resolve it; "" = there is none
  std::string advice;         ///< full sentences with that command, or with another way
  Millis logged_ms{0};        ///< steady time
};

class Redeclarations {
 public:
  /// Records the use of former arguments in the metadata, at most once a minute for each set.
  void note_use(Broker& broker, metadata::QueueUid queue, const metadata::FormerArguments& former);
  /// The same, if the declaration needs former arguments. It does not wait for the record.
  void note_accepted(Broker& broker, const metadata::QueueDef& queue,
                     const metadata::QueueDef& requested);
  /// Logs how to resolve the refusal, and remembers it for a limited number of queues.
  void note_refused(Broker& broker, const metadata::QueueDef& queue,
                    const metadata::QueueDef& requested, const std::string& text);

  /// The last refusal on this node since the queue was declared or altered, or null.
  const RefusedDeclaration* find_refused(const metadata::QueueDef& queue) const;

 private:
  using Uses = std::set<std::pair<metadata::QueueUid, std::int64_t>>;
  std::shared_ptr<Uses> proposed_uses_{std::make_shared<Uses>()};  ///< an answer may outlive this
  LogLimiter log_limiter_;
  std::deque<RefusedDeclaration> refused_;  ///< the oldest first
};

}  // namespace warren::broker
