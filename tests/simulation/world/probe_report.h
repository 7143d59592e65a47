#pragma once
// Reports how often the runs of this process have reached the product's probes.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <map>
#include <string_view>

#include "base/plumbing/probe.h"

namespace warren::simulation {

/// Covers the probes whose path has `folder`. In a long run, one without a hit fails the test.
inline void report_probes(std::string_view folder) {
  std::map<std::string_view, std::uint64_t> hits;
  for (const Probe* probe = Probe::first; probe != nullptr; probe = probe->next)
    if (std::string_view(probe->file).find(folder) != std::string_view::npos)
      hits[probe->name] += probe->hits;
  EXPECT_FALSE(hits.empty()) << folder << " has no probes";
  for (const auto& [name, count] : hits) {
    fmt::print("{:>8} probe: {}\n", count, name);
    if (count == 0 && std::getenv("WARREN_LONG") != nullptr)
      ADD_FAILURE() << "no run has reached the probe '" << name << "'";
  }
}

}  // namespace warren::simulation
