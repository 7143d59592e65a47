#pragma once
// Remembers why each publisher of this node has waited in the last seconds. A wait for a rate quota
// or for a turn is short and repeats, so a single look would often miss it.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"

namespace warren::broker {
class Broker;
class Client;
}  // namespace warren::broker

namespace warren::server {

struct PublisherWait {
  std::string reason;  ///< the name of a broker::WaitReason
  std::string text;    ///< as broker::wait_text
};

/// Owner: the app, on the loop's thread.
class RecentWaits {
 public:
  /// Looks at all clients in slices, unless the last look is still under way. Call it twice a
  /// second.
  void tick(broker::Broker& broker);
  /// Returns the wait in which the client is, or else its recent one.
  std::optional<PublisherWait> of(const broker::Client& client) const;

 private:
  struct Seen {
    PublisherWait wait;
    Millis at{0}, worded_at{0};
  };

  void look_at(const broker::Client& client, Millis now);

  std::map<std::uint64_t, Seen> seen_;  // by client
  std::weak_ptr<const void> look_;      // lives while a look is under way
};

}  // namespace warren::server
