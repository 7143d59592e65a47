#pragma once
// Holds received frames while the bodies that they name are read from this node's disc. To Raft
// this is a delay of the network. Owner: the BodyExchange.

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/replica/body_envelope.h"
#include "cluster/replica/frame.h"
#include "storage/api/body_cache.h"
#include "storage/api/reader.h"

namespace warren::replica {

/// Bounds: beyond 32 MiB or 4,096 frames, and while the disc is slow, no frame is held. The bodies
/// then count as missing, and the sender repeats them.
class DeferredFrames {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  /// Receives a frame again. Its bodies are in memory during the call.
  using Replay = std::function<void(raft::NodeId peer, Bytes frame)>;

  DeferredFrames(const storage::Store& store, std::shared_ptr<storage::BodyCache> bodies,
                 Replay replay)
      : store_(store), bodies_(std::move(bodies)), replay_(std::move(replay)) {}

  /// Returns true if it has taken the frame with this envelope.
  bool defer(raft::NodeId peer, const Bytes& frame, const BodyEnvelope& envelope);
  /// Records that a held frame has a message of the group.
  void note_group(storage::GroupUid group) { groups_.insert(group); }
  /// Takes the entries and snapshot pieces out of `frame` that would overtake a held frame.
  void defer_followers(raft::NodeId peer, Frame& frame);

 private:
  struct Held {
    raft::NodeId peer;
    Bytes frame;
    std::vector<storage::BodyName> names;
  };

  bool may_hold() const;
  void hold(Held held);
  void read_first();
  void replay_first();

  const storage::Store& store_;
  const std::shared_ptr<storage::BodyCache> bodies_;
  const Replay replay_;
  std::deque<Held> held_;
  std::size_t held_bytes_{0};
  std::set<storage::GroupUid> groups_;
  bool is_replaying_{false};
  storage::PendingRead<std::vector<Bytes>> job_;
};

}  // namespace warren::replica
