#pragma once
// The source of transfers that come from no queue: a channel by which a shovel or a federation link
// publishes into its own node.

#include <cstdint>

#include "cluster/metadata/types.h"
#include "node/queues/queue/delays/target_lines.h"

namespace warren::broker {

class PublishBatch;

/// No queue has a uid from here on.
inline constexpr metadata::QueueUid kFirstLinkSource = std::uint64_t{1} << 62;

constexpr metadata::QueueUid link_source(std::uint64_t hash) {
  return kFirstLinkSource + hash % kFirstLinkSource;
}
constexpr bool is_link_source(metadata::QueueUid source) { return source >= kFirstLinkSource; }

/// Each seat of a link (link_seats.h) has a range of numbers of this size.
inline constexpr std::uint64_t kNumbersOfSeat = std::uint64_t{1} << 46;
inline constexpr std::uint64_t kNumberedSeats = std::uint64_t{1} << 16;

/// Keeps the messages that TransferSender sends for a channel, as a queue does for its parcels.
class LinkSource {
 public:
  virtual TargetLines& lines() = 0;
  /// One target has answered the attempt of the message.
  virtual void on_answer(Position p, const PublishBatch& batch) = 0;
  /// With `has_arrived`, each target has accepted the message or is deleted.
  virtual void end_attempt(Position p, bool has_arrived) = 0;

 protected:
  ~LinkSource() = default;
};

}  // namespace warren::broker
