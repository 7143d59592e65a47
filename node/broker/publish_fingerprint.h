#pragma once
// The fingerprint by which a queue with a deduplication window recognises a repeated publish.

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The facts that decide which headers differ between the attempts of a publisher.
struct VaryingHeaders {
  PublisherTraits publisher{};
  bool time_stamp{false};  ///< which the nodes add, together with the property `timestamp`
  bool node_stamp{false};
  /// Without it, only the headers that release 0.8.0 has left out are left out. Such a leader marks
  /// no deliveries, so a tracer's header may be all that tells a job's retry from its original.
  bool has_lasting_transfers{true};
};

/// Hashes the message's exchange, routing key, body, and the properties that its application has
/// chosen. The log stores the hash, so it must never change. The order of headers does not matter.
PublishDigest publish_digest(const MessageView& message, VaryingHeaders varying);

}  // namespace warren::broker
