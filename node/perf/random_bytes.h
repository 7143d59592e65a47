#pragma once
// The bytes of `--random`. Owner: a producer, or the load that it belongs to.

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <random>

namespace warren::perf {

/// A sequence that does not repeat, so that neither one body nor a block of many can be compressed.
/// Each object has a sequence of its own.
class RandomBytes {
 public:
  /// Overwrites the first `percent` per cent of the `size` bytes at `to`.
  void fill(char* to, std::size_t size, int percent = 100) {
    std::size_t left = size * static_cast<std::size_t>(percent) / 100;
    std::uint64_t counter = counter_;  // The compiler keeps only a local copy in a register.
    for (; left >= sizeof counter; left -= sizeof counter, to += sizeof counter) {
      const std::uint64_t word = scramble(counter += kStep);
      std::memcpy(to, &word, sizeof word);
    }
    if (left != 0) {
      const std::uint64_t word = scramble(counter += kStep);
      std::memcpy(to, &word, left);
    }
    counter_ = counter;
  }

 private:
  static constexpr std::uint64_t kStep = 0x9e3779b97f4a7c15;  // 2^64 divided by the golden ratio

  /// The standard library's engines would cost more than the broker spends on a large body.
  static std::uint64_t scramble(std::uint64_t value) {
    value = (value ^ value >> 32) * kStep;
    return value ^ value >> 29;
  }

  std::uint64_t counter_{scramble(std::random_device()())};
};

}  // namespace warren::perf
