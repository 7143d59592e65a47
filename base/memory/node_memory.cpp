#include "base/memory/node_memory.h"

#include <algorithm>

namespace warren {

namespace {

struct UseFacts {
  std::string_view name;
  std::uint64_t sixty_fourths;  ///< of the budget
  /// The share stops growing at this percentage of the watermark, so that its clients raise no
  /// alarm. 0 = the alarm limits this use.
  std::uint64_t stops_at_percent{0};
  std::uint64_t least_part{8};  ///< the share shrinks to this part of its size
};

constexpr std::array<UseFacts, kMemoryUses> kUses{{
    {"connections", 48, 92, 4},
    {"unread_input", 2},
    {"partial_messages", 24, 85},
    {"transactions", 32, 80, 4},
    {"deliveries", 16, 85},
    {"unacknowledged", 24, 75},
    {"in_flight", 8},
    {"waiting_messages", 8},
    {"resident_bodies", 8},
    {"message_groups", 8, 80},
    {"delayed_messages", 64},
    {"fingerprints", 12, 80},
    {"stream_references", 8, 80},
    {"absent_nodes", 4},
    {"catch_ups", 4},
    {"listings", 8},
    {"definitions", 128, 85, 6},  // The estimate can be twice the real size.
    {"store", 20},
    {"log_lines", 1},
}};

/// No node works below such a watermark, so the operator has set it to block all publishers.
bool blocks_on_purpose(std::uint64_t limit, std::uint64_t watermark) {
  return watermark < std::min<std::uint64_t>(64 << 20, limit / 4);
}

const UseFacts& facts_of(MemoryUse use) { return kUses.at(static_cast<std::size_t>(use)); }

}  // namespace

std::string_view name_of(MemoryUse use) { return facts_of(use).name; }

std::uint64_t memory_budget(std::uint64_t limit, std::uint64_t watermark) {
  return blocks_on_purpose(limit, watermark) ? limit / 5 * 2 : std::min(watermark, limit / 2);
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

/// The ceiling lies above a high watermark, so that the alarm comes first.
std::uint64_t NodeMemory::ceiling() const {
  return std::max(limit_ / 10 * 7, std::min(watermark_ + budget_ / 4, limit_ / 20 * 19));
}

void NodeMemory::set_shares() {
  for (std::size_t index = 0; index < kMemoryUses; ++index) {
    const UseFacts& facts = kUses.at(index);
    const std::uint64_t stop = facts.stops_at_percent == 0 || blocks_on_purpose(limit_, watermark_)
                                   ? ceiling()
                                   : std::min(ceiling(), watermark_ / 100 * facts.stops_at_percent);
    MemoryAccount& account = *accounts_.at(index);
    const std::uint64_t share = memory_share(static_cast<MemoryUse>(index), budget_);
    const std::uint64_t reach = account.used() + stop - std::min(account.used() + stop, measured_);
    account.set_share(std::clamp(reach, share / facts.least_part, share));
  }
}

}  // namespace warren
