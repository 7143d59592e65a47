#pragma once
// A second descriptor of a direct or an idle connection, which outlives the pair of streams and
// shows whether the sender's process has ended. Private to cluster/transport.
//
// The sender holds its end until a newer connection replaces it, so a running node never closes it
// in order. Nothing is written towards the sender, so the kernel of a process that ends sends a FIN
// and no reset. A firewall can reset the connection, but it sends no FIN.

namespace warren::transport {

/// Owner: a PeerLink, under its lock.
class Lifeline {
 public:
  Lifeline() = default;
  ~Lifeline() { release(); }
  Lifeline(const Lifeline&) = delete;
  Lifeline& operator=(const Lifeline&) = delete;

  /// Keeps this connection open instead of the former one. The caller still owns `descriptor`.
  /// Holds nothing if the process has no descriptor left.
  void hold(int descriptor);
  void release();
  /// Drops unread bytes, behind which a FIN may be waiting. Requires: nobody wants them.
  void discard_input() const;
  /// Lets the kernel retransmit through a long cut, so that a FIN can still follow.
  void outlast_cut() const;
  /// Whether the other end has closed the connection in order.
  bool is_closed_by_peer() const;

 private:
  int descriptor_{-1};
};

}  // namespace warren::transport
