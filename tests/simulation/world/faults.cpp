#include "tests/simulation/world/faults.h"

#include <algorithm>
#include <array>
#include <span>

namespace warren::simulation {

const char* fault_name(FaultKind kind) {
  static constexpr std::array kNames{
      "kill",   "power_loss", "power_loss_all", "restart", "pause",      "cut_one_way", "cut_both",
      "isolate", "halves",    "ring",           "swizzle", "heal",       "loss",        "repeat",
      "slow",   "reorder",    "disc_stall",     "disc_error", "disc_damage", "disc_full", "disc_rot",
      "transfer", "membership", "clock_jump", "foreign", "coup",
      "clock_stands", "sync_fails", "discs_slow", "disc_lost", "host_lost", "stop", "setback",
      "starved_host", "lossy_host", "mtu_hole"};
  static_assert(kNames.size() == static_cast<std::size_t>(FaultKind::count));
  return kNames[static_cast<std::size_t>(kind)];
}

std::string describe(const Fault& fault) {
  return fmt::format("{}ms {} a={} b={} ms={}", fault.at, fault_name(fault.kind), fault.a, fault.b,
                     fault.ms);
}

std::vector<Fault> plan_faults(std::uint64_t seed, int machines, Millis duration) {
  Prng prng(seed * 0x2545F4914F6CDD1DULL + 17);
  constexpr auto kKinds = static_cast<std::size_t>(FaultKind::clock_stands);
  std::array<std::uint64_t, kKinds> weight{};
  std::uint64_t total = 0;
  for (std::size_t kind = 0; kind < kKinds; ++kind) {
    weight[kind] = prng.chance(1, 2) ? 1 + prng.below(8) : 0;
    auto k = static_cast<FaultKind>(kind);
    if (k == FaultKind::restart || k == FaultKind::heal) weight[kind] = 10;
    if (k == FaultKind::power_loss_all || k == FaultKind::disc_damage ||
        k == FaultKind::disc_rot || k == FaultKind::foreign) {
      weight[kind] = std::min<std::uint64_t>(weight[kind], 2);
    }
    if (plot_of(seed) == Plot::elections || plot_of(seed) == Plot::snapshots) {
      bool keep = k == FaultKind::heal || k == FaultKind::restart || k == FaultKind::slow ||
                  k == FaultKind::repeat || k == FaultKind::kill || k == FaultKind::reorder ||
                  k == FaultKind::cut_both || k == FaultKind::isolate;
      weight[kind] = keep ? std::max<std::uint64_t>(weight[kind], 1) : 0;
    }
    total += weight[kind];
  }
  // Some runs are calm, some never give a leader time to settle.
  std::array<Millis, 4> gaps{100, 300, 800, 2'500};
  Millis gap = gaps[prng.below(gaps.size())];
  std::vector<Fault> plan;
  for (Millis at = 500; at < duration; at += prng.between(1, 2 * gap)) {
    std::uint64_t pick = prng.below(total);
    std::size_t kind = 0;
    while (pick >= weight[kind]) pick -= weight[kind++];
    Fault fault{at, static_cast<FaultKind>(kind), prng.below(static_cast<std::uint64_t>(machines)),
                prng.below(static_cast<std::uint64_t>(machines)), 0};
    std::array<Millis, 5> lengths{20, 200, 600, 1'500, 5'000};
    fault.ms = lengths[prng.below(lengths.size())] + static_cast<Millis>(prng.below(50));
    if (fault.kind == FaultKind::membership || fault.kind == FaultKind::halves) fault.b = prng.next();
    plan.push_back(fault);
  }
  return plan;
}

namespace {

/// The plan of all seeds, and faults of these kinds among them.
std::vector<Fault> plan_with(std::span<const FaultKind> kinds, Prng prng, std::uint64_t seed, int machines, Millis duration) {
  std::vector<Fault> plan = plan_faults(seed, machines, duration);
  const auto count = static_cast<std::uint64_t>(machines);
  const Millis gap = prng.between(500, 3'000);
  for (Millis at = prng.between(500, 2 * gap); at < duration; at += prng.between(1, 2 * gap)) {
    const FaultKind kind = kinds[prng.below(kinds.size())];
    plan.push_back({at, kind, prng.below(count), prng.below(count), prng.between(20, 3'000)});
  }
  const bool slow_discs = prng.chance(1, 4);
  for (Millis at = prng.between(500, 10'000); slow_discs && at < duration; at += prng.between(5'000, 20'000))
    plan.push_back({at, FaultKind::discs_slow, prng.below(count), prng.below(3), prng.between(50, 1'200)});
  std::stable_sort(plan.begin(), plan.end(), [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return plan;
}

}  // namespace

std::vector<Fault> plan_rough(std::uint64_t seed, int machines, Millis duration) {
  constexpr std::array kKinds{FaultKind::clock_stands, FaultKind::sync_fails, FaultKind::disc_lost};
  return plan_with(kKinds, Prng(mix(seed, 0x5EA)), seed, machines, duration);
}

std::vector<Fault> plan_damage(std::uint64_t seed, int machines, Millis duration) {
  constexpr std::array kKinds{FaultKind::disc_damage, FaultKind::disc_rot, FaultKind::disc_lost, FaultKind::host_lost};
  return plan_with(kKinds, Prng(mix(seed, 0xDA3A6E)), seed, machines, duration);
}

std::vector<Fault> plan_stops(std::uint64_t seed, int machines, Millis duration) {
  constexpr std::array kOthers{FaultKind::slow, FaultKind::heal, FaultKind::transfer, FaultKind::membership};
  constexpr std::array<Millis, 5> kAway{50, 300, 1'500, 5'000, 15'000};
  constexpr std::array<Millis, 4> kGaps{150, 600, 2'500, 8'000};
  Prng prng(mix(seed, 0x57095));
  const Millis gap = kGaps[prng.below(kGaps.size())];
  const auto count = static_cast<std::uint64_t>(machines);
  const std::uint64_t others = prng.below(3);
  std::vector<Fault> plan;
  for (Millis at = 3'000; at < duration; at += prng.between(1, 2 * gap)) {
    const bool stop = !prng.chance(others, 6);
    plan.push_back({at, stop ? FaultKind::stop : kOthers[prng.below(kOthers.size())], prng.below(count),
                    stop ? prng.below(count) : prng.next(), kAway[prng.below(kAway.size())]});
  }
  return plan;
}

std::vector<Fault> plan_steady_clocks(std::uint64_t seed, int machines, Millis duration) {
  std::vector<Fault> plan = plan_faults(seed, machines, duration);
  std::erase_if(plan, [](const Fault& fault) { return fault.kind == FaultKind::clock_jump; });
  return plan;
}

std::vector<Fault> plan_freezes(std::uint64_t seed, int machines, Millis duration) {
  constexpr std::array kKinds{FaultKind::pause, FaultKind::pause, FaultKind::isolate, FaultKind::cut_both};
  constexpr Millis kLongest = 7'000;
  Prng prng(mix(seed, 0xF2EE2E));
  std::vector<Fault> plan = plan_steady_clocks(seed, machines, duration);
  // A restart would end the old connections, and with them all that there is to reconcile.
  std::erase_if(plan, [&](const Fault& fault) { return fault.at > duration - kLongest && fault.kind != FaultKind::restart; });
  const auto count = static_cast<std::uint64_t>(machines);
  for (Millis at = prng.between(500, 3'000); at < duration; at += prng.between(1, 5'000))
    plan.push_back({at, kKinds[prng.below(kKinds.size())], prng.below(count), prng.below(count), prng.between(1'000, kLongest)});
  std::stable_sort(plan.begin(), plan.end(), [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return plan;
}

std::vector<Fault> plan_flips(std::uint64_t seed, int machines, Millis duration) {
  std::vector<Fault> plan = plan_steady_clocks(seed, machines, duration);
  std::erase_if(plan, [](const Fault& fault) { return fault.kind == FaultKind::membership; });
  Prng prng(mix(seed, 0xF11B5));
  for (Millis at = prng.between(500, 1'500); at < duration; at += prng.between(1, 1'500))
    plan.push_back({at, FaultKind::disc_rot, prng.below(static_cast<std::uint64_t>(machines)), 0, 0});
  std::stable_sort(plan.begin(), plan.end(), [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return plan;
}

std::vector<Fault> plan_losses(std::uint64_t seed, int machines, Millis begin, Millis duration) {
  constexpr std::array kMore{FaultKind::stop};
  constexpr std::array<Millis, 5> kAway{100, 600, 2'200, 2'200, 3'000};
  Prng prng(mix(seed, 0x1055E5));
  std::vector<Fault> plan;
  if (seed % 2 == 1) plan = plan_with(kMore, Prng(mix(seed, 0x5709)), seed, machines, duration);
  std::erase_if(plan, [](const Fault& fault) { return fault.kind == FaultKind::clock_jump; });
  for (Millis at = begin + prng.between(0, 500); at < duration;) {
    const Millis away = kAway[prng.below(kAway.size())];
    plan.push_back({at, FaultKind::host_lost, prng.below(2), prng.next(), away});
    // The next loss comes during this one, during the return, or when all is well again.
    at += prng.chance(1, 3) ? prng.between(1, away + 600) : away + prng.between(1'500, 2'500);
  }
  std::stable_sort(plan.begin(), plan.end(), [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return plan;
}

std::vector<Fault> plan_witness(std::uint64_t seed, Millis duration) {
  const int machines = witnessed_hosts(seed) + 1;
  std::vector<Fault> plan = plan_losses(seed, machines, 1'500, duration);
  if (seed % 2 == 0) return plan;
  const bool flips = witnessed_flips(seed);
  // The last good copy of a message must not be removed.
  if (flips) std::erase_if(plan, [](const Fault& fault) { return fault.kind == FaultKind::membership; });
  Prng prng(mix(seed, 0xD15C5));
  for (Millis at = prng.between(500, 1'500); at < duration; at += prng.between(1, flips ? 1'500 : 4'000))
    plan.push_back({at, flips ? FaultKind::disc_rot : FaultKind::disc_lost, prng.below(static_cast<std::uint64_t>(machines)), 0,
                    prng.between(20, 3'000)});
  std::stable_sort(plan.begin(), plan.end(), [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return plan;
}

void add_limping(std::vector<Fault>& plan, std::uint64_t seed, Millis duration) {
  constexpr std::array kKinds{FaultKind::starved_host, FaultKind::lossy_host, FaultKind::mtu_hole, FaultKind::discs_slow,
                              FaultKind::pause};
  constexpr Millis kLength = 6'000;
  Prng prng(mix(seed, 0x11A9));
  std::erase_if(plan, [&](const Fault& fault) { return fault.kind != FaultKind::restart && !prng.chance(1, 10); });
  for (Millis at = 1'000; at + kLength < duration; at += kLength + 1) {
    const FaultKind kind = kKinds[prng.below(kKinds.size())];
    const std::uint64_t host = prng.below(3);
    if (kind == FaultKind::pause) {  // a throttled processor
      for (Millis passed = 0; passed < kLength; passed += 100) plan.push_back({at + passed, kind, host, 0, 85});
    } else {
      plan.push_back({at, kind, host, kind == FaultKind::mtu_hole ? (host + 1) % 3 : 0, prng.between(300, 1'500)});
    }
    plan.push_back({at + kLength, FaultKind::heal, 0, 0, 0});
  }
  std::ranges::stable_sort(plan, {}, &Fault::at);
}

std::vector<Fault> plan_lost_partner(std::uint64_t seed, Millis duration) {
  constexpr std::array kBefore{FaultKind::heal, FaultKind::slow, FaultKind::transfer, FaultKind::cut_both};
  Prng prng(mix(seed, 0xA107E));
  std::vector<Fault> plan;
  Millis begin = 0;
  if (seed % 2 == 0) {  // The cut comes just before the leaders of classic queues take their followers' votes away.
    plan.push_back({prng.between(10, 19), FaultKind::cut_both, 0, 1, 0});
    plan.push_back({1'500, FaultKind::host_lost, prng.below(2), 0, 1'000});
    plan.push_back({1'501, FaultKind::heal, 0, 0, 0});
    begin = 4'000;
  }
  for (Millis at = begin + prng.between(500, 4'000); at + 1'000 < duration; at += prng.between(2'000, 7'000)) {
    const std::uint64_t lost = prng.below(2);
    plan.push_back({at, kBefore[prng.below(kBefore.size())], lost, 1 - lost, 0});
    at += prng.between(1, 800);
    plan.push_back({at, FaultKind::host_lost, lost, 0, prng.between(1'000, 3'000)});
    plan.push_back({at + 1, FaultKind::heal, 0, 0, 0});
  }
  return plan;
}

}  // namespace warren::simulation
