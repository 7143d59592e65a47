#pragma once
// A named mark in a rare branch. A long run of the simulation fails if it never reaches one, which
// shows that the branch is no longer tested. A probe costs nothing unless its branch is taken.

#include <atomic>
#include <cstdint>
#include <utility>

namespace warren {

/// All probes of a program exist before main() begins. A template has one for each instantiation.
struct Probe {
  Probe(const char* its_name, const char* its_file) noexcept
      : name(its_name), file(its_file), next(std::exchange(first, this)) {}

  static inline Probe* first = nullptr;

  const char* const name;
  const char* const file;
  const Probe* const next;
  std::atomic<std::uint64_t> hits{0};
};

template <class Place>
inline Probe probe_at{Place::name(), Place::file()};

}  // namespace warren

#define WARREN_PROBE(text)                                                       \
  do {                                                                           \
    struct ProbePlace {                                                          \
      static const char* name() noexcept { return text; }                        \
      static const char* file() noexcept { return __FILE__; }                    \
    };                                                                           \
    ::warren::probe_at<ProbePlace>.hits.fetch_add(1, std::memory_order_relaxed); \
  } while (false)
