#pragma once
// The bytes that this node has sent to other nodes, by their purpose.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace warren::references {

enum class Purpose : std::uint8_t {
  replication,  ///< the Raft groups of queues, their snapshots and their repairs
  forwarding,   ///< publishes, acknowledgements and the other operations of the pipes
  delivery,
  missing_bodies,  ///< requests for the bodies of references, and their answers
  metadata,
  heartbeats,
};
inline constexpr std::array<std::string_view, 6> kPurposeNames{
    "replication", "forwarding", "delivery", "missing_bodies", "metadata", "heartbeats"};

struct LinkCounts {
  std::array<std::uint64_t, kPurposeNames.size()> sent_bytes{};
  std::uint64_t saved_bytes{0};  ///< of the bodies that were replaced with references
  std::uint64_t lost_frames{0};  ///< received, and dropped as malformed or for want of a body

  std::uint64_t& sent(Purpose purpose) { return sent_bytes.at(static_cast<std::size_t>(purpose)); }
  std::uint64_t sent(Purpose purpose) const {
    return sent_bytes.at(static_cast<std::size_t>(purpose));
  }
};

}  // namespace warren::references
