#pragma once
// One peer: dialling it, the pair of streams, what waits to be sent. Private to cluster/transport.
//
// Up means that both streams stand. When one breaks the other is given up with it, so that both
// nodes see the same pairs: a frame of an earlier pair never arrives after the down of that pair.

#include <grpcpp/alarm.h>

#include <memory>
#include <mutex>
#include <string>

#include "cluster/transport/auth/direct_greeting.h"
#include "cluster/transport/peers/direct_move.h"
#include "cluster/transport/peers/end_evidence.h"
#include "cluster/transport/peers/peer_core.h"
#include "cluster/transport/peers/peer_streams.h"
#include "cluster/transport/peers/redial_pace.h"

namespace warren::transport {

class PeerLink : public std::enable_shared_from_this<PeerLink> {
 public:
  /// `former`: of the same node under another name, by which it may be reached still; null = there was none.
  PeerLink(std::shared_ptr<PeerNetCore> core, Peer peer, PeerLink* former = nullptr);

  /// Whom it is about; never changes.
  const Peer& peer() const { return peer_; }
  bool closed() const { return closed_; }

  // ---- by the loop
  void start();
  /// Cuts the peer off for good. `tell`: with on_peer_down when it was up.
  void close(const std::string& why, bool tell);
  void send(Traffic traffic, Lane lane, Rope frame, const replica::FrameOrder& order = {});
  /// Takes out what has not begun to go.
  void drop_unsent(Traffic traffic, Lane lane);
  struct Unsent {
    std::size_t bytes{0};
    std::size_t bytes_on_both{0};  ///< on both carriers together
    replica::GroupSet bulk_groups;
  };
  Unsent unsent(Traffic traffic, Lane lane) const;
  bool up() const;
  PeerState state() const;
  /// The loop knows of this pair, and may send on it; or it took these frames, and others may come.
  void loop_has(const PeerEvent& event);
  /// Gives the pair up when a carrier brought nothing since `limit` ms, though it is read. 0: only begins to count anew.
  /// Also sends the keepalives by which the peer judges our gRPC stream, retries a missing direct connection, and probes an absent peer.
  void end_silence(Millis now, Millis limit);

  // ---- by the acceptor
  /// Takes over the peer's stream; an older one is given up.
  /// Errors: conflict when `incarnation` is behind one already seen, or the process has forgotten frames that it sent
  /// (kPutBack); already_exists when the node lives elsewhere, and this is a copy; cancelled when closed.
  Result<> attach(const std::shared_ptr<InStream>& stream, const v1::StreamOpen& open,
                  const v1::StreamAccept& answer, const std::string& name, const std::string& address);
  /// The peer's stream for which a direct connection greets; null: it does not stand any more.
  std::shared_ptr<InStream> attach(const DirectGreeting& greeting) const;

  // ---- by the streams, with the lock held
  enum class Arrival : std::uint8_t { grpc, keepalive, direct };
  void out_ended(OutStream* stream, const std::string& why);
  void out_accepted(OutStream* stream, std::uint64_t incarnation);
  /// What the stream writes next, at most about `most`; the one before has been written. False:
  /// nothing.
  bool next_write(const OutStream* stream, Carrier carrier, Rope& message, std::size_t most);
  void out_done(OutStream* stream, const grpc::Status& status);
  /// Answers whether to go on reading now.
  bool in_frames(InStream* stream, std::vector<LaneFrame> frames, std::optional<Arrival> arrival);
  void in_broke(InStream* stream, const std::string& why);

  std::mutex& lock() { return lock_; }
  /// The streams and the acceptor report their connections here, with the lock held.
  EndEvidence end_evidence;

 private:
  /// The frames that wait for one carrier.
  struct Outbox {
    LaneWriter waiting;
    std::array<std::size_t, kLanes> in_flight{};
    bool writing{false};
    bool keepalive_due{false};
    Millis keepalive_at{0};
    std::unique_ptr<DirectMove> move;  ///< of gRPC, while a direct connection waits for its traffic

    bool empty() const { return waiting.empty() && !keepalive_due; }
    std::size_t unsent(Lane lane) const { return waiting.bytes(lane) + in_flight[static_cast<std::size_t>(lane)]; }
  };

  // Under the lock:
  std::size_t carrier_index(Traffic traffic) const { return static_cast<std::size_t>(out_->carrier(traffic)); }
  std::size_t unsent_on_both(Lane lane) const { return outboxes_[0].unsent(lane) + outboxes_[1].unsent(lane); }
  Outbox& outbox_of(Carrier carrier) { return outboxes_[static_cast<std::size_t>(carrier)]; }
  DirectMove* moving() const { return outboxes_[static_cast<std::size_t>(Carrier::grpc)].move.get(); }
  bool is_held(Traffic traffic, Lane lane) const { return moving() && traffic == Traffic::queues && moving()->holds(lane); }
  void keep_grpc_alive(Millis now);
  /// Gives the queue traffic to a direct connection that was made late, once none of it waits for gRPC.
  void move_to_direct();
  void send_keepalive();
  void dial_now();
  void dial_later();
  void set_timer(Millis ms);
  void on_timer(std::uint64_t number);
  void on_dialled(Result<std::shared_ptr<Session>> outcome);
  void refused(const Error& why);
  void note_clock(Millis skew_ms);
  void pump(Carrier carrier);
  void maybe_up();
  /// Where the node gives signs of life, if that is not where this stream of it comes from: one of the two is a copy.
  std::string lives_elsewhere(const std::string& name, const std::string& address) const;
  /// Gives up what stands of the pair; tells the loop when it was up.
  void fall(const std::string& why);
  /// Requires: up_.
  bool is_encrypted() const { return out_->session().proved.wire == Wire::tls && in_->opening().terms->wire == Wire::tls; }

  const std::shared_ptr<PeerNetCore> core_;
  const Peer peer_;
  const std::uint64_t number_{++core_->links_made};

  mutable std::mutex lock_;
  std::atomic<bool> closed_{false};
  bool dialling_{false};
  std::shared_ptr<OutStream> out_;
  bool out_ready_{false};
  std::array<Outbox, kCarriers> outboxes_;  ///< empty unless the pair is up
  std::shared_ptr<InStream> in_;
  bool reading_{false};
  std::size_t untaken_{0};
  SilenceWatch silence_;
  bool up_{false};
  std::uint64_t pair_{0};       ///< number of this pair of streams, or of the last one
  std::uint64_t loop_pair_{0};  ///< the last one the loop was told of
  std::uint64_t incarnation_{0};
  std::uint64_t out_incarnation_{0};
  struct {
    std::string name, address;
  } caller_;  ///< what it called itself last, and from where: a renamed or moved node is found by that
  bool by_called_{true};   ///< the next dial goes to that name, else to the one that the cluster knows
  std::string dialled_;    ///< the name of the last dial
  std::uint16_t port_{0};  ///< where it was last
  RedialPace redial_;
  std::unique_ptr<grpc::Alarm> alarm_;
  std::uint64_t timer_{0};
  struct {
    Error last{Errc::internal, ""};
    Millis told_ms{0};
    std::uint64_t count{0};
  } refusals_;
  struct {
    std::uint64_t incarnation{0}, link{0}, frames{0};
  } peer_sent_;  ///< at least so many frames, over that link of that process
  PeerState counts_;
};

}  // namespace warren::transport
