#pragma once
// Collects the evidence that a peer's process has ended, and withholds such evidence about this
// process. Private to cluster/transport.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/transport/peers/idle_connection.h"
#include "cluster/transport/peers/lifeline.h"

namespace warren::transport {

/// Owner: a PeerLink, under its lock.
class EndEvidence {
 public:
  // The stream to the peer
  /// Returns the source port that the stream announces for its idle connection.
  std::uint16_t on_opening(const std::string& address, std::uint16_t port);
  void on_sending_over(int descriptor) { own_.hold(descriptor); }
  void on_peer_reached(bool has_direct_connection);
  void on_dial_failed(const Error& why);

  // The stream from the peer
  /// The peer has opened a stream, and will soon close its former connection.
  void on_peer_called(const std::string& address, std::uint32_t announced_port);
  /// Watches the connection and returns true if it is the announced idle connection.
  bool on_accepted(int descriptor, const std::string& address, std::uint16_t port);
  /// A connection that carries bytes has got the announced port only by address translation.
  void on_not_idle(const std::string& address, std::uint16_t port);
  void on_receiving_over(int descriptor);

  /// Call several times a second.
  void tick(Millis now, bool is_pair_up);
  void close();

  /// A firewall refuses connections too. A proxy also closes them in order.
  bool is_conclusive() const { return has_left_port_ && peers_.is_closed_by_peer(); }

 private:
  bool is_announced(const std::string& address, std::uint16_t port) const {
    return port == announced_port_ && address == caller_address_;
  }

  Lifeline own_, peers_;
  std::unique_ptr<IdleConnection> own_idle_, next_idle_;
  std::string caller_address_;
  std::uint32_t announced_port_{0};  ///< 0 once a direct connection serves instead
  std::optional<Millis> closed_while_up_since_;
  bool was_pair_up_{false};
  bool has_left_port_{false};
};

}  // namespace warren::transport
