#pragma once
// The changes of leaders and copies that this node has made, and the messages that its queues have
// given up, until the timeline takes them. Pure.

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

struct Failover;

/// Owner: the broker's thread.
class QueueEvents {
 public:
  /// A node that changes more queues than this at once reports the latest ones.
  static constexpr std::size_t kWaitingMax = 1'000;
  struct Event {
    Millis wall_ms{0};
    std::string line;  ///< the kind, and then the fields in the form of the audit log
  };
  using Done = std::function<void(Result<void>)>;

  void note_takeover(const Failover& failover);
  /// The messages that a queue gives up before the next take() share one event.
  void note_given_up(const metadata::QueueDef& queue, Millis wall_ms);
  /// Returns the callback for applying these commands. If they succeed and add or remove a copy of
  /// one queue, it notes that change before it calls `done`.
  Done watch_copies(const metadata::Catalogue& catalogue,
                    std::span<const metadata::Command> commands, Millis wall_ms, Done done);
  /// Returns the oldest event.
  std::optional<Event> take();

 private:
  struct GivenUp {
    std::string vhost, queue;
    Millis wall_ms{0};
    std::int64_t count{0};
  };

  std::map<metadata::QueueUid, GivenUp> given_up_;
  /// The answer to a command may outlive the broker.
  std::shared_ptr<std::deque<Event>> waiting_{std::make_shared<std::deque<Event>>()};
};

}  // namespace warren::broker
