#include "node/control/repair/admin_damage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/error_cause.h"
#include "base/text.h"
#include "node/app/app.h"
#include "node/app/data_repair.h"
#include "node/control/listings/await_leaders.h"

namespace warren::server {

namespace {

using queue_logs::LostMessages;
using queue_logs::RepairPlan;

DataRepair& repair_of(const AdminCall& call) { return call.app->group()->repair(); }

std::string loss_text(const metadata::QueueDef& def, const RepairPlan& plan) {
  std::uint64_t count = 0;
  for (const LostMessages& messages : plan.messages) {
    if (!messages.count || !messages.position)
      return fmt::format("{} entries of its log, with messages or acknowledgements, cannot be read",
                         plan.entries.size());
    count += *messages.count;
  }
  return fmt::format("{} {} cannot be read, from {} {} on", count,
                     count == 1 ? "message" : "messages",
                     def.type == metadata::QueueType::stream ? "offset" : "position",
                     *plan.messages.front().position);
}

// ---- repair_queue -------------------------------------------------------------------------------

void send_loss_rows(const AdminCall& call, const RepairPlan& plan, const std::string& result) {
  const std::string token = call.flag("dry_run") ? plan.token : std::string();
  for (const auto& row : loss_rows(call.text("name"), plan, result, token)) call.sink->row(row);
}

void repair_there(AdminCall& call, const std::string& node) {
  constexpr Millis kLongestRepairMs = 3'600'000;
  call.args["asked"] = true;
  call.node.cluster().ask_members(
      {node}, "repair_queue", call.args, call.within(kLongestRepairMs),
      [sink = call.sink](const std::vector<transport::NodeAnswer>& answers) {
        const auto& answer = answers.front().answer;
        if (!answer) return sink->fail(answer.error());
        for (const auto& row : answer->rows) sink->row(row);
        sink->done(answer->result);
      });
}

void repair_deciding_copy(AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'",
                                                        call.text("name"), call.vhost()));
  if (const auto* node = def->moves() && !call.flag("asked") ? node_to_repair(call, *def) : nullptr)
    return repair_there(call, node->name);
  const auto plan = repair_of(call).queues().plan(*def);
  if (!plan) return call.sink->done({{"message", "The queue has no known unreadable messages"}});
  if (!plan->obstacle.empty()) {
    send_loss_rows(call, *plan, "unreadable");
    return call.sink->fail(Errc::unavailable, obstacle_text(call, *plan));
  }
  if (call.flag("dry_run")) {
    send_loss_rows(call, *plan, expected_loss(*plan));
    return call.sink->done(
        {{"message", fmt::format("To go on without them, type the same command with --token {} "
                                 "instead of --dry-run",
                                 plan->token)}});
  }
  if (call.text("token").empty())
    return call.sink->fail(Errc::conflict,
                           "messages will be lost: type the same command with --dry-run, which "
                           "shows them and prints the token that the command needs");
  repair_of(call).queues().repair(
      *def, call.text("token"), [call, plan, uid = def->uid](const Result<void>& result) {
        if (!result) return call.sink->fail(result.error());
        send_loss_rows(call, *plan, "lost");
        await_leaders(call.node, {uid}, [sink = call.sink] {
          sink->done({{"message", "The queue goes on without these messages"}});
        });
      });
}

void repair_queue(AdminCall& call) {
  if (call.flag("all") != call.text("name").empty())
    return call.sink->fail(Errc::invalid_argument,
                           "name one queue, or use --all instead of a name");
  if (call.flag("all")) return repair_all_queues(call);
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  const bool has_several_copies =
      def != nullptr && (def->replicas.size() > 1 || !def->leaving.empty());
  if (has_several_copies && call.broker().queues().leader_of(def->uid) == 0)
    return salvage_queue(call, *def, repair_deciding_copy);
  repair_deciding_copy(call);
}

// ---- scrub --------------------------------------------------------------------------------------

struct ScrubWatch {
  std::uint64_t pass{0};
  std::uint64_t faults_before{0};
  Millis shown_ms{0};
  Millis over_ms{0};  ///< when the pass ended
};

