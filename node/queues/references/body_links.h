#pragma once
// Stands between the network and its two users that send message bodies, Raft and the pipes. It
// replaces the bodies that a peer has with references, and puts them back on the other side.
// Pure. Owner: the event loop's thread.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/scheduler.h"
#include "node/queues/references/frame_packer.h"
#include "node/queues/references/held_frames.h"
#include "node/queues/references/link_counts.h"

namespace warren::references {

/// To its users it is a network that may delay a frame or, rarely, lose it.
class BodyLinks {
 public:
  static constexpr std::size_t kWindowBytesMax = 32 << 20;

  struct Links {
    Scheduler& loop;
    raft::NodeId self;
    std::uint64_t incarnation;  ///< differs for each object of this node
    replica::Transport& replication;
    replica::Transport& pipes;
    /// Gets each frame as its sender wrote it, or null in the place of a lost one.
    std::function<void(raft::NodeId, Traffic, HeldFrames::Frame)> on_frame;
  };

  explicit BodyLinks(Links links);
  ~BodyLinks();
  BodyLinks(const BodyLinks&) = delete;
  BodyLinks& operator=(const BodyLinks&) = delete;

  /// Until this call, no body is looked for in a log.
  void set_copies(std::unique_ptr<LocalCopies> copies) { copies_ = std::move(copies); }
  /// The transports for the users.
  replica::Transport& replication() const;
  BodyTransport& pipes() const;

  /// Takes a frame from the network. A malformed one is dropped.
  void on_frame(raft::NodeId peer, Traffic traffic, const std::shared_ptr<std::string>& frame);
  /// The frames that wait are lost with their stream.
  void on_peer_down(raft::NodeId peer);

  /// Takes a part of `bytes` for the window, and as much again for frames that wait.
  void set_memory_share(std::size_t bytes);
  std::size_t memory_bytes() const;
  LinkCounts& counts() { return counts_; }

 private:
  class Lane;

  FramePacker::Packed pack(raft::NodeId to, Rope frame, std::span<const DeliveredRecord> delivered);
  void on_request(raft::NodeId peer, std::string_view frame);
  void on_answer(raft::NodeId peer, const HeldFrames::Frame& frame);
  /// Passes on the frames that have their bodies, and requests the bodies that are missing.
  void advance();
  /// Returns false if the turn has no time for further frames.
  bool advance(raft::NodeId peer, Traffic traffic, std::size_t& budget);
  void advance_after(Millis delay);

  const Links links_;
  BodyWindow window_{kWindowBytesMax};
  FramePacker packer_;
  std::unique_ptr<LocalCopies> copies_;
  std::unique_ptr<Lane> replication_, pipes_;
  std::map<std::pair<raft::NodeId, Traffic>, HeldFrames> held_;  ///< none of them is empty
  LinkCounts counts_;
  Millis timer_due_ms_{0};  ///< of the earliest timer; 0 if there is none
  Millis copies_used_ms_{0};
  const std::shared_ptr<const void> life_ = std::make_shared<char>();
};

}  // namespace warren::references
