// warren-simulate: runs seeds, prints what broke, replays with a trace, shrinks.
// Usage: warren-simulate [--seed N] [--count N] [--step N] [--seconds CPU] [--chaos MS] [--trace] [--shrink]
//        [--store rows|disc] [--rough | --members | --queues | --damaged-queues | --planned-stops |
//        --mixed-queues | --lone-survivor | --flipped-bits | --witness | --zones | --backups | --mqtt | --streams |
//        --amqp10 | --devices | --all] [--restores | --forced-boots | --holds | --lost-owners |
//        --limping | --small-windows | --message-groups | --ignored-keys] [--mutant N]
// With --step 6 all seeds have the same plot, with --all each seed is of the next kind.

#include "cluster/raft/mutant.h"
#include "tests/simulation/raft/cluster.h"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace {

using warren::simulation::RunOptions;
using warren::simulation::RunResult;
using warren::simulation::Scene;
using warren::simulation::Setback;

// The flags are in the order of the enumerators, and the default has none.
constexpr std::string_view kScenes[] = {"", "--rough", "--members", "--queues", "--damaged-queues", "--planned-stops",
                                        "--mixed-queues", "--lone-survivor", "--flipped-bits", "--witness", "--zones",
                                        "--backups", "--mqtt", "--streams", "--amqp10", "--devices"};
constexpr std::string_view kSetbacks[] = {"", "--restores", "--forced-boots", "--holds", "--lost-owners", "--limping",
                                          "--small-windows", "--message-groups", "--ignored-keys"};

template <typename Enum>
std::optional<Enum> find_flag(std::span<const std::string_view> flags, std::string_view argument) {
  for (std::size_t i = 1; i < flags.size(); ++i) {
    if (flags[i] == argument) return static_cast<Enum>(i);
  }
  return std::nullopt;
}

/// The arguments that repeat this run alone.
std::string replay_arguments(const RunOptions& options) {
  std::string text = fmt::format("--seed {} --count 1", options.seed);
  for (const std::string_view flag : {kScenes[static_cast<std::size_t>(options.scene)],
                                      kSetbacks[static_cast<std::size_t>(options.setback)]}) {
    if (!flag.empty()) text += fmt::format(" {}", flag);
  }
  if (options.store == warren::simulation::StoreKind::disc) text += " --store disc";
  if (options.chaos_ms != RunOptions{}.chaos_ms) text += fmt::format(" --chaos {}", options.chaos_ms);
  return text;
}

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace

