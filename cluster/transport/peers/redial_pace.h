#pragma once
// Decides when a peer that cannot be reached is dialled again. Private to cluster/transport.
//
// A dial sets up gRPC channels and TLS contexts, which takes milliseconds of processor time. A peer
// that has long been absent is therefore dialled rarely, and its port is probed with a bare TCP
// connection in between.

#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/net/endpoint.h"

namespace warren::transport {

/// Owner: a PeerLink, under its lock. No method blocks.
class RedialPace {
 public:
  static constexpr Millis kLongAbsenceMs = 30'000;
  static constexpr Millis kRarePauseMs = 60'000;
  static constexpr Millis kProbeIntervalMs = 900;
  using Endpoints = std::vector<net::Endpoint>;

  RedialPace() = default;
  ~RedialPace() { close_probes(); }
  RedialPace(const RedialPace&) = delete;
  RedialPace& operator=(const RedialPace&) = delete;

  /// Call when the peer has given a sign of life.
  void reset();
  /// Returns the pause after a failed dial. It doubles from `shortest` to `longest`, and exceeds
  /// that only while tick() probes the peer's `endpoints`.
  Millis next_pause(Millis now, Millis shortest, Millis longest, Endpoints endpoints);
  /// Call several times a second. Returns true if the peer should be dialled at once.
  bool tick(Millis now);

 private:
  void open_probes();
  void close_probes();

  Millis pause_ms_{0};
  std::optional<Millis> absent_since_, ticked_at_;
  Endpoints probed_;         ///< empty unless the peer is dialled rarely
  std::vector<int> probes_;  ///< the sockets that are still connecting
  Millis probe_at_{0};
  std::optional<Millis> refused_at_;
};

}  // namespace warren::transport
