#pragma once
// The bodies that this node has lately sent or received, and the nodes that have them too.
// Pure. Owner: BodyLinks.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "base/bound.h"
#include "base/clock.h"
#include "base/memory/memory_account.h"
#include "node/queues/references/reference_frames.h"

namespace warren::references {

/// Keeps the frames in which the bodies lie, and copies nothing. Bounds: the limit, and kKeptMs.
/// Only a body in the newest part of the window is referenced. The peer, whose window moves at
/// another speed, then still has it, and this node can still answer a request for it.
class BodyWindow {
 public:
  static constexpr Bound<Millis> kKeptMs{"time of a body in the window", 4'000, 20};

  /// A frame, which counts towards the limit while a body lies in it.
  struct KeptFrame {
    std::shared_ptr<const void> owner;
    MemoryCharge charge;
  };
  using FrameRef = std::shared_ptr<const KeptFrame>;

  struct Body {
    BodyName name;
    std::uint32_t checksum{0};
    std::string_view bytes;
    FrameRef frame;
    Holders holders;
    Millis added_ms{0};
    std::uint64_t added_at_byte{0};

    bool is_held_by(raft::NodeId node) const;
    /// A holder beyond the capacity is not noted, and gets the bytes again.
    void add_holder(raft::NodeId node);
  };

  explicit BodyWindow(std::size_t limit) : limit_(limit) {}

  FrameRef keep(std::shared_ptr<const void> owner, std::size_t bytes);
  /// References to bodies are valid until trim(). Requires: the name is not in the window.
  Body& add(const BodyName& name, std::uint32_t checksum, std::string_view bytes, FrameRef frame,
            Millis now);
  /// The three return null if there is no such body.
  Body* find(const BodyName& name);
  Body* find_at(std::string_view bytes);
  Body* find_equal(std::string_view bytes, std::uint32_t checksum);
  /// From now on the body is the equal `bytes`, so that find_at() finds those.
  void move(Body& body, std::string_view bytes, FrameRef frame);
  bool is_new(const Body& body, Millis now) const;

  void forget_holder(raft::NodeId node);
  /// Drops a bounded number of old bodies. Returns true if more of them are due.
  bool trim(Millis now);
  void set_limit(std::size_t bytes) { limit_ = bytes; }
  std::size_t limit() const { return limit_; }
  std::size_t bytes() const { return kept_.used(); }
  bool empty() const { return bodies_.empty(); }

 private:
  using Content = std::pair<std::size_t, std::uint32_t>;  ///< the size and the checksum

  std::size_t limit_;
  MemoryAccount kept_;
  std::uint64_t added_bytes_{0};
  std::deque<Body> bodies_;
  std::map<BodyName, Body*> by_name_;
  std::map<Content, Body*> by_content_;      ///< the newest of each
  std::map<const char*, Body*> by_address_;  ///< the same; the order has no effect
};

}  // namespace warren::references
