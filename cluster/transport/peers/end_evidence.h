#pragma once
// Collects the evidence that a peer's process has ended, and withholds such evidence about this
// process. Private to cluster/transport.

#include "base/result.h"
#include "cluster/transport/peers/lifeline.h"

namespace warren::transport {

/// Owner: a PeerLink, under its lock.
class EndEvidence {
 public:
  void on_sending_over(int descriptor) { own_.hold(descriptor); }
  void on_receiving_over(int descriptor) { peers_.hold(descriptor); }
  /// The peer has opened a stream, and will soon close its former connection.
  void on_peer_called() { peers_.release(); }
  void on_peer_reached() { has_left_port_ = false; }
  void on_dial_failed(const Error& why);
  /// Call several times a second while the pair is down.
  void tick_while_down() const { peers_.discard_input(); }
  void close();

  /// A firewall refuses connections too. A proxy or an older release also closes them in order.
  bool is_conclusive() const { return has_left_port_ && peers_.is_closed_by_peer(); }

 private:
  Lifeline own_, peers_;
  bool has_left_port_{false};
};

}  // namespace warren::transport
