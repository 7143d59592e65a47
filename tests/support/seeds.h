#pragma once
// The seeds of a randomised test, which the stage `seeds` replaces with fresh ones.

#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <vector>

namespace warren {

inline std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// The seeds from 1 to `usual_count`, unless WARREN_SEED and WARREN_SEED_COUNT ask for others.
inline std::vector<std::uint64_t> test_seeds(std::uint64_t usual_count) {
  std::vector<std::uint64_t> seeds(number_from_environment("WARREN_SEED_COUNT", usual_count));
  std::iota(seeds.begin(), seeds.end(), number_from_environment("WARREN_SEED", 1));
  return seeds;
}

}  // namespace warren
