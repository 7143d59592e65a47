#pragma once
// The control methods about damaged data, `repair_queue` and `scrub`, and what other methods say of
// a damaged queue.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/control/admin.h"

namespace warren::queue_logs {
struct RepairPlan;
}

namespace warren::server {

void add_damage_methods(AdminTable& table);
/// `repair_queue --all`; see repair/.
void repair_all_queues(AdminCall& call);
/// Asks all copies of the queue. Calls `otherwise` if none of them is closed as damaged.
void salvage_queue(const AdminCall& call, const metadata::QueueDef& def,
                   std::function<void(AdminCall&)> otherwise);
/// The control method with which a node runs one step of a salvage on another.
void member_salvage_copy(AdminCall& call);

/// The node whose copy decides about a repair: the leader's, or the only one. Null for this node.
const metadata::MemberDef* node_to_repair(const AdminCall& call, const metadata::QueueDef& def);
/// Why the queue cannot go on without its lost messages.
std::string obstacle_text(const AdminCall& call, const queue_logs::RepairPlan& plan);
/// The column `result` in a dry run.
std::string expected_loss(const queue_logs::RepairPlan& plan);
/// The rows of `repair_queue` for one queue.
std::vector<boost::json::object> loss_rows(const std::string& queue,
                                           const queue_logs::RepairPlan& plan,
                                           const std::string& result, const std::string& token);

/// This node's copy of the queue is damaged, and no node that answers can repair it.
bool is_damaged_here(Node& node, const metadata::QueueDef& def);
struct DamageFigures {
  Millis scrub_age_ms{0};
  std::uint64_t faults{0};
  std::uint64_t entries_repaired{0};
  std::uint64_t copies_rebuilt{0};
  std::uint64_t queues_damaged{0};
  std::uint64_t kept_log_bytes{0};  ///< see replica::LogBudget
  std::uint64_t kept_log_overflows{0};
};
/// Nothing on a RAM node. Requires: the app runs.
std::optional<DamageFigures> damage_figures(Node& node);
/// The damage in this node's copy of the queue, and its remedy; empty when it is sound.
std::vector<std::string> damage_reasons(const AdminCall& call, const metadata::QueueDef& def);

}  // namespace warren::server
