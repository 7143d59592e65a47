#pragma once
// A named limit that divides work or chooses a path. A server always has the shipped value. A
// simulation may choose a smaller one, so that a small run reaches the code for large operations.

#include <cstdint>

namespace warren {

/// Returns a value from `least` to `shipped`, and the same one for each call with that name.
using BoundChooser = std::int64_t (*)(const char* name, std::int64_t shipped, std::int64_t least);

/// Only a simulation sets this, and only while it has no node.
inline BoundChooser bound_chooser = nullptr;

template <class Number>
class Bound {
 public:
  /// The code must be correct with each value from `least` to `shipped`.
  constexpr Bound(const char* name, Number shipped, Number least)
      : name_(name), shipped_(shipped), least_(least) {}

  // NOLINTNEXTLINE(google-explicit-constructor): a bound stands in the place of a constant.
  [[gnu::always_inline]] operator Number() const {
    if (bound_chooser == nullptr) [[likely]]
      return shipped_;
    return static_cast<Number>(bound_chooser(name_, static_cast<std::int64_t>(shipped_),
                                             static_cast<std::int64_t>(least_)));
  }
  constexpr Number shipped() const { return shipped_; }

 private:
  const char* name_;
  Number shipped_, least_;
};

}  // namespace warren
