#pragma once
// The Publish frames that a connection has read at once, joined for each publisher. A stream stores
// each run as one chunk, and reading a chunk costs about as much as reading a hundred small
// messages in it. Pure.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/clock.h"
#include "node/queues/stream/entry_pack.h"

namespace warren::stream_protocol {

/// The entries point into the frames, so the owner takes the runs before it lets go of its input.
class JoinedFrames {
 public:
  struct Frame {
    std::uint8_t publisher{0};
    std::uint64_t stream{0};  ///< its uid
    Millis arrived_ms{0};
    std::span<const broker::PublishedEntry> entries;  ///< not empty
  };
  struct Run {
    std::uint8_t publisher{0};
    std::uint64_t stream{0};
    Millis arrived_ms{0};  ///< of its first frame
    bool is_joinable{false};
    std::size_t bytes{0};
    std::vector<broker::PublishedEntry> entries{};
  };

  /// A run stays within `frame_max`, the size of frames that the client has agreed to, unless that
  /// is 0.
  explicit JoinedFrames(std::size_t frame_max);

  /// Whether the frame may be added before the present runs are stored. It may not if it has a
  /// sub-entry, or if its run would grow too large, would pass more filters than its frames, or
  /// would change the order of the messages in a stream.
  bool has_room_for(const Frame& frame) const;
  /// Requires: has_room_for(frame).
  void add(const Frame& frame);
  /// Returns the runs in the order of their first frames.
  std::vector<Run> take();

 private:
  const std::size_t run_bytes_max_;
  std::vector<Run> runs_;  // at most one for each stream
  std::size_t entries_{0};
};

}  // namespace warren::stream_protocol
