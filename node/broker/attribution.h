#pragma once
// Changes that are made in a user's name. The events of such a change name the user, and the audit
// log gets its line when the outcome is known.

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/audit.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/plain_deletion.h"

namespace warren::broker {

/// The actor of one proposal, from before it is proposed until it is answered.
/// Owner: the proposal's callback, on the broker's thread.
class Attribution {
 public:
  /// Returns null if neither events nor the audit log need the actor.
  static std::shared_ptr<Attribution> begin(Broker& broker, const Actor& actor,
                                            std::span<const metadata::Command> commands);
  Attribution(Logger& log, Actor actor) : log_(log), actor_(std::move(actor)) {}

  void end(const Result<void>& result);

 private:
  struct Entry {
    AuditLine line;
    LogLevel level;
    std::shared_ptr<const void> ticket;  ///< of Events::expect
  };

  Logger& log_;
  const Actor actor_;
  std::vector<Entry> entries_;
};

Actor actor_of(const Client& client);

/// Broker::apply in the actor's name.
void apply_as(Broker& broker, const Actor& actor, const metadata::Command& command,
              std::function<void(Result<void>)> done);
/// Broker::delete_queue in the actor's name.
void delete_queue_as(Broker& broker, const Actor& actor,
                     const std::shared_ptr<QueueEndpoint>& queue, DeleteIf condition,
                     DeletionWithDebts::Done done);
/// Deletes a queue that a failed request has just created, unless it is in use or has messages.
/// A policy does not protect such a queue.
void undo_declaration_as(Broker& broker, const Actor& actor,
                         const std::shared_ptr<QueueEndpoint>& queue, QueueDeleter::Done done);
/// QueueEndpoint::purge in the actor's name. The first call gives the request its id, if the queue
/// can remember one.
void purge_as(Broker& broker, const Actor& actor, QueueEndpoint& queue,
              const PendingRequest& request, std::function<void(const Asked<std::uint64_t>&)> done);

}  // namespace warren::broker
