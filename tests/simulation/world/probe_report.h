#pragma once
// Reports how often the runs of this process have reached the product's probes.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <map>
#include <set>
#include <string_view>

#include "base/plumbing/probe.h"

namespace warren::simulation {

/// Returns the hits of the probes whose path has `folder`, by their names.
inline std::map<std::string_view, std::uint64_t> probe_hits(std::string_view folder) {
  std::map<std::string_view, std::uint64_t> hits;
  for (const Probe* probe = Probe::first; probe != nullptr; probe = probe->next)
    if (std::string_view(probe->file).find(folder) != std::string_view::npos)
      hits[probe->name] += probe->hits;
  return hits;
}

/// In a long run, a probe without a hit fails the test, unless another test must reach it.
inline void report_probes(std::string_view folder,
                          const std::set<std::string_view>& left_to_others = {}) {
  const auto hits = probe_hits(folder);
  EXPECT_FALSE(hits.empty()) << folder << " has no probes";
  for (const auto& [name, count] : hits) {
    fmt::print("{:>8} probe: {}\n", count, name);
    if (count == 0 && !left_to_others.contains(name) && std::getenv("WARREN_LONG") != nullptr)
      ADD_FAILURE() << "no run has reached the probe '" << name << "'";
  }
}

}  // namespace warren::simulation
