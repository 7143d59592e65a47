#pragma once
// A number together with its certainty. Every count that an outage can affect has this type.

#include <cstdint>
#include <optional>
#include <string>

namespace warren::broker {

/// Invariant: an estimate is above 0. It may lack a part, so a result of 0 would prove nothing.
class Figure {
 public:
  Figure(std::uint64_t exact = 0) : value_(exact) {}
  static Figure estimate(std::uint64_t value) { return {value, false}; }
  static Figure unknown() { return estimate(0); }

  bool is_exact() const { return is_exact_; }
  bool is_known() const { return is_exact_ || value_ != 0; }
  std::optional<std::uint64_t> value() const {
    return is_known() ? std::optional(value_) : std::nullopt;
  }
  /// The number for a field that cannot be left out. An unknown figure gives 1, because programs
  /// delete a queue that reports 0 messages, or stop reading it.
  std::uint64_t value_or_one() const { return value().value_or(1); }
  /// The word that answers give in their field `counts`.
  const char* certainty() const {
    if (is_exact_) return "exact";
    return is_known() ? "estimated" : "unknown";
  }

  Figure& operator+=(const Figure& more) {
    return *this = {value_ + more.value_, is_exact_ && more.is_exact_};
  }
  bool operator==(const Figure&) const = default;

 private:
  Figure(std::uint64_t value, bool is_exact) : value_(value), is_exact_(is_exact) {}

  std::uint64_t value_;
  bool is_exact_{true};
};

/// The counts of a queue for which no leader answers.
struct QueueEstimate {
  // These come from the most recent copy within reach, which is on `node`.
  Figure messages{Figure::unknown()}, bytes{Figure::unknown()}, stored{Figure::unknown()};
  std::string node{};
  Figure consumers{Figure::unknown()};  ///< those on the nodes within reach
};

}  // namespace warren::broker
