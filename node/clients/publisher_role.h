#pragma once
// Tells the queues that deduplicate which kind of client has published a batch. Pure.

#include <boost/container/small_vector.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Caller;
class Subscriptions;

/// Owner: a MessageWriter.
class PublisherRole {
 public:
  explicit PublisherRole(const Caller& caller) : caller_(caller) {}

  /// Names the deliveries of the same channel, which must outlive this object.
  void watch(const Subscriptions& deliveries) { deliveries_ = &deliveries; }

  /// Returns the traits of a batch whose first message with an id is complete now. It also notes
  /// the queues whose deliveries the client may hold, because it may settle them before the flush.
  PublisherTraits begin_batch(bool is_transaction);
  /// Updates the traits of that batch for a queue that it goes to.
  void note_target(PublisherTraits& traits, metadata::QueueUid queue) const;
  /// Returns the traits of an atomic commit. Its targets are not known yet, so a channel that holds
  /// any delivery counts as a worker.
  PublisherTraits begin_commit();
  /// Whether a publish can overtake an earlier settlement of its channel.
  bool is_settling() const;

  /// An exchange that holds a message back forgets the traits, so the properties must stand in for
  /// them. Returns nothing if they can stay as they are.
  std::optional<std::string> properties_to_hold(std::string_view props,
                                                const NativeSection* native) const;

 private:
  /// The traits that stay the same for a connection.
  PublisherTraits of_connection() const;
  bool holds_deliveries() const;

  const Caller& caller_;
  const Subscriptions* deliveries_{nullptr};
  mutable PublisherTraits of_connection_;  // unknown until it is needed
  boost::container::small_vector<metadata::QueueUid, 2> held_queues_;
};

}  // namespace warren::broker
