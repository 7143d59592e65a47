#pragma once
// Runs a world of two clusters with the seeds that the environment asks for.

#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>

#include "tests/simulation/world/world.h"
#include "tests/support/seeds.h"

namespace warren::simulation::sites {

using SeedRun = std::function<void(World&, std::uint64_t seed)>;

/// A violation fails the current test.
inline void run_seed(std::uint64_t seed, const SeedRun& run) {
  World world(seed);
  SCOPED_TRACE(fmt::format("WARREN_SEED={}", seed));
  world.tracing = number_from_environment("WARREN_TRACE", 0) != 0;
  try {
    run(world, seed);
  } catch (const Violation& violation) {
    ADD_FAILURE() << "seed " << seed << " broke " << violation.invariant << ": " << violation.text;
  }
  for (const std::string& line : world.lines) fmt::print("{}\n", line);
}

/// The remaining seeds still run after a violation.
inline void run_seeds(std::uint64_t usual_count, std::uint64_t long_count, const SeedRun& run) {
  for (const std::uint64_t seed : test_seeds(std::getenv("WARREN_LONG") ? long_count : usual_count))
    run_seed(seed, run);
}

}  // namespace warren::simulation::sites
