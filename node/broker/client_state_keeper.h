#pragma once
// The part of a protocol that looks after its clients' state in the catalogue while they are not
// connected (cluster/metadata/client_state.h). Owner: the broker's ClientTable.

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/metadata/client_state.h"

namespace warren::metadata {
struct QueueDef;
}

namespace warren::broker {

class ClientStateKeeper {
 public:
  virtual ~ClientStateKeeper() = default;
  /// Called with each tick of the broker.
  virtual void tick() = 0;
  /// Takes a notice that another node has sent with Pipes::tell_own. It has the form of a command,
  /// and is neither logged nor applied.
  virtual void on_notice(std::uint64_t member, const metadata::ChangeClientState& notice) = 0;
  /// Called while the deletion of a durable queue is being applied, so it must change no metadata.
  virtual void on_queue_deleted(const metadata::QueueDef& queue) = 0;

  // A connection that has a client id is known here by its stamp from the OwnerClock.

  /// Returns notices about up to `most` connections whose stamps are higher than `cursor`, and
  /// advances it. The result is empty behind the last connection.
  virtual std::vector<metadata::ChangeClientState> list_owners(std::uint64_t& cursor,
                                                               std::size_t most) const = 0;
  /// Closes the connection, because a newer one on another node has its client id.
  virtual void displace_owner(std::uint64_t stamp) = 0;
};

}  // namespace warren::broker
