// Runs a failover and a restart of all nodes in a simulated cluster of any size, and prints the
// simulated times.
#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <span>
#include <string_view>

#include "tests/simulation/crowd/crowd.h"

namespace {

using warren::simulation::Crowd;
using warren::simulation::CrowdOptions;
using warren::simulation::Micros;

void run(const CrowdOptions& options) {
  Crowd crowd(options);
  Micros since = crowd.world.now(), work = 0;
  const auto finish = [&](std::string_view what, std::uint64_t through) {
    if (options.has_brokers) crowd.publish_to_all(through);
    const Micros served = crowd.world.now() - since;
    crowd.await_recovery();
    fmt::print("{:<22} recovered after {:7.2f} s", what, (crowd.world.now() - since) / 1e6);
    if (options.has_brokers) fmt::print(", all confirmed after {:7.2f} s", served / 1e6);
    fmt::print(", {:.0f} us of work for each queue\n",
               static_cast<double>(crowd.work_us() - work) / static_cast<double>(options.queues));
    std::fflush(stdout);
    crowd.run(2'000'000);
    since = crowd.world.now();
    work = crowd.work_us();
  };
  crowd.import_queues();
  finish("import", 1);
  crowd.kill(1);
  finish("one node killed", 2);
  crowd.start(1);
  finish("that node started", 1);
  for (std::uint64_t id = 1; id <= options.nodes; ++id) crowd.kill(id);
  for (std::uint64_t id = 1; id <= options.nodes; ++id) crowd.start(id);
  finish("all killed and started", 1);
}

}  // namespace

int main(int argc, char** argv) {
  CrowdOptions options;
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  bool is_usage_right = true;
  for (std::size_t n = 1; n < arguments.size(); ++n) {
    const std::string_view name = arguments[n];
    if (name == "--no-brokers") options.has_brokers = false;
    if (name == "--trace") options.traces = true;
    if (name == "--no-brokers" || name == "--trace") continue;
    const auto value = ++n < arguments.size() ? std::strtoull(arguments[n], nullptr, 10) : 0;
    if (name == "--queues")
      options.queues = value;
    else if (name == "--nodes")
      options.nodes = value;
    else if (name == "--slowdown")
      options.slowdown = static_cast<std::int64_t>(value);
    else if (name == "--seed")
      options.seed = value;
    else
      is_usage_right = false;
    is_usage_right = is_usage_right && value != 0;
  }
  if (!is_usage_right || options.nodes < 3) {
    fmt::print(stderr,
               "usage: warren-simulate-crowd [--queues N] [--nodes N (3 or more)] "
               "[--slowdown N] [--seed N] [--no-brokers] [--trace]\n");
    return 2;
  }
  try {
    run(options);
  } catch (const warren::simulation::Violation& violation) {
    fmt::print("FAIL {}: {}\n", violation.invariant, violation.text);
    return 1;
  }
}