void send_scrub_row(const AdminCall& call, const ScrubWatch& watch,
                    const storage::ScrubState& state) {
  call.sink->row({{"percent", state.bytes_total == 0 ? (state.running ? 0 : 100)
                                                     : state.bytes_read * 100 / state.bytes_total},
                  {"bytes_read", state.bytes_read},
                  {"bytes_total", state.bytes_total},
                  {"faults", state.faults - watch.faults_before}});
}

/// The queues in the journal that hold messages and have lost entries. They have no copy to repair.
std::set<storage::GroupUid> damaged_journal_queues(const AdminCall& call) {
  std::set<storage::GroupUid> uids;
  for (const storage::LostRows& rows : repair_of(call).scrub()->lost()) {
    if (rows.from.size() < sizeof(storage::GroupUid)) continue;
    const auto* def =
        call.broker().catalogue().find_queue(load_be<std::uint64_t>(rows.from.data()));
    if (def == nullptr || def->moves() || uids.contains(def->uid)) continue;
    const auto queue = call.broker().queues().served(def->uid);
    const broker::QueueStats stats = queue ? queue->stats() : broker::QueueStats{};
    if (stats.ready + stats.unacked != 0) uids.insert(def->uid);
  }
  return uids;
}

void end_scrub(const AdminCall& call, const ScrubWatch& watch, const storage::ScrubState& state) {
  constexpr std::size_t kQueuesNamed = 10;
  send_scrub_row(call, watch, state);
  std::vector<std::string> left;
  for (const std::string& fault : state.unconfined)
    left.push_back(fault + "; this node's store has to be replaced as a whole");
  const auto damaged = repair_of(call).copies().damaged();
  for (std::size_t i = 0; i < std::min(damaged.size(), kQueuesNamed); ++i)
    left.push_back(repair_of(call).name_of(damaged[i]) +
                   " is damaged: see 'rabbitmqctl explain queue'");
  if (damaged.size() > kQueuesNamed)
    left.push_back(fmt::format("{} more queues are damaged", damaged.size() - kQueuesNamed));
  if (const auto uids = damaged_journal_queues(call); !uids.empty())
    left.push_back(fmt::format(
        "queues without copies have damaged entries: {}{}", repair_of(call).name_of(*uids.begin()),
        uids.size() > 1 ? fmt::format(" and {} more", uids.size() - 1) : ""));
  if (repair_of(call).has_lost_metadata())
    left.emplace_back(
        "the stored metadata are damaged; this node's store has to be replaced as a whole");
  for (std::string& line : left) line = one_line(line);
  if (!left.empty())
    return call.sink->fail(Errc::unavailable, fmt::format("{}", fmt::join(left, "\n")),
                           Cause::several_lines);
  const std::uint64_t faults = state.faults - watch.faults_before;
  call.sink->done({{"message", faults == 0 ? "No damage was found"
                                           : fmt::format("{} damaged blocks were found, and no "
                                                         "message is lost",
                                                         faults)}});
}

/// After the pass, the repairs get some time, so that the answer reports only the remaining damage.
void watch_scrub(const AdminCall& call, ScrubWatch watch) {
  constexpr Millis kLookMs = 50;
  constexpr Millis kShowMs = 2'000;
  constexpr Millis kRepairsMs = 2 * replica::kRepairPatienceMs;
  if (!call.goes_on()) return;
  DataRepair& repair = repair_of(call);
  const storage::ScrubState state = repair.scrub()->state();
  const Millis now = call.node.loop().steady_ms();
  if (state.passes >= watch.pass) {
    if (watch.over_ms == 0) watch.over_ms = now;
    repair.tick();
    const auto is_stuck = [&](storage::GroupUid uid) { return repair.queues().is_damaged(uid); };
    if (std::ranges::all_of(repair.copies().damaged(), is_stuck) ||
        now - watch.over_ms > kRepairsMs)
      return end_scrub(call, watch, state);
  } else if (now - watch.shown_ms >= kShowMs) {
    watch.shown_ms = now;
    send_scrub_row(call, watch, state);
  }
  later(call.node, call.sink, kLookMs, [call, watch] { watch_scrub(call, watch); });
}

