#pragma once
// The gate of mutants: each bug is switched on in a process of its own, and seeds run until one
// breaks an invariant or an assertion. The gate counts seeds, so its verdict is the same on a slow
// machine and on a fast one.

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/raft/mutant.h"
#include "tests/simulation/raft/cluster.h"
#include "tests/support/seeds.h"

namespace warren::simulation {

/// The runs in which a mutant is looked for.
struct Search {
  Scene scene{Scene::cluster};
  Plot plot{Plot::chance};  ///< Only seeds with this plot run; `chance` takes every seed.
  StoreKind store{StoreKind::rows};
  /// Makes faults that provoke the bug. Without it, a seed has its usual plan.
  std::vector<Fault> (*plan)(std::uint64_t seed, Millis chaos_ms){nullptr};
  Millis chaos_ms{RunOptions().chaos_ms};
};

struct Mutant {
  int number;
  const char* what;
  Search search{};
};

/// A mutant that this many seeds do not find has survived. A few seeds find most mutants.
inline constexpr std::uint64_t kSeedsPerMutant = 2'000;

struct Outcome {
  enum class Kind { passed, broke, abandoned } kind{Kind::passed};
  std::string invariant;
};

inline RunOptions options_of(const Search& search, std::uint64_t seed) {
  RunOptions options;
  options.seed = seed;
  options.store = search.store;
  options.scene = search.scene;
  options.chaos_ms = search.chaos_ms;
  options.plan = search.plan ? search.plan(seed, search.chaos_ms)
                             : plan_for(seed, search.chaos_ms, search.scene);
  return options;
}

/// Runs in the child, and writes the name of the broken invariant to `out`.
[[noreturn]] inline void run_and_exit(const RunOptions& options, int mutant, int out) {
  // A mutant may loop for ever. The timer ends such a run, which then counts for nothing.
  constexpr itimerval kWatchdog{{0, 0}, {120, 0}};
  constexpr rlimit kNoCore{0, 0};
  if (std::freopen("/dev/null", "w", stderr) == nullptr) _exit(3);
  setitimer(ITIMER_VIRTUAL, &kWatchdog, nullptr);
  setrlimit(RLIMIT_CORE, &kNoCore);
  raft::active_mutant = mutant;
  const RunResult result = run_once(options);
  const std::string& name = result.violation.invariant;
  _exit(write(out, name.data(), name.size()) < 0 ? 3 : result.failed ? 1 : 0);
}

/// Runs one seed in a process of its own. Mutant 0 is the code as it is shipped.
inline Outcome run_in_child(const RunOptions& options, int mutant) {
  int ends[2];
  if (pipe(ends) != 0) std::abort();
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child < 0) std::abort();
  if (child == 0) run_and_exit(options, mutant, ends[1]);
  close(ends[1]);
  char name[64];
  const ssize_t length = read(ends[0], name, sizeof name);
  close(ends[0]);
  int status = 0;
  waitpid(child, &status, 0);
  if (WIFSIGNALED(status)) {
    const bool was_ended = WTERMSIG(status) == SIGVTALRM || WTERMSIG(status) == SIGKILL;
    return {was_ended ? Outcome::Kind::abandoned : Outcome::Kind::broke, "assertion"};
  }
  if (WEXITSTATUS(status) == 0) return {};
  if (WEXITSTATUS(status) != 1 || length <= 0) return {Outcome::Kind::abandoned, ""};
  return {Outcome::Kind::broke, std::string(name, static_cast<std::size_t>(length))};
}

struct Finding {
  std::uint64_t seed{0};
  std::uint64_t runs{0};
  std::string invariant;
};

/// The first seed from `seed` on that breaks with the mutant and passes without it.
inline std::optional<Finding> hunt(const Mutant& mutant, std::uint64_t seed) {
  const Search& search = mutant.search;
  for (std::uint64_t runs = 1; runs <= kSeedsPerMutant; ++runs, ++seed) {
    while (search.plot != Plot::chance && plot_of(seed) != search.plot) ++seed;
    const RunOptions options = options_of(search, seed);
    const Outcome outcome = run_in_child(options, mutant.number);
    if (outcome.kind != Outcome::Kind::broke) continue;
    const Outcome shipped = run_in_child(options, 0);
    if (shipped.kind == Outcome::Kind::passed) return Finding{seed, runs, outcome.invariant};
    fmt::print("NOTE seed {} of mutant {} does not pass without the mutant either: {}\n", seed,
               mutant.number, shipped.invariant);
  }
  return std::nullopt;
}

/// Expects that every mutant is noticed, and prints by which invariant.
inline void expect_noticed(std::span<const Mutant> mutants) {
  const char* only = std::getenv("WARREN_MUTANT_ONLY");
  fmt::print("mutant  seed   runs  invariant                   bug\n");
  for (const Mutant& mutant : mutants) {
    if (only && std::atoi(only) != mutant.number) continue;
    const auto found = hunt(mutant, number_from_environment("WARREN_SEED", 1));
    const Finding shown = found.value_or(Finding{0, kSeedsPerMutant, "SURVIVES"});
    fmt::print("{:>6} {:>5} {:>6}  {:<26}  {}\n", mutant.number, shown.seed, shown.runs,
               shown.invariant, mutant.what);
    EXPECT_TRUE(found.has_value()) << "mutant " << mutant.number << " survives: " << mutant.what;
  }
}

}  // namespace warren::simulation
