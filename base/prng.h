#pragma once
// Seeded random numbers for pure rooms and tests; not for secrets.

#include <cstdint>

#include "base/plumbing/hashes.h"

namespace warren {

/// splitmix64: one 64-bit state, every seed usable, the same numbers on every build.
class Prng {
 public:
  explicit Prng(std::uint64_t seed) : state_(seed) {}

  std::uint64_t next() { return split_mix(state_ += kSplitMixStep); }
  /// A number in [0, bound); 0 when bound is 0.
  std::uint64_t below(std::uint64_t bound) { return bound == 0 ? 0 : next() % bound; }
  /// A number in [lo, hi].
  std::int64_t between(std::int64_t lo, std::int64_t hi) {
    return lo + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(hi - lo) + 1));
  }
  /// True with probability num/den.
  bool chance(std::uint64_t num, std::uint64_t den) { return below(den) < num; }

 private:
  std::uint64_t state_;
};

}  // namespace warren
