#pragma once
// The frames with which nodes request and grant leases on the catalogue. They share a stream with
// the frames of the proposer and the fence.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "cluster/raft/types.h"

namespace warren::metadata {

/// No grant is longer. All releases must agree on this value.
inline constexpr Millis kLeaseMaxMs = 2'000;

/// The state of a node's copy of the metadata log.
struct LogState {
  raft::Index applied{0};
  raft::Index commit{0};
  raft::LogEnd end{};
  raft::Term led_term{0};  ///< the last term in which this process was the effective leader
};

struct LeaseFrame {
  enum class Kind : std::uint8_t {
    request = 20,
    reply = 21,
    release = 22,  ///< the sender stops, and uses none of its grants any more
  };

  Kind kind{Kind::request};
  std::uint64_t incarnation{0};  ///< of the node that sent the request
  Millis requested_at{0};        ///< by the steady clock of that node
  Millis length_ms{0};           ///< 0 = no grant is wanted, or none is given
  LogState log{};                ///< of the sender
  /// A node that uses a present or future grant of the sender has applied the log up to its entry
  /// in `floors`. `floor` applies to the nodes without an entry.
  raft::Index floor{0};
  std::map<raft::NodeId, raft::Index> floors{};
};

std::string encode_lease_frame(const LeaseFrame& frame);
/// Returns nothing if the bytes are malformed or are a frame of another kind.
std::optional<LeaseFrame> decode_lease_frame(std::string_view bytes);

}  // namespace warren::metadata
