#pragma once
// Judges the silence of a peer for each connection that carries its frames. Traffic on one
// connection says nothing about the other, which may hang by itself. Pure.

#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/clock.h"

namespace warren::transport {

/// The connection on which frames travel.
enum class Carrier : std::uint8_t { grpc, direct };
inline constexpr std::size_t kCarriers = 2;
inline const char* carrier_name(Carrier carrier) {
  return carrier == Carrier::grpc ? "grpc" : "direct";
}

/// Owner: a PeerLink, under its lock.
class SilenceWatch {
 public:
  struct Silence {
    Carrier carrier;
    Millis ms;
  };

  /// A new stream begins.
  void begin() {
    uses_direct_ = false;
    // The opening counts as a sign of life, because no check may have run since the last stream.
    for (Heard& state : carriers_) state.heard = true;
  }
  void heard(Carrier carrier) {
    of(carrier).heard = true;
    if (carrier == Carrier::direct) uses_direct_ = true;
  }
  /// A peer sends keepalives over gRPC only while its heartbeats take the direct connection.
  void heard_keepalive() {
    heard(Carrier::grpc);
    uses_direct_ = true;
  }
  /// Counts from `now` again, after a time in which this node did not read.
  void restart(Millis now) { carriers_.fill({false, now}); }
  /// Returns a carrier that is in use and has received nothing for longer than `limit`.
  std::optional<Silence> check(Millis now, Millis limit) {
    std::optional<Silence> found;
    for (const Carrier carrier : {Carrier::grpc, Carrier::direct}) {
      Heard& state = of(carrier);
      if (std::exchange(state.heard, false) || !in_use(carrier)) state.at = now;
      if (now - state.at > limit) found = Silence{carrier, now - state.at};
    }
    return found;
  }
  /// Whether any carrier in use has brought something within `limit`.
  bool heard_within(Millis now, Millis limit) const {
    const auto lately = [&](Carrier carrier) {
      const Heard& state = carriers_[static_cast<std::size_t>(carrier)];
      return state.heard || (in_use(carrier) && now - state.at <= limit);
    };
    return lately(Carrier::grpc) || lately(Carrier::direct);
  }

 private:
  struct Heard {
    bool heard{false};  ///< since the last check
    Millis at{0};       ///< the check that saw it
  };
  Heard& of(Carrier carrier) { return carriers_[static_cast<std::size_t>(carrier)]; }
  bool in_use(Carrier carrier) const { return carrier != Carrier::direct || uses_direct_; }

  std::array<Heard, kCarriers> carriers_{};
  bool uses_direct_{false};
};

}  // namespace warren::transport
