#pragma once
// A transport that may replace the message bodies in a frame with references. Owner: BodyLinks.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "cluster/replica/transport.h"

namespace warren::references {

/// A smaller body is sent in less time than it is looked up.
inline constexpr std::size_t kBodyBytesMin = 2 << 10;
/// A larger body could not be checked and put back into its frame within one turn.
inline constexpr std::size_t kBodyBytesMax = 4 << 20;
constexpr bool may_be_referenced(std::size_t body_bytes) {
  return body_bytes >= kBodyBytesMin && body_bytes <= kBodyBytesMax;
}

/// The place of a body in every copy of a queue.
struct LogPlace {
  storage::GroupUid queue{0};
  raft::Index entry{0};     ///< 0 if the body is in no log
  std::uint32_t offset{0};  ///< from the entry's first message
};

/// A delivered message in a frame.
struct DeliveredRecord {
  const char* record{nullptr};
  LogPlace place;
};

class BodyTransport : public replica::Transport {
 public:
  /// Bodies are found in the shared parts of `frame` that are records or log entries. `delivered`
  /// names the parts that are deliveries, in their order. `delivered_bytes` counts the bytes of all
  /// deliveries in the frame.
  virtual void send_records(raft::NodeId to, Rope frame, std::span<const DeliveredRecord> delivered,
                            std::size_t delivered_bytes) = 0;
};

}  // namespace warren::references
