#pragma once
// The last reported space of each node's disc, and the space that its store has yet to reclaim.
// Pure.

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/clock.h"
#include "cluster/balancing/messages.h"

namespace warren::balancing {

/// A store deletes the files of a removed copy some time later. Without this record, the disc would
/// seem to have shrunk, and its node would give away more and more copies.
class DiscLedger {
 public:
  void note_report(MemberId node, const placement::DiscSpace& space) {
    Disc& disc = discs_[node];
    disc.space = space;
    if (disc.lacking() == 0) disc.expected_until = 0;
  }
  void note_removal(MemberId node, std::uint64_t bytes, Millis now) {
    constexpr Millis kReclaimsWithinMs = 300'000;
    const std::uint64_t removed = unreclaimed_bytes(node, now) + bytes;
    Disc& disc = discs_[node];
    disc.removed = static_cast<std::int64_t>(removed);
    disc.expected_margin = disc.margin() + disc.removed;
    disc.expected_until = now + kReclaimsWithinMs;
  }
  void forget(MemberId node) { discs_.erase(node); }

  bool knows(MemberId node) const { return discs_.contains(node); }
  /// A node that has not reported has no room.
  placement::DiscSpace space(MemberId node) const {
    return knows(node) ? discs_.at(node).space : Disc().space;
  }
  std::uint64_t unreclaimed_bytes(MemberId node, Millis now) const {
    return knows(node) && now < discs_.at(node).expected_until ? discs_.at(node).lacking() : 0;
  }

 private:
  struct Disc {
    placement::DiscSpace space{.room = 0};
    std::int64_t removed{0}, expected_margin{0};
    Millis expected_until{0};

    std::int64_t margin() const {
      return static_cast<std::int64_t>(space.room) - static_cast<std::int64_t>(space.shortfall);
    }
    std::uint64_t lacking() const {
      return static_cast<std::uint64_t>(
          std::clamp<std::int64_t>(expected_margin - margin(), 0, removed));
    }
  };

  std::map<MemberId, Disc> discs_;
};

}  // namespace warren::balancing
