#include "node/control/balancing/admin_balancing.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "cluster/metadata/walk.h"
#include "node/app/balancing.h"
#include "node/config/formats/values.h"
#include "node/control/balancing/status_json.h"
#include "node/control/leader/metadata_leader.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// A node that has started only to leave the cluster answers too, because it still leads queues.
void report_to_balancer(AdminCall& call) {
  const transport::PeerIdentity& peer = call.sink->peer();
  App* const app = call.node.member_app();
  // A node that still hands its votes over may need a plan for the copy that is to take them.
  const bool has_ended = call.node.app_stops() && call.node.app() == nullptr;
  if (app == nullptr || !call.node.cluster().has_app_started() || has_ended)
    return call.sink->fail(Errc::unavailable, "the queues of this node are not running");
  const auto* caller = app->broker().catalogue().find_member(std::string_view(peer.node_name));
  if (peer.role != "node" || caller == nullptr || caller->node_id != peer.node_id)
    return call.sink->fail(Errc::permission_denied, "only members may call this method");
  call.sink->done(
      balancing::to_json(app->balancing().answer(balancing::request_from_json(call.args))));
}

// ---- the status ----

void show_own_balancer(const AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  balancing::Status status;
  if (const balancing::Balancer* balancer = call.app->balancing().balancer()) {
    status = balancer->status(kListedMovesMax);
  } else {
    status.summary.is_paused = balancing::read_controls(catalogue).is_paused;
    status.rate = balancing::read_rate(catalogue).value_or(
        static_cast<std::uint64_t>(call.node.settings().queues.rebuild_rate));
  }
  call.sink->done(balancing_status_json(status, catalogue, call.app->group()->standings(),
                                        call.broker().wall_ms()));
}

void balancing_status(AdminCall& call) {
  const metadata::MemberDef* leader = other_metadata_leader(call);
  if (leader == nullptr || call.flag("forwarded"))
    return run_on_metadata_leader(call, "balancing_status", show_own_balancer);
  constexpr Millis kStatusPatienceMs = 5'000;
  ask_metadata_leader(call, leader->name, "balancing_status", call.within(kStatusPatienceMs),
                      [call, name = leader->name](const Result<transport::CallAnswer>& answer) {
                        if (answer) return call.sink->done(answer->result);
                        call.sink->fail(
                            Errc::unavailable,
                            fmt::format("node {}, which plans the moves, gave no status ({})", name,
                                        answer.error().text));
                      });
}

// ---- the controls ----

balancing::Balancer::Completion answer_to_control(const AdminCall& call) {
  return [sink = call.sink](const Result<void>& result) {
    result ? sink->done(json::object{}) : sink->fail(result.error());
  };
}

void store_control(const AdminCall& call, const metadata::Command& command) {
  call.broker().apply(command, answer_to_control(call));
}

void pause_balancing(AdminCall& call) { store_control(call, balancing::record_pause(true)); }
void resume_balancing(AdminCall& call) { store_control(call, balancing::record_pause(false)); }

void set_balancing_rate(AdminCall& call) {
  const std::string text = call.text("rate");
  if (text == "default") return store_control(call, balancing::record_rate(std::nullopt));
  const auto size = config::parse_size(text);
  if (!size) return call.sink->fail(size.error());
  const auto rate = static_cast<std::uint64_t>(*size);
  if (rate < balancing::kLeastRate || rate > balancing::kMostRate)
    return call.sink->fail(Errc::invalid_argument,
                           "the rate must be between 64KiB and 1TiB per second, or 'default'");
  store_control(call, balancing::record_rate(rate));
}

/// Answers with a warning about the queues that have no group, and therefore cannot move. Exclusive
/// queues are left out, because they end with their connections anyway.
void answer_with_immovable_queues(const AdminCall& call, std::uint64_t member) {
  auto step = [call, member, walk = metadata::VhostWalk<>(call.broker().catalogue()),
               count = std::size_t{0}, example = std::string()]() mutable {
    constexpr std::size_t kQueuesPerStep = 256;
    if (!call.goes_on()) return false;
    const auto visit = [&](const auto&, const metadata::QueueDef& def) {
      if (!def.moves() && !def.exclusive && def.home == member && count++ == 0)
        example = fmt::format("'{}' in vhost '{}'", def.name, def.vhost);
    };
    if (walk.some(call.broker().catalogue(), &metadata::Vhost::queues, kQueuesPerStep, visit))
      return true;
    json::object result;
    if (count != 0)
      result["warnings"].emplace_array().emplace_back(
          fmt::format("Queues that are not replicated stay on the node, and are deleted when it "
                      "leaves. It has {} of them, such as {}.",
                      count, example));
    call.sink->done(result);
    return false;
  };
  call.node.loop().background_tasks().add("empty_node", std::move(step));
}

void change_emptying_as_leader(const AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  const std::string name = call.text("node");
  const metadata::MemberDef* member = catalogue.find_member(std::string_view(name));
  if (member == nullptr && name != call.node.settings().node_name)
    return call.sink->fail(Errc::not_found,
                           fmt::format("node {} is not a member of this cluster", name));
  if (call.flag("cancel")) {
    if (member == nullptr || !balancing::is_being_emptied(catalogue, member->id))
      return call.sink->done(json::object{});
    return call.broker().apply(balancing::record_emptying(member->id, false),
                               answer_to_control(call));
  }
  balancing::Balancer* const balancer = call.app->balancing().balancer();
  if (balancer == nullptr || member == nullptr)
    return call.sink->fail(Errc::conflict, "the cluster has only one disc node");
  balancer->empty_node(member->id, [call, id = member->id](const Result<void>& result) {
    if (!result) return call.sink->fail(result.error());
    if (call.goes_on()) answer_with_immovable_queues(call, id);
  });
}

void empty_node(AdminCall& call) {
  run_on_metadata_leader(call, "empty_node", change_emptying_as_leader);
}

}  // namespace

void add_balancing_methods(AdminTable& table) {
  table[balancing::kReportMethod] = reading(Needs::nothing, report_to_balancer);
  table["balancing_status"] = reading(Needs::app, balancing_status);
  table["pause_balancing"] = {Needs::app, pause_balancing};
  table["resume_balancing"] = {Needs::app, resume_balancing};
  table["set_balancing_rate"] = {Needs::app, set_balancing_rate};
  table["empty_node"] = {Needs::app, empty_node};
}

}  // namespace warren::server
