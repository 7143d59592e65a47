#pragma once
// Sends a body that several groups share on this node's disc to each peer once, however far apart
// in time the groups send their entries, snapshots and repairs. Owner: the object that owns the
// ReplicaNode.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/body_slots.h"
#include "storage/api/body_memory.h"

namespace warren::storage {
class BodyCache;
}

namespace warren::replica {

class DeferredFrames;
class ReplicaNode;

/// A body that a peer has been sent before is replaced by its name, and the peer takes the bytes
/// from its memory or its store. A peer that cannot do so drops the message and reports the name.
/// The message is then repeated like any lost message, with the bytes.
class BodyExchange {
 public:
  struct Links {
    /// Returns the 32 bytes of the SHA-256. Any thread may call it.
    std::function<std::string(std::string_view)> sha256;
  };

  /// Requires: the node outlives this object.
  BodyExchange(ReplicaNode& node, Links links);
  ~BodyExchange();
  BodyExchange(const BodyExchange&) = delete;
  BodyExchange& operator=(const BodyExchange&) = delete;

  /// Frees memory that has not been used for a while. Call at least every second.
  void tick();

  // ---- for the node and its groups
  /// The cache through which rows are read in order to be sent; see read_log_row. It is null if
  /// `exchange` is, or if no names may be sent.
  friend std::shared_ptr<storage::BodyCache> bodies_to_send(const BodyExchange* exchange);
  /// The bytes of the value that the peer will probably not be sent.
  std::size_t bytes_known_to(raft::NodeId peer, const raft::Slice& value);

  Rope encode(Frame frame);
  Rope encode(RepairFrame frame);
  /// These two also take frames without an envelope. They leave out the messages and entries whose
  /// bodies are missing or being read. Errors: those of decode_frame and decode_repair_frame.
  Result<Frame> decode(raft::NodeId peer, const std::shared_ptr<const std::string>& bytes);
  Result<RepairFrame> decode_repair(raft::NodeId peer,
                                    const std::shared_ptr<const std::string>& bytes);

 private:
  /// The peer, and the first bytes of a name. A collision costs one repeated message.
  using Delivery = std::pair<raft::NodeId, std::uint64_t>;
  static constexpr std::size_t kDeliveriesMax = 131'072;

  static Delivery delivery_of(raft::NodeId peer, const storage::BodyName& name);
  bool was_sent(raft::NodeId peer, const storage::BodyName& name);
  BodyEnvelope pack(raft::NodeId to, const std::vector<BodySlot>& slots);
  Result<std::vector<std::size_t>> unpack(raft::NodeId peer, const BodyEnvelope& envelope,
                                          const std::vector<BodySlot>& slots);
  template <class AnyFrame>
  Result<AnyFrame> open_envelope(
      raft::NodeId peer, const std::shared_ptr<const std::string>& bytes, std::string_view magic,
      Result<AnyFrame> (*decode_inner)(const std::shared_ptr<const std::string>&));
  storage::RecentBodies::Bytes resolve(const BodyEnvelope::Body& body);

  ReplicaNode& node_;
  const Links links_;
  const std::shared_ptr<storage::BodyCache> cache_;
  const std::unique_ptr<DeferredFrames> deferred_;
  storage::FifoMap<Delivery, bool> sent_{kDeliveriesMax};  ///< false: the peer lacks the body
  Millis used_ms_{0};
};

}  // namespace warren::replica
