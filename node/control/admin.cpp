#include "node/control/admin.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <set>
#include <utility>

#include "cluster/metadata/walk.h"
#include "cluster/transport/calls/call_args.h"
#include "node/broker/policies/policy.h"
#include "node/control/admin_damage.h"
#include "node/control/admin_values.h"
#include "node/control/audited_call.h"
#include "node/control/await_leaders.h"
#include "node/stats/failover_rows.h"

namespace warren::server {

namespace json = boost::json;

std::string AdminCall::text(std::string_view key, std::string fallback) const {
  return transport::text_arg(args, key, fallback);
}

bool AdminCall::flag(std::string_view key) const { return transport::flag_arg(args, key); }

std::int64_t AdminCall::number(std::string_view key, std::int64_t fallback) const {
  return transport::number_arg(args, key, fallback);
}

std::vector<std::string> AdminCall::vhosts() const {
  std::vector<std::string> out;
  if (const auto* some = args.if_contains("vhosts"); some != nullptr && some->is_array()) {
    for (const auto& name : some->get_array())
      if (name.is_string()) out.emplace_back(name.get_string());
    return out;
  }
  if (!flag("all_vhosts")) return {vhost()};
  for (const auto& [name, vhost] : broker().catalogue().vhosts()) out.push_back(name);
  return out;
}

std::weak_ptr<const void> AdminCall::life_of(const App* app) {
  return app == nullptr ? std::weak_ptr<const void>() : app->life();
}

bool AdminCall::goes_on() const {
  if (app_runs()) return true;
  sink->fail(Errc::unavailable, "app_not_running: the broker on this node is stopping");
  return false;
}

void AdminCall::in_slices(std::string cause, std::function<bool(const AdminCall&)> step) const {
  node.loop().background_tasks().add(std::move(cause), [call = *this, step = std::move(step)] {
    if (call.sink->closed() || !call.goes_on()) return false;
    if (step(call)) return true;
    call.sink->done(json::object{});
    return false;
  });
}

Millis AdminCall::within(Millis longest) const {
  const Millis wait = sink->deadline_ms();
  return wait <= 0 ? longest : std::min(wait, longest);
}

namespace {

const AdminTable& methods() {
  static const AdminTable table = [] {
    AdminTable all;
    add_flag_methods(all);
    add_lifecycle_methods(all);
    add_list_methods(all);
    add_exchange_methods(all);
    add_queue_methods(all);
    add_access_methods(all);
    add_policy_methods(all);
    add_status_methods(all);
    add_maintenance_methods(all);
    add_cluster_methods(all);
    add_node_methods(all);
    add_host_methods(all);
    add_stream_methods(all);
    add_replica_methods(all);
    add_stream_queue_methods(all);
    add_recovery_methods(all);
    add_damage_methods(all);
    add_explain_methods(all);
    add_thread_methods(all);
    add_message_methods(all);
    add_shovel_methods(all);
    return all;
  }();
  return table;
}

/// Listings of what lives on single nodes are of the whole cluster unless the caller says
/// otherwise.
bool is_cluster_wide(const std::string& method, const json::object& args) {
  static const std::set<std::string, std::less<>> methods{
      "list_queues", "list_connections",     "list_channels",    "list_consumers",
      "list_nodes",  "list_exchange_counts", "failover_history", "list_shovels"};
  return methods.contains(method) && !transport::flag_arg(args, "local_only") &&
         !transport::flag_arg(args, "local");
}

/// The members whose part of a listing is elsewhere: all others, or the home of the one queue that
/// is asked for.
std::vector<std::string> asked_members(Node& node, const std::string& method,
                                       const json::object& args) {
  auto others = node.cluster().other_names();
  if ((method != "list_queues" && method != "list_consumers") || !args.contains("name"))
    return others;
  const auto& catalogue = node.app()->broker().catalogue();
  const auto* def = catalogue.find_queue(transport::text_arg(args, "vhost", "/"),
                                         transport::text_arg(args, "name", ""));
  const std::uint64_t there = def == nullptr ? 0
                              : def->moves() ? node.app()->broker().queues().leader_of(def->uid)
                                             : def->home;
  const auto* home = catalogue.find_member(there);
  std::erase_if(others, [&](const auto& name) { return home == nullptr || name != home->name; });
  return others;
}

/// Puts a listing of the whole cluster together: this node's part goes through as it comes, those
/// of the others behind it, in slices. They are asked at once, within a second: who does not answer
/// costs the caller no more.
class ClusterListing final : public transport::CallSink,
                             public std::enable_shared_from_this<ClusterListing> {
 public:
  ClusterListing(const AdminCall& call, std::string method)
      : call_(call), method_(std::move(method)), homes_(call.vhosts()), rest_(call.vhosts()) {
    const bool all = method_ == "list_queues" && !call.flag("online") && !call.flag("offline");
    if (all && !call.args.contains("name") && !call.args.contains("names"))
      until_ = call.broker().catalogue().next_uid();
  }

  void ask() {
    json::object args = call_.args;
    args["local_only"] = true;
    auto* columns = args.if_contains("columns");
    if (until_ != 0 && columns != nullptr && columns->is_array() && !columns->get_array().empty())
      for (const char* needed : {"vhost", "name"}) columns->get_array().emplace_back(needed);
    call_.node.cluster().ask_members(
        asked_members(call_.node, method_, call_.args), method_, args,
        call_.node.settings().cluster.status_timeout_ms,
        [self = shared_from_this()](std::vector<transport::NodeAnswer> answers) {
          self->answers_ = std::move(answers);
          self->go_on();
        });
  }

  bool row(const json::object& row) override {
    if (method_ == "failover_history") {
      failovers_.push_back(row);
      return true;
    }
    return until_ != 0 && shown(row) ? true : call_.sink->row(row);
  }
  void done(const json::value&) override { go_on(); }
  void fail(Errc code, std::string text) override { call_.sink->fail(code, std::move(text)); }
  bool closed() const override { return call_.sink->closed(); }
  Millis deadline_ms() const override { return call_.sink->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return call_.sink->peer(); }

 private:
  /// Comes twice: from this node and from the others.
  void go_on() {
    if (--missing_ > 0) return;
    call_.in_slices(method_,
                    [self = shared_from_this()](const AdminCall&) { return self->step(); });
  }

  /// Two members may call a queue their own while its lead moves.
  bool shown(const json::object& queue) {
    const auto* def = call_.broker().catalogue().find_queue(transport::text_arg(queue, "vhost"),
                                                            transport::text_arg(queue, "name"));
    return def != nullptr && !shown_.insert(def->uid).second;
  }

  /// While a queue's lead moves, no member may call it its own. Those declared since the beginning
  /// do not count.
  bool show_others() {
    return until_ != 0 && rest_.some(call_.broker().catalogue(), &metadata::Vhost::queues, 64,
                                     [&](const auto&, const auto& def) {
                                       if (def.uid < until_ && !shown_.contains(def.uid))
                                         call_.sink->row(down_row(call_.node, def, ""));
                                     });
  }

  /// Several nodes saw the same changes.
  bool show_failovers() {
    if (failovers_.empty()) return false;
    if (std::exchange(merged_, true)) {
      for (int n = 0; n < 64 && !failovers_.empty(); ++n) {
        call_.sink->row(failovers_.back());
        failovers_.pop_back();
      }
      return !failovers_.empty();
    }
    failovers_ = merge_failovers(std::move(failovers_));
    std::reverse(failovers_.begin(), failovers_.end());
    return true;
  }

  /// Many queues' uids are freed in steps, too.
  bool forget_some() {
    for (int n = 0; n < 64 && !shown_.empty(); ++n) shown_.erase(shown_.begin());
    return !shown_.empty();
  }

  bool step() {
    if (at_ == answers_.size()) return show_failovers() || show_others() || forget_some();
    auto& one = answers_[at_];
    if (one.answer && row_ < one.answer->rows.size()) {
      const json::object next = std::move(one.answer->rows[row_++]);
      return row(next);
    }
    if (!one.answer && stand_in(one)) return true;
    row_ = 0;
    ++at_;
    return true;
  }

  /// What is known here of a member that gave no answer (D9). True when there is more.
  bool stand_in(const transport::NodeAnswer& silent) {
    const std::string& name = silent.node_name;
    const auto& catalogue = call_.broker().catalogue();
    const auto* member = catalogue.find_member(std::string_view(name));
    if (member == nullptr) return false;
    if (method_ == "list_nodes") call_.sink->row(absent_node_row(*member));
    if (method_ == "list_shovels" && call_.app->group()->leader().value == member->id)
      show_idle_shovels(call_, "node " + name + ", which leads the cluster, does not say: " +
                                   silent.answer.error().text);
    if (method_ != "list_queues" || call_.flag("online")) return false;
    const bool only_one = call_.args.contains("name");
    const bool more =
        homes_.some(catalogue, &metadata::Vhost::queues, 64, [&](const auto&, const auto& def) {
          const std::uint64_t there =
              def.moves() ? call_.broker().queues().leader_of(def.uid) : def.home;
          if (there == member->id && (!only_one || def.name == call_.text("name")))
            row(down_row(call_.node, def, member->name));
        });
    if (!more) homes_ = metadata::VhostWalk<>(call_.vhosts());
    return more;
  }

  const AdminCall call_;
  const std::string method_;
  std::vector<transport::NodeAnswer> answers_;
  int missing_{2};
  std::size_t at_{0}, row_{0};
  metadata::VhostWalk<> homes_, rest_;
  metadata::QueueUid until_{0};  ///< of a list of all queues: those below are to be shown
  std::set<metadata::QueueUid> shown_;
  std::vector<json::object> failovers_;  ///< at most what the members keep
  bool merged_{false};
};

}  // namespace

void later(Node& node, const std::shared_ptr<transport::CallSink>& sink, Millis ms,
           std::function<void()> then) {
  auto timer =
      std::make_shared<boost::asio::steady_timer>(node.loop().io(), std::chrono::milliseconds(ms));
  timer->async_wait([timer, &node, sink, then = std::move(then)](boost::system::error_code ec) {
    node.loop().refresh();
    if (!ec && !sink->closed()) then();
  });
}

namespace {

bool asks_for_change(const std::string& method) {
  static const std::set<std::string, std::less<>> looks{
      "explain",         "peek", "browse_messages", "quorum_status", "metadata_store_status",
      "failover_history"};
  return !looks.contains(method) && !method.starts_with("list_") && !method.starts_with("check_") &&
         !method.starts_with("await_") && !method.starts_with("member_");
}

void carry_out(Node& node, const std::string& method, json::object args,
               const std::shared_ptr<transport::CallSink>& sink, bool caught_up) {
  const auto found = methods().find(method);
  if (found == methods().end())
    return sink->fail(Errc::unsupported,
                      "this node does not know the control method '" + method + "'");
  AdminCall call{node, node.app(), std::move(args), sink};
  const Needs needs = found->second.needs;
  if ((needs == Needs::app || needs == Needs::app_and_vhost) && call.app == nullptr)
    return sink->fail(Errc::unavailable, "app_not_running: the broker on this node is stopped");
  if (needs == Needs::stopped_app && call.app != nullptr)
    return sink->fail(Errc::conflict, "app_running: stop the broker on this node first");
  if (needs == Needs::app_and_vhost && !call.flag("all_vhosts") &&
      call.broker().catalogue().find_vhost(call.vhost()) == nullptr)
    return sink->fail(Errc::not_found, "Virtual host '" + call.vhost() + "' does not exist");
  if (needs != Needs::nothing && needs != Needs::stopped_app && !caught_up &&
      asks_for_change(method) && call.app->may_be_behind()) {
    // What it names may just have been made through another node.
    auto kept = std::make_shared<json::object>(std::move(call.args));
    return call.app->catch_up([&node, method, kept, sink](bool) {
      carry_out(node, method, std::move(*kept), sink, true);
    });
  }
  if (call.app != nullptr && is_cluster_wide(method, call.args) &&
      node.cluster().members().size() > 1) {
    auto all = std::make_shared<ClusterListing>(call, method);
    all->ask();
    call.sink = std::move(all);
  }
  call.sink = audited(node.log(), method, call.args, std::move(call.sink));
  const LongTurns::Watch watch(node.loop().long_turns(), method);
  found->second.run(call);
}

}  // namespace

void handle_admin_call(Node& node, const std::string& method, json::object args,
                       const std::shared_ptr<transport::CallSink>& sink) {
  const std::string meant = transport::text_arg(args, "of_cluster", "");
  if (!meant.empty() && meant != membership::to_hex(node.local_state().cluster_id))
    return sink->fail(Errc::unavailable,
                      "inconsistent_cluster: a node of another cluster runs under the name " +
                          node.settings().node_name);
  if (method == "list_unresponsive_queues") {  // nobody leads them, or their node is silent: those
                                               // are offline
    args["offline"] = true;
    return handle_admin_call(node, "list_queues", std::move(args), sink);
  }
  if (method == "list_queues" && transport::flag_arg(args, "online") &&
      transport::flag_arg(args, "offline"))
    for (const char* both : {"online", "offline"}) args.erase(both);  // all there are
  if (method != "list_queues" || transport::flag_arg(args, "local_only"))
    return carry_out(node, method, std::move(args), sink, false);
  await_leaders(node, [&node, method, args = std::move(args), sink] {
    carry_out(node, method, args, sink, false);
  });
}

}  // namespace warren::server