void scrub_now(AdminCall& call) {
  storage::Scrub* scrub = repair_of(call).scrub();
  if (scrub == nullptr) return call.sink->done({{"message", "A RAM node stores no data on disc"}});
  const std::uint64_t faults = scrub->state().faults;
  watch_scrub(call, {scrub->start(), faults, call.node.loop().steady_ms()});
}

}  // namespace

std::string obstacle_text(const AdminCall& call, const RepairPlan& plan) {
  if (plan.silent.empty()) return plan.obstacle;
  std::vector<std::string> names;
  for (const raft::NodeId node : plan.silent)
    if (const auto* member = call.broker().catalogue().find_member(node.value))
      names.push_back(member->name);
  return fmt::format("{} (no answer from {})", plan.obstacle, fmt::join(names, ", "));
}

const metadata::MemberDef* node_to_repair(const AdminCall& call, const metadata::QueueDef& def) {
  const std::uint64_t member =
      def.replicas.size() == 1 ? def.replicas.front() : call.broker().queues().leader_of(def.uid);
  return member == call.app->group()->self().value ? nullptr
                                                   : call.broker().catalogue().find_member(member);
}

std::string expected_loss(const RepairPlan& plan) {
  return plan.closed ? "would be lost; acknowledged messages may come again" : "would be lost";
}

std::vector<boost::json::object> loss_rows(const std::string& queue, const RepairPlan& plan,
                                           const std::string& result, const std::string& token) {
  const auto known = [](const std::optional<std::uint64_t>& value) {
    return value ? boost::json::value(*value) : boost::json::value("unknown");
  };
  std::vector<boost::json::object> rows;
  rows.reserve(plan.messages.size());
  for (const LostMessages& messages : plan.messages)
    rows.push_back({{"log_entry", messages.entry},
                    {"position", known(messages.position)},
                    {"messages", known(messages.count)},
                    {"result", result},
                    {"token", token},
                    {"name", queue}});
  return rows;
}

bool is_damaged_here(Node& node, const metadata::QueueDef& def) {
  return node.app()->group()->repair().queues().is_damaged(def.uid);
}

std::optional<DamageFigures> damage_figures(Node& node) {
  DataRepair& repair = node.app()->group()->repair();
  if (repair.scrub() == nullptr) return std::nullopt;
  const storage::ScrubState scrub = repair.scrub()->state();
  const auto& counts = repair.copies().counts();
  DamageFigures figures{std::max<Millis>(0, node.loop().wall_ms() - scrub.checked_ms), scrub.faults,
                        counts.entries_repaired, counts.copies_rebuilt};
  figures.kept_log_bytes = repair.log_budget().bytes();
  figures.kept_log_overflows = repair.log_budget().overflows();
  for (const storage::GroupUid uid : repair.copies().damaged())
    if (repair.queues().is_damaged(uid)) ++figures.queues_damaged;
  return figures;
}

std::vector<std::string> damage_reasons(const AdminCall& call, const metadata::QueueDef& def) {
  const auto plan = repair_of(call).queues().plan(def);
  const std::string& node = call.node.settings().node_name;
  if (!plan) {
    if (!repair_of(call).copies().report(def.uid)) return {};
    return {fmt::format("the copy on {} is damaged, and is being repaired", node)};
  }
  std::vector<std::string> reasons;
  if (!plan->messages.empty())
    reasons.push_back(
        fmt::format("the queue is damaged on {}: {}, and no copy that answers has a "
                    "good one",
                    node, loss_text(def, *plan)));
  reasons.push_back(
      plan->obstacle.empty()
          ? "this command lists the loss, and prints the token with which the queue goes on: " +
                printed_command("rabbitmqctl repair_queue", {"-p", def.vhost}, {def.name},
                                {"--dry-run"})
          : fmt::format("the damaged copy on {} waits: {}", node, obstacle_text(call, *plan)));
  return reasons;
}

void add_damage_methods(AdminTable& table) {
  table["repair_queue"] = {Needs::app_and_vhost, repair_queue, Effect::changes_unless_dry_run};
  table["member_salvage_copy"] = {Needs::app, member_salvage_copy, Effect::changes_unless_dry_run,
                                  Awaits::nothing};
  table["scrub"] = {Needs::app, scrub_now};
}

}  // namespace warren::server
