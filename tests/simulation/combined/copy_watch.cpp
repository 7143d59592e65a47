#include "tests/simulation/combined/copy_watch.h"

#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

constexpr Micros kCopyWatchPeriod = kSecond / 10;

void extend_to(std::vector<Span>& spans, Micros now) {
  if (spans.empty() || spans.back().end < now - kCopyWatchPeriod)
    spans.push_back({now - kCopyWatchPeriod});
  spans.back().end = now;
}

void record_copies_of(const Machine& machine, const metadata::QueueDef& def, Queue& queue) {
  const Micros now = machine.site.world.now();
  if (def.replicas.size() < 3) extend_to(queue.few_copies, now);
  if (def.replicas.size() > 1) return;
  const std::uint64_t member = def.replicas.empty() ? def.home : def.replicas.front();
  if (const Machine* home = member == 0 ? &machine : machine.site.find(raft::NodeId(member)))
    extend_to(queue.only_copy[home->slot], now);
}

}  // namespace

void watch_copies(Site& site, History& history) {
  site.world.after(kCopyWatchPeriod, [&site, &history] { watch_copies(site, history); });
  record_copies(site, history);
}

void record_copies(Site& site, History& history) {
  for (const Machine* machine : site.machines()) {
    if (machine->app() == nullptr) continue;
    for (Queue& queue : history.queues)
      if (const auto* def =
              machine->app()->broker().catalogue().find_queue(queue.vhost, queue.name))
        record_copies_of(*machine, *def, queue);
  }
}

}  // namespace warren::simulation::combined
