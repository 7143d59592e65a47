#pragma once
// One run: a cluster, its clients, its operator and its faults.

#include <cstdint>
#include <map>
#include <string>

#include "tests/simulation/combined/checker/checker.h"
#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

struct Outcome {
  History history;
  Verdict verdict;
  std::map<std::string, std::int64_t> small_bounds;
};

/// The world must not run afterwards.
Outcome run_plan(World& world, const Plan& plan);

}  // namespace warren::simulation::combined