int main(int argc, char** argv) {
  std::uint64_t seed = 1, count = 100, step = 1;
  double limit = 60;
  RunOptions options;
  bool trace = false, shrinking = false, all = false;
  for (int i = 1; i < argc; ++i) {
    auto number = [&] { return std::strtoull(i + 1 < argc ? argv[++i] : "0", nullptr, 10); };
    if (!std::strcmp(argv[i], "--seed")) seed = number();
    else if (!std::strcmp(argv[i], "--count")) count = number();
    else if (!std::strcmp(argv[i], "--step")) step = number();
    else if (!std::strcmp(argv[i], "--seconds")) limit = static_cast<double>(number());
    else if (!std::strcmp(argv[i], "--chaos")) options.chaos_ms = static_cast<warren::Millis>(number());
    else if (!std::strcmp(argv[i], "--trace")) trace = true;
    else if (!std::strcmp(argv[i], "--shrink")) shrinking = true;
    else if (const auto scene = find_flag<Scene>(kScenes, argv[i])) options.scene = *scene;
    else if (const auto setback = find_flag<Setback>(kSetbacks, argv[i])) options.setback = *setback;
    else if (!std::strcmp(argv[i], "--all")) all = true;
    else if (!std::strcmp(argv[i], "--store")) {
      std::string kind = i + 1 < argc ? argv[++i] : "";
      if (kind != "disc" && kind != "rows") return std::fprintf(stderr, "--store rows or disc\n"), 2;
      options.store = kind == "disc" ? warren::simulation::StoreKind::disc : warren::simulation::StoreKind::rows;
    }
#ifdef WARREN_RAFT_MUTANTS
    else if (!std::strcmp(argv[i], "--mutant")) warren::raft::active_mutant = static_cast<int>(number());
#endif
    else return std::fprintf(stderr, "unknown argument %s\n", argv[i]), 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  double begin = cpu_seconds();
  std::uint64_t runs = 0, steps = 0, acks = 0, reads = 0, elections = 0, restores = 0, commits = 0;
  std::uint64_t changes = 0, refusals = 0, lost = 0, fenced = 0;
  std::uint64_t joined = 0, left = 0, forgotten = 0, typed = 0, refused = 0, resumed = 0, again = 0;
  std::uint64_t rebuilt = 0, gone = 0, recovered = 0, stopped = 0, went_on = 0;
  std::uint64_t read_back = 0, rests = 0, went_alone = 0, repaired = 0, outvoted = 0, beyond_majority = 0;
  std::map<std::string, std::uint64_t> protocol_counts;
  warren::Millis simulated = 0;
  int failures = 0;
  std::uint64_t setbacks = 0;
  double said = begin;
  for (; runs < count && cpu_seconds() - begin < limit && failures < 5; ++runs, seed += step) {
    if (double now = cpu_seconds(); now - said > 30) {
      said = now;
      std::printf("so far: runs=%llu failures=%d simulated_hours=%.1f next_seed=%llu\n", static_cast<unsigned long long>(runs), failures,
                  static_cast<double>(simulated) / 3.6e6, static_cast<unsigned long long>(seed));
    }
    if (all) options.scene = static_cast<warren::simulation::Scene>(runs % std::size(kScenes));
    options.seed = seed;
    options.plan = warren::simulation::plan_for(seed, options.chaos_ms, options.scene, options.setback);
    options.tracing = trace;
    double run_begin = cpu_seconds();
    RunResult result = run_once(options);
    if (double took = cpu_seconds() - run_begin; took > 2) {
      std::printf("seed %llu was slow: %.1f s\n", static_cast<unsigned long long>(seed), took);
    }
    simulated += result.simulated_ms;
    setbacks += result.setbacks;
    steps += result.steps, acks += result.acks, reads += result.reads;
    elections += result.elections, restores += result.restores, commits += result.commits;
    changes += result.changes, refusals += result.refusals, lost += result.lost, fenced += result.fenced;
    joined += result.joined, left += result.left, forgotten += result.forgotten, typed += result.changed_type;
    refused += result.refused, resumed += result.resumed, again += result.again;
    rebuilt += result.rebuilt, gone += result.gone, recovered += result.recovered;
    stopped += result.stopped, went_on += result.went_on;
    rests += result.rests, went_alone += result.went_alone;
    repaired += result.repaired, outvoted += result.outvoted, beyond_majority += result.beyond_majority;
    for (const auto& [queue, messages] : result.read_back) read_back += messages;
    for (const auto& [event, times] : result.protocol_counts) protocol_counts[event] += times;
    if (trace) {
      for (const auto& line : result.trace) std::puts(line.c_str());
    }
    if (!result.failed) continue;
    ++failures;
    std::printf("%s broke %s: %s (after %lld ms, %llu steps)\n", replay_arguments(options).c_str(),
                result.violation.invariant.c_str(),
                result.violation.text.c_str(), static_cast<long long>(result.simulated_ms),
                static_cast<unsigned long long>(result.steps));
    if (!shrinking) continue;
    options.tracing = false;
    for (const auto& fault : warren::simulation::shrink(options, result.violation.invariant, 200)) {
      std::printf("  %s\n", describe(fault).c_str());
    }
  }
  double cpu = cpu_seconds() - begin;
  if (options.setback != warren::simulation::Setback::none) std::puts(fmt::format("setbacks: {}", setbacks).c_str());
  if (options.scene == warren::simulation::Scene::members) {
    std::puts(fmt::format("members: joined={} left={} forgotten={} changed_type={} refused={} wipes_resumed={}", joined,
                          left, forgotten, typed, refused, resumed).c_str());
  }
  if (options.scene >= warren::simulation::Scene::queues)
    std::puts(fmt::format("queues: confirmed={} delivered={} redelivered={} refused={} beyond_majority={}", acks, reads, again, refused, beyond_majority).c_str());
  if (options.scene == warren::simulation::Scene::damaged_queues)
    std::puts(fmt::format("damage: nodes_rebuilt={} nodes_lost={} queues_recovered={}", rebuilt, gone, recovered).c_str());
  if (options.scene == warren::simulation::Scene::planned_stops || options.scene >= warren::simulation::Scene::witness)
    std::puts(fmt::format("stops: nodes_stopped={} queues_went_on={}", stopped, went_on).c_str());
  if (options.scene >= warren::simulation::Scene::mixed_queues)
    std::puts(fmt::format("kinds: read_back={} rests={} queues_went_alone={}", read_back, rests, went_alone).c_str());
  if (options.scene == warren::simulation::Scene::flipped_bits)
    std::puts(fmt::format("flips: entries_repaired={} copies_outvoted={}", repaired, outvoted).c_str());
  for (const auto& [event, times] : protocol_counts) std::puts(fmt::format("{}: {}", event, times).c_str());
  std::printf("catalogue: changes=%llu refused=%llu lost=%llu fenced=%llu\n", static_cast<unsigned long long>(changes),
              static_cast<unsigned long long>(refusals), static_cast<unsigned long long>(lost),
              static_cast<unsigned long long>(fenced));
  std::printf("runs=%llu failures=%d simulated_hours=%.2f speed=%.0fx steps=%llu acks=%llu reads=%llu "
              "elections=%llu restores=%llu commits=%llu cpu_s=%.1f\n",
              static_cast<unsigned long long>(runs), failures,
              static_cast<double>(simulated) / 3.6e6, static_cast<double>(simulated) / 1000 / cpu,
              static_cast<unsigned long long>(steps), static_cast<unsigned long long>(acks),
              static_cast<unsigned long long>(reads), static_cast<unsigned long long>(elections),
              static_cast<unsigned long long>(restores), static_cast<unsigned long long>(commits), cpu);
  return failures != 0;
}
