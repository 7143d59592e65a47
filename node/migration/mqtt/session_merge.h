#pragma once
// Decides how the two copies of a session's queue and subscriptions become equal again. Pure.

#include <optional>
#include <string>
#include <vector>

#include "node/migration/mqtt/old_mqtt.h"

namespace warren::migration {

/// A method for the old broker. `binding.destination` is the queue, and `binding.arguments` also
/// serve a declaration.
struct SessionCall {
  enum class Kind : std::uint8_t { require_unused, declare, purge, remove, bind, unbind };
  Kind kind{};
  metadata::BindingDef binding;
};

/// The changes are made in the order of the fields. After a failure, the merge is decided anew.
struct SessionChanges {
  std::vector<SessionCall> on_old;
  /// The queues of a session that the old broker no longer has. If all are empty, the merged queue
  /// is deleted here.
  std::vector<metadata::QueueUid> vanished;
  std::vector<metadata::Command> here;
  json::object queue;    ///< the definition of a queue to declare here
  json::object session;  ///< the session to register here, as a backup has it
  /// Replaces all further changes if the old queue has a consumer. Without it, the merge fails
  /// then.
  std::optional<metadata::ChangeClientState> if_used;

  bool empty() const { return on_old.empty() && here.empty() && queue.empty() && session.empty(); }
};

/// Requires: `old` was read after the last change of this queue on the old broker.
SessionChanges merge_session(const Context& context, const OldMqtt& old, const ObjectName& queue);

/// Starts the expiry interval of a paired offline session again when a part of it has passed,
/// because its client may be using the old broker unobserved.
std::optional<metadata::ChangeClientState> postpone_expiry(const Context& context,
                                                           const metadata::QueueDef& queue);

}  // namespace warren::migration
