#pragma once
// What the control methods about copies do with a queue that has several (admin_replicas.cpp: with one).

#include "node/control/admin.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace warren::server {

/// Entries that each other member's copy of a queue led here lacks; nothing of a queue that is not.
std::vector<std::pair<std::string, std::uint64_t>> copy_lags(const AdminCall& call, const metadata::QueueDef& def);
/// Members with a copy, as names; only those that are there with `online`.
std::vector<std::string> copy_names(const AdminCall& call, const metadata::QueueDef& def, bool online = false);
/// The other copies of a classic queue that this node leads, as 3.10.8 shows its mirrors; `synchronised`: those that lack no
/// more than what is on its way to them.
boost::json::array mirror_pids(const AdminCall& call, const metadata::QueueDef& def, bool synchronised);
/// Answers with a row per copy, as its node tells it: what it is in the group, and where its log stands.
void show_copies(const AdminCall& call, const metadata::QueueDef& def);
/// Adds or removes one. Errors: node_not_running (no such member, or a copy for one that is down), as ChangeReplica.
void change_copy(AdminCall& call, const metadata::QueueDef& def, const std::string& node,
                 metadata::ChangeReplica::What what, std::function<void(Result<void>)> done);
/// A copy that was removed stays until the others can do without it. Nobody waits for one whose node is down.
enum class Leaving : std::uint8_t { over, waits, stuck };
inline constexpr const char* kCopyWaits = "the copy stays until the other copies are up to date, and goes then";
inline constexpr const char* kCopyStuck = "the copy stays until the nodes of the other copies run and are out of maintenance, and goes then";
Leaving copy_leaving(const AdminCall& call, metadata::QueueUid uid, const std::string& node);
/// Removes one, and answers when it has gone.
void remove_copy(AdminCall& call, const metadata::QueueDef& def, const std::string& node);
/// Hands the lead to that node's copy, through the leader when that is another node, and answers with `answer` when it leads.
void hand_over_lead(AdminCall& call, const metadata::QueueDef& def, const std::string& node, const boost::json::object& answer = {});
/// Passes the call on to the member it is about, and its answer back. The member has `warren.status_timeout`, or `patience_ms` if that is longer.
void ask_there(AdminCall& call, const std::string& node, const char* method, Millis patience_ms = 0);

}  // namespace warren::server
