#pragma once
// Who is alive, judged per pair of nodes: adaptive silence detection, and what heartbeats prove
// about the groups two nodes share. Owner: the replica node.

#include "base/clock.h"
#include "base/defaults/replication.h"
#include "base/defaults/silence.h"
#include "cluster/raft/core.h"
#include "cluster/replica/frame.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace warren::replica {

/// More than that before it makes a way slow.
inline constexpr std::size_t kBacklogBytes = 64 << 10;

struct LivenessOptions {
  Millis heartbeat_ms{defaults::kPeerHeartbeatMs};
  Millis suspect_floor_ms{defaults::kSuspectMinMs};
  Millis suspect_ceiling_ms{defaults::kSuspectMaxMs};
};

/// Estimates from the gaps between heartbeats when silence means death.
class SilenceDetector {
 public:
  explicit SilenceDetector(Millis now) : last_(now) {}

  void heard(Millis now) { last_ = now; }
  /// The last `pause` ms do not count as silence.
  void excuse(Millis pause, Millis now) { last_ = std::min(now, last_ + pause); }
  Millis last_ms() const { return last_; }
  /// A heartbeat: like heard, and its gap teaches what is normal.
  void heartbeat(Millis now, const LivenessOptions& options);
  Millis threshold(const LivenessOptions& options) const;
  Millis silence_ms(Millis now) const { return now - last_; }
  bool silent(Millis now, const LivenessOptions& options) const {
    return now - last_ > threshold(options);
  }

 private:
  Millis last_;
  Millis last_heartbeat_{0};
  double gap_ms_{100};
  double deviation_ms_{0};
};

/// All peers of one node. A heartbeat vouches for every shared group at once when the digest of
/// the groups led on one side equals the digest of those followed on the other.
class PeerTable final : public raft::Liveness {
 public:
  explicit PeerTable(LivenessOptions options) : options_(options) {}

  void add(raft::NodeId peer, Millis now);
  void keep_only(const std::vector<raft::NodeId>& peers);
  /// Digests of the groups: led by us with each peer, and led by each peer with us as follower.
  void set_digests(std::map<raft::NodeId, std::uint64_t> led,
                   std::map<raft::NodeId, std::uint64_t> followed);

  struct Due {
    raft::NodeId peer;
    Heartbeat heartbeat;
  };
  /// Heartbeats to send now.
  std::vector<Due> due(Millis now);
  /// Peers newly judged dead. Call every 20 ms; a larger gap means we ourselves stood still, and
  /// then nobody is blamed.
  std::vector<raft::NodeId> evaluate(Millis now);

  /// True when a peer that vouched for the groups it leads, or for those it follows, at the last call does not do so any
  /// more.
  bool doubts(Millis now);

  /// The peers for which is_present() has changed since the last call.
  std::vector<raft::NodeId> take_changed() { return std::exchange(changed_, {}); }

  enum class Life { stale, same, restarted };
  /// Anything arrived. Stale: of an older incarnation than one already seen. Restarted: of a newer.
  Life on_frame(raft::NodeId peer, std::uint64_t incarnation, Millis now);
  HeartbeatReply on_heartbeat(raft::NodeId peer, const Heartbeat& heartbeat, Millis now);
  void on_reply(raft::NodeId peer, const HeartbeatReply& reply, Millis now);
  /// The stream broke: suspected at once. Answers true when that is news.
  bool on_down(raft::NodeId peer, Millis now);

  /// The highest that was seen; 0 = none.
  std::uint64_t incarnation(raft::NodeId peer) const;
  bool suspected(raft::NodeId peer) const;
  /// Something came, and it is not suspected. A peer that was just added is neither.
  bool answers(raft::NodeId peer) const;
  /// The peer is not suspected, and it answers this node's heartbeats. A new peer has some time to
  /// begin with that.
  bool is_present(raft::NodeId peer) const { return absent_since(peer) == 0; }
  /// When is_present() became false; 0 while it is true.
  Millis absent_since(raft::NodeId peer) const;
  Millis present_ms(raft::NodeId peer) const override;
  /// Since when nothing came; the time of its adding when nothing ever did. 0 for a stranger.
  Millis silence_ms(raft::NodeId peer, Millis now) const;
  /// True when nothing came for `limit` ms; of a stranger, too.
  bool silent_for(raft::NodeId peer, Millis limit, Millis now) const {
    return !peers_.contains(peer) || silence_ms(peer, now) >= limit;
  }
  Millis heard_ms(raft::NodeId peer) const override;
  Millis confirmed_ms(raft::NodeId peer) const override;
  Millis patience_ms(raft::NodeId peer) const override;
  Millis round_trip_ms(raft::NodeId peer) const override;
  Millis disc_ms(raft::NodeId peer) const override;
  /// The longest that this node or a peer has waited for its disc of late.
  Millis slowest_disc_ms() const;
  Millis own_disc_ms() const { return own_disc_ms_; }
  void set_own_disc_ms(Millis ms) { own_disc_ms_ = ms; }
  bool crowded(raft::NodeId peer) const override;
  /// Looks how much waits to be sent to each peer. Call every 20 ms.
  void look_at_backlogs(Millis now, const std::function<std::size_t(raft::NodeId)>& unsent);

 private:
  struct Peer {
    explicit Peer(Millis now) : silence(now), unanswered_since(now) {}
    void answered(Millis now, Millis took, const LivenessOptions& options);
    SilenceDetector silence;
    Millis unanswered_since;
    Millis absent_since{0};
    std::uint64_t incarnation{0};
    Millis next_heartbeat{0};
    Millis heard{0};
    Millis confirmed{0};
    std::array<Millis, 7> answers{};  ///< what the last ones took, the next at answer % 7
    std::size_t answer{0};
    Millis answered_at{0};
    Millis round_trip{0};  ///< their median: a pause is not distance
    Millis disc_ms{0};     ///< as its last heartbeat said
    std::uint64_t led{0};
    std::uint64_t followed{0};
    bool suspected{false};
    Millis crowded_until{0};  ///< 0 = it is not
    bool vouches_as_leader{false}, vouches_as_follower{false};  ///< at the last call of doubts()
  };

  void set_present(raft::NodeId node, Peer& peer, bool present, Millis now);

  LivenessOptions options_;
  std::vector<raft::NodeId> changed_;
  Millis last_evaluation_{0};
  Millis own_disc_ms_{0};
  std::map<raft::NodeId, Peer> peers_;
};

}  // namespace warren::replica
