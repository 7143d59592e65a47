#include "tests/simulation/queues/queue_proposals.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace warren::simulation {

namespace {

constexpr Micros kProposalPatience = 3'000'000;

}  // namespace

Queues::Proposals::Proposals(Queues& all) : all_(all) {
  all_.world_.after(1, [this] { watch_suspicions(); });
}

void Queues::Proposals::propose(Host& host, std::vector<metadata::Command> commands, Done done) {
  for (auto& command : commands)
    if (auto* declare = std::get_if<metadata::DeclareQueue>(&command)) place(host, declare->def);
  node(host).open.push_back({std::move(commands), std::move(done), all_.world_.now()});
  if (node(host).open.size() == 1) commit_soon(host);
}

/// As QueuePlacement::place_copies with the default settings.
void Queues::Proposals::place(const Host& host, metadata::QueueDef& def) const {
  if (def.home == 0) def.home = host.id.value;
  if (!def.durable || def.exclusive) return;
  def.copies = 3;
  def.replicas = {def.home};
  queue_logs::CopyPlan plan{def.copies, {}};
  for (const auto& other : all_.hosts_)
    plan.places.push_back({other->id.value, 0, host.suspects(other->id.value)});
  def.replicas = queue_logs::first_copies(def, plan, all_.with_majority(host.slot));
}

void Queues::Proposals::commit_soon(Host& host) {
  all_.world_.after(all_.world_.prng.between(1'000, 15'000), [this, &host, life = host.life] {
    if (life == host.life) commit(host);
  });
}

void Queues::Proposals::commit(Host& host) {
  std::deque<Open>& open = node(host).open;
  if (!all_.with_majority(host.slot)) {
    for (Open& late : open) {
      if (!late.done || all_.world_.now() - late.since < kProposalPatience) continue;
      const std::vector<Result<void>> unknown(
          late.commands.size(), make_error(Errc::unavailable, "the outcome is unknown"));
      await(
          host, [] { return true; },
          [done = std::exchange(late.done, {}), unknown] { done(unknown); }, late.since);
      if (all_.world_.prng.chance(1, 2)) late.commands.clear();
    }
    return commit_soon(host);
  }
  for (Open& next : std::exchange(open, {})) {
    const auto applied = [this, &host, upto = all_.list_.size() + 1] {
      return std::ranges::all_of(all_.hosts_, [&](const auto& other) {
        return !other->up() || other->heard >= upto || host.suspects(other->id.value);
      });
    };
    Done fenced = [this, &host, applied,
                   done = std::move(next.done)](const std::vector<Result<void>>& results) {
      if (!done) return;
      if (!results.empty() && !results.front()) return done(results);
      await(
          host, applied, [done, results] { done(results); }, all_.world_.now());
    };
    all_.agreed(std::make_shared<const Change>(
        Change{host.slot, host.life, std::move(next.commands), std::move(fenced)}));
  }
}

void Queues::Proposals::stopped(const Host& host) {
  for (Open& next : std::exchange(node(host).open, {})) {
    if (!all_.with_majority(host.slot) || all_.world_.prng.chance(1, 2)) return;
    all_.agreed(std::make_shared<const Change>(Change{0, 0, std::move(next.commands), {}}));
  }
}

void Queues::Proposals::catch_up(Host& host, std::function<void(bool)> done) {
  const auto current = [this, &host, upto = all_.list_.size()] {
    return host.heard >= upto && all_.with_majority(host.slot);
  };
  await(
      host, current, [current, done = std::move(done)] { done(current()); }, all_.world_.now());
}

void Queues::Proposals::await(Host& host, std::function<bool()> ready, std::function<void()> then,
                              Micros since) {
  auto look = std::make_unique<std::function<void()>>(
      [this, &host, ready = std::move(ready), then = std::move(then), since] {
        if (!ready() && all_.world_.now() - since < kProposalPatience)
          return await(host, ready, then, since);
        then();
        host.want_turn();
      });
  const Micros delay = 1'000 + (all_.world_.now() - since) / 2;
  all_.world_.after(delay, [this, &host, life = host.life, look = std::move(look)] {
    if (life == host.life) all_.on(host, std::move(*look));
  });
}

bool Queues::Proposals::leads(const Host& host) const { return all_.host_with_majority() == &host; }

Millis Queues::Proposals::dead_for_ms(const Host& host, NodeId other) const {
  if (other == host.id || !host.replica || !host.replica->peers().suspected(other)) return 0;
  const Micros trusted = nodes_[static_cast<std::size_t>(host.slot)]
                             .trusted_at[static_cast<std::size_t>(slot_of(other))];
  return 1 + (all_.world_.now() - std::max(trusted, host.started_at)) / 1000;
}

void Queues::Proposals::watch_suspicions() {
  all_.world_.after(50'000, [this] { watch_suspicions(); });
  for (const auto& host : all_.hosts_)
    for (const auto& other : all_.hosts_)
      if (!host->awake() || !host->suspects(other->id.value))
        node(*host).trusted_at[static_cast<std::size_t>(other->slot)] = all_.world_.now();
}

}  // namespace warren::simulation
