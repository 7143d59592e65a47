#include "tests/simulation/world/network.h"

namespace warren::simulation {

void Network::isolate(int machine, int machines, Micros length) {
  for (int other = 0; other < machines; ++other) cut_both(machine, other);
  world_.after(length, [this, machine, machines] {
    for (int other = 0; other < machines; ++other) heal_pair(machine, other);
  });
}

bool Network::inject(const Fault& fault, int machines) {
  const int a = static_cast<int>(fault.a % static_cast<std::uint64_t>(machines));
  const int b = static_cast<int>(fault.b % static_cast<std::uint64_t>(machines));
  switch (fault.kind) {
    case FaultKind::cut_one_way: cut_one_way(a, b); return true;
    case FaultKind::cut_both: cut_both(a, b); return true;
    case FaultKind::isolate:
      for (int other = 0; other < machines; ++other) cut_both(a, other);
      return true;
    case FaultKind::halves:
      for (int i = 0; i < machines; ++i) {
        for (int j = 0; j < i; ++j) {
          if (((fault.b >> i) & 1) != ((fault.b >> j) & 1)) cut_both(i, j);
        }
      }
      return true;
    case FaultKind::ring:
      for (int i = 0; i < machines; ++i) {
        for (int j = 0; j < i; ++j) {
          if (i - j != 1 && i - j != machines - 1) cut_both(i, j);
        }
      }
      return true;
    case FaultKind::swizzle:
      for (int i = 0; i < machines; ++i) {
        world_.after(world_.prng.between(0, fault.ms * 1000), [this, i, a] {
          if (!calm_) cut_both(i, a);
        });
        world_.after(world_.prng.between(0, fault.ms * 2000), [this, i, a] { heal_pair(i, a); });
      }
      return true;
    case FaultKind::heal: heal(); return true;
    case FaultKind::loss: loss_permille = 10 + fault.b * 60; return true;
    case FaultKind::repeat: repeat_permille = 100; return true;
    case FaultKind::slow: slow_permille = 200; return true;
    case FaultKind::reorder: reorder = true; return true;
    case FaultKind::starved_host: limps.starve(a, 20 * fault.ms); return true;
    case FaultKind::lossy_host: limps.lose(a, 200); return true;
    case FaultKind::mtu_hole: limps.drop_large(a, b, 200); return true;
    default: return false;
  }
}

}  // namespace warren::simulation
