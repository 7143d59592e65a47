#include "base/memory/node_memory.h"

#include <algorithm>

namespace warren {

namespace {

struct UseFacts {
  std::string_view name;
  std::uint64_t sixty_fourths;  ///< of the budget
};

constexpr std::array<UseFacts, kMemoryUses> kUses{{
    {"connections", 48},
    {"unread_input", 2},
    {"partial_messages", 24},
    {"transactions", 32},
    {"deliveries", 16},
    {"unacknowledged", 24},
    {"in_flight", 8},
    {"waiting_messages", 8},
    {"resident_bodies", 8},
    {"absent_nodes", 4},
    {"catch_ups", 4},
    {"listings", 8},
    {"store", 20},
    {"log_lines", 1},
}};

const UseFacts& facts_of(MemoryUse use) { return kUses.at(static_cast<std::size_t>(use)); }

}  // namespace

std::string_view name_of(MemoryUse use) { return facts_of(use).name; }

std::uint64_t memory_budget(std::uint64_t limit, std::uint64_t watermark) {
  constexpr std::uint64_t kLeast = 64 << 20;
  return std::min(std::max(watermark, kLeast), limit / 2);
}

std::uint64_t memory_share(MemoryUse use, std::uint64_t budget) {
  return budget / 64 * facts_of(use).sixty_fourths;
}

NodeMemory::NodeMemory() {
  for (auto& account : accounts_) account = std::make_shared<MemoryAccount>();
}

void NodeMemory::set_limits(std::uint64_t limit, std::uint64_t watermark) {
  limit_ = limit;
  watermark_ = watermark;
  budget_ = memory_budget(limit, watermark);
  set_shares();
}

void NodeMemory::set_measured(std::uint64_t bytes) {
  measured_ = bytes;
  set_shares();
}

void NodeMemory::set_shares() {
  // The ceiling lies above a high watermark, so that the alarm comes first.
  const std::uint64_t ceiling =
      std::max(limit_ / 10 * 7, std::min(watermark_ + budget_ / 4, limit_ / 20 * 19));
  const std::uint64_t room = ceiling - std::min(ceiling, measured_);
  for (std::size_t index = 0; index < kMemoryUses; ++index) {
    MemoryAccount& account = *accounts_.at(index);
    const std::uint64_t share = memory_share(static_cast<MemoryUse>(index), budget_);
    account.set_share(std::clamp(account.used() + room, share / 8, share));
  }
}

}  // namespace warren
