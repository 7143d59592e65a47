#pragma once
// The two gRPC streams of a pair of nodes: the one we open and the one we accept. They move metadata
// themselves, and the other frames over a direct connection where both sides have one. They say when they break; PeerLink decides.
// Private to cluster/transport.

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>
#include <string>

#include "cluster/transport/calls/dial.h"
#include "cluster/transport/peers/direct.h"
#include "cluster/transport/peers/lane_codec.h"
#include "cluster/transport/peers/silence_watch.h"
#include "cluster/transport/peers/write_pace.h"
#include "proto/transport.pb.h"

namespace warren::transport {

class PeerLink;

inline constexpr char kStreamMethod[] = "/warren.transport.v1.Peers/Stream";
inline constexpr char kAcceptLabel[] = "warren stream accept";
inline constexpr std::uint32_t kStreamVersion = 2;

/// The part of the node that a frame belongs to. The heartbeats between nodes go with the queues.
enum class Traffic : std::uint8_t { metadata, queues };

/// What the acceptor's proof covers.
std::string accept_text(const std::string& open, const v1::StreamAccept& accept);

/// The stream we open and write. Calls into its link come on gRPC threads; every method but those
/// is called under the link's lock. Lives until gRPC is done with it.
class OutStream final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  static std::shared_ptr<OutStream> open(std::shared_ptr<PeerNetCore> core,
                                         std::shared_ptr<PeerLink> link,
                                         std::shared_ptr<Session> session, v1::StreamOpen open);

  /// Asks the link for the messages of a carrier until it has none. By the loop. Requires: accepted, no write under
  /// way on that carrier.
  void write(Carrier carrier);
  void cancel();
  const Session& session() const { return *session_; }
  /// The connection that carries this traffic. Once the stream is accepted, only use_spare() changes it.
  Carrier carrier(Traffic traffic) const {
    return direct_ && traffic == Traffic::queues ? Carrier::direct : Carrier::grpc;
  }
  /// Tries the direct connection again, if the stream has none and a pause has passed.
  void retry_direct(Millis now);
  /// Whether a direct connection is made and carries no frames yet.
  bool has_spare() const { return spare_ && is_spare_ready_; }
  void use_spare() { direct_ = std::move(spare_); }
  /// Why we gave it up, when it was us.
  std::string own_reason;

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

  // ---- by the direct connection, on the loop, without the lock
  bool next_write(Rope& message);
  WritePace& pace() { return pace_; }
  void direct_broke(const std::string& why);

 private:
  OutStream(std::shared_ptr<PeerNetCore> core, std::shared_ptr<PeerLink> link,
            std::shared_ptr<Session> session)
      : core_(std::move(core)),
        link_(std::move(link)),
        session_(std::move(session)),
        stub_(session_->channel) {}
  /// The acceptor's first message. Errors: corruption, unauthenticated.
  Result<v1::StreamAccept> check_accept() const;
  void accepted(const v1::StreamAccept& accept);
  /// `then` runs under the lock when the attempt has ended, unless the stream has ended first.
  void connect_spare(std::function<void()> then);
  void write_next();
  void plan_retry();
  void end_direct();

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<PeerLink> link_;
  std::shared_ptr<OutStream> self_;
  std::shared_ptr<Session> session_;
  grpc::GenericStub stub_;
  grpc::ClientContext context_;
  grpc::ByteBuffer read_, written_;
  std::string open_bytes_;
  std::shared_ptr<DirectOut> direct_, spare_;
  bool is_spare_ready_{false};
  std::optional<Millis> retry_at_;  ///< set while another attempt is planned
  Millis retry_pause_ms_{1'000};
  std::uint64_t number_{0};
  WritePace pace_;       ///< of the direct connection
  WritePace grpc_pace_;  ///< under the lock
  std::chrono::steady_clock::time_point began_{};  ///< the write that gRPC has
  bool accepted_{false};
  bool cancelled_{false};
};

/// The stream we accept and read.
class InStream final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  /// How it was opened: number within its session, and by which process of the peer.
  struct Opening {
    std::string session_id;
    std::uint64_t number{0};
    std::uint64_t incarnation{0};
    std::shared_ptr<const SessionTerms> terms;  ///< holds the session for direct connections
  };

  InStream(grpc::CallbackServerContext* context, std::shared_ptr<PeerNetCore> core,
           std::shared_ptr<PeerLink> link, Opening opening)
      : core_(std::move(core)),
        link_(std::move(link)),
        context_(context),
        opening_(std::move(opening)) {}
  void keep(std::shared_ptr<InStream> self) { self_ = std::move(self); }

  // Under the link's lock:
  void accept(const v1::StreamAccept& answer);
  void read();
  void cancel();
  const Opening& opening() const { return opening_; }

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

  // ---- by the direct connection, on the loop, without the lock
  void take_direct(std::shared_ptr<DirectIn> direct);
  /// The first bytes have arrived, so the peer holds its end of this connection as a Lifeline.
  void on_direct_used(int descriptor);
  /// Answers whether more are wanted now.
  bool take_frames(std::vector<LaneFrame> frames);
  void direct_broke(const std::string& why);

 private:
  void read_direct();
  void read_grpc();
  void end();
  void end_direct();

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<PeerLink> link_;
  std::shared_ptr<InStream> self_;
  grpc::CallbackServerContext* context_;
  const Opening opening_;
  std::shared_ptr<DirectIn> direct_;
  /// Set by the first keepalive over gRPC. All frames that took gRPC have then arrived, so the peer
  /// may make the direct connection at any time.
  bool may_read_direct_{false};
  LaneReader reader_;
  grpc::ByteBuffer read_, written_;
  bool reading_{false};  ///< gRPC will call OnReadDone()
  bool ended_{false};
  bool cancelled_{false};
};

}  // namespace warren::transport
