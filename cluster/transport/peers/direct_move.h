#pragma once
// Drains the queue traffic from a link's gRPC outbox, so that it can move to a direct connection in
// order. A lane with a backlog takes no more queue frames; they wait for the direct connection. The
// other lanes and the metadata keep flowing. Pure; private to cluster/transport.

#include <algorithm>
#include <array>
#include <cstddef>

#include "cluster/transport/peers/lane_codec.h"

namespace warren::transport {

/// Requires: frames are not empty, and no new frame overtakes another in the gRPC outbox.
class DirectMove {
 public:
  explicit DirectMove(const LaneWriter& grpc) : grpc_(grpc) {
    for (std::size_t lane = 0; lane < kLanes; ++lane) note_queue_frame(static_cast<Lane>(lane));
  }

  /// Whether new queue frames of this lane must wait for the direct connection.
  bool holds(Lane lane) const { return lane != Lane::heartbeats && has_backlog_[index(lane)]; }
  bool is_drained() const { return std::ranges::max(remaining_) == 0; }

  // Call these after the gRPC outbox has changed.
  void note_queue_frame(Lane lane) { remaining_[index(lane)] = grpc_.bytes(lane); }
  void note_drop(Lane lane) {
    remaining_[index(lane)] = std::min(remaining_[index(lane)], grpc_.bytes(lane));
  }
  void note_write(const std::array<std::size_t, kLanes>& taken) {
    for (std::size_t lane = 0; lane < kLanes; ++lane) {
      remaining_[lane] -= std::min(remaining_[lane], taken[lane]);
      if (remaining_[lane] != 0) has_backlog_[lane] = true;
    }
  }

 private:
  static std::size_t index(Lane lane) { return static_cast<std::size_t>(lane); }

  const LaneWriter& grpc_;
  std::array<std::size_t, kLanes> remaining_{};  // bytes up to the end of the last queue frame
  std::array<bool, kLanes> has_backlog_{};
};

}  // namespace warren::transport
