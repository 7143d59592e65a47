#pragma once
// Divides a turn's messages for one peer into frames, so that a body which several entries share is
// sent once per frame. No state outlives a frame, so a lost frame does not affect the others.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <tuple>
#include <utility>

#include "cluster/replica/frame.h"

namespace warren::replica {

/// Whether the bytes are a frame of the metadata group, whose messages get frames of their own.
bool is_metadata_frame(std::string_view bytes);

/// Owner: the node, for one turn. The messages keep their bodies alive meanwhile.
class FrameFiller {
 public:
  /// `frame_bytes` limits the bytes that are not shared. A single message may exceed the limit.
  explicit FrameFiller(std::size_t frame_bytes) : frame_bytes_(frame_bytes) {}

  /// Finds the bodies that go to one peer more than once. Without this call nothing is shared.
  /// Requires: the peers understand frames with shared bodies.
  void find_shared(std::span<const GroupMessage> mail);
  /// Returns false if take() must be called before this message is added.
  bool fits(const GroupMessage& message) const;
  void add(GroupMessage message);
  bool empty() const { return frame_.messages.empty(); }
  /// Returns the frame, and begins the next one.
  Frame take();

 private:
  struct Size {
    std::size_t plain{0};
    std::size_t shared{0};  ///< bytes of shared bodies that are not in the frame yet
  };
  struct Body {
    std::size_t uses{0};
    std::size_t in_frame{0};  ///< the number of the last frame that contains the body
  };
  /// The peer, and the identity of a tail. The order of addresses has no effect on any frame.
  using Key = std::tuple<raft::NodeId, std::uintptr_t, std::size_t>;

  static Key key_of(raft::NodeId to, const raft::Slice& slice);
  Size size_of(const GroupMessage& message) const;

  std::size_t frame_bytes_;
  std::map<Key, Body> shared_;
  Frame frame_;
  Size size_;
  std::size_t number_{1};
};

}  // namespace warren::replica
