#pragma once
// The control methods about damaged data, `repair_queue` and `scrub`, and what other methods say of
// a damaged queue.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

void add_damage_methods(AdminTable& table);

/// This node's copy of the queue is damaged, and no node that answers can repair it.
bool is_damaged_here(Node& node, const metadata::QueueDef& def);
struct DamageFigures {
  Millis scrub_age_ms{0};
  std::uint64_t faults{0};
  std::uint64_t entries_repaired{0};
  std::uint64_t copies_rebuilt{0};
  std::uint64_t queues_damaged{0};
};
/// Nothing on a RAM node. Requires: the app runs.
std::optional<DamageFigures> damage_figures(Node& node);
/// The damage in this node's copy of the queue, and its remedy; empty when it is sound.
std::vector<std::string> damage_reasons(const AdminCall& call, const metadata::QueueDef& def);

}  // namespace warren::server
