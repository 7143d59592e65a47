// The cluster: what members tell each other, joining and leaving, and what all of them say together.

#include "base/error_cause.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/impairments.h"
#include "cluster/membership/majority.h"
#include "cluster/membership/witness_status.h"
#include "node/app/balancing.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/balancing/status_json.h"
#include "node/control/members/cluster_status.h"
#include "node/control/verdict/verdict_survey.h"
#include "node/control/members/zone_report.h"
#include "node/runtime/peer_discovery.h"
#include "node/runtime/recovery_progress.h"
#include "node/runtime/version.h"

#include "cluster/membership/node_view.h"
#include "cluster/membership/forgetting.h"
#include "cluster/membership/queue_losses.h"
#include "cluster/transport/calls/call_args.h"
#include "node/broker/definitions/definitions.h"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <set>

namespace warren::server {

namespace json = boost::json;

namespace {

using Sink = std::shared_ptr<transport::CallSink>;

/// The answer of an operation: nothing, or a text for the operator.
membership::Done to(const Sink& sink) {
  return [sink](Result<std::string> result) {
    if (!result) return sink->fail(result.error());
    json::object out;
    if (!result->empty()) out["message"] = *result;
    sink->done(out);
  };
}

/// Only members and nodes that want to become one may ask for changes of the list.
bool from_node(AdminCall& call) {
  if (call.sink->peer().role == "node") return true;
  call.sink->fail(Errc::permission_denied, "only nodes may call this method");
  return false;
}

// ---- between nodes ---------------------------------------------------------------------------------------

void cluster_probe(AdminCall& call) {
  if (call.sink->peer().role == "node" && !call.flag(membership::kFromWatch))
    call.node.cluster().discovery().on_asked_by(call.sink->peer().node_name);
  call.sink->done(membership::to_json(call.node.cluster().lifecycle().view(call.node.booting())));
}

void member_join(AdminCall& call) {
  if (!from_node(call)) return;
  auto request = membership::join_request_from_json(call.args);
  if (!request) return call.sink->fail(request.error());
  call.node.cluster().lifecycle().member_changes().admit(*request, [sink = call.sink](Result<membership::Admission> admission) {
    if (!admission) return sink->fail(admission.error());
    sink->done(membership::to_json(*admission));
  });
}

void member_leave(AdminCall& call) {
  if (!from_node(call)) return;
  const auto id = membership::from_hex(call.text("node_id"));
  if (!id || id->size() != membership::kIdBytes)
    return call.sink->fail(Errc::invalid_argument, "'node_id' is not an id of 16 bytes");
  call.node.cluster().lifecycle().member_changes().dismiss(*id, [sink = call.sink](const Result<void>& left) {
    if (!left) return sink->fail(left.error());
    sink->done(json::object{});
  });
}

/// A member says something new of itself before it is asked.
void node_changed(AdminCall& call) {
  if (!from_node(call)) return;
  if (const json::value* said = call.args.if_contains("brief"))
    if (auto brief = membership::brief_from_json(*said))
      call.node.cluster().peer_status().remember_brief(call.sink->peer().node_name, std::move(*brief));
  call.sink->done(json::object{{"brief", to_json(node_brief_of(call.node))}});
}

/// The leader found that this node does not hold what it had acknowledged.
void lost_entries(AdminCall& call) {
  if (!from_node(call)) return;
  if (call.text("node_id") != membership::to_hex(call.node.local_state().node_id))
    return call.sink->fail(Errc::not_found, "the node was replaced by another one");
  if (auto begun = call.node.cluster().lifecycle().lost_members().come_back_as_new(); !begun)
    return call.sink->fail(begun.error());
  call.sink->done(json::object{});
}

void node_brief(AdminCall& call) {
  call.sink->done(to_json(call.flag("links") ? node_brief_with_links(call.node) : node_brief_of(call.node)));
}

// ---- cluster_status --------------------------------------------------------------------------------------

/// Gathers the members' answers; those that gave none are shown as not running.
class StatusReport {
 public:
  StatusReport(Node& node) : node_(node), members_(node.cluster().members()) {
    const std::string& self = node.settings().node_name;
    if (members_.empty()) members_.push_back({1, {}, self, node.settings().cluster.ram_node});
    std::sort(members_.begin(), members_.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  }

  void add(const std::string& name, const membership::NodeBrief& brief) {
    if (!brief.running) return;
    // Another node under the name of a member is not that member (a wiped one).
    const auto member = std::find_if(members_.begin(), members_.end(), [&](const auto& m) { return m.name == name; });
    if (member == members_.end() || (!member->node_id.empty() && membership::to_hex(member->node_id) != brief.node_id))
      return missed(name, "another node runs under this name");
    running_.insert(name);
    zones_.add(name, brief);
    const json::object shown = to_json(brief);  // The status shows these fields in the form in which they are sent.
    const auto take = [&](const char* key, json::object& into) {
      if (const auto* value = shown.if_contains(key)) into[name] = *value;
    };
    take("version", versions_);
    take("cpu_cores", cores_);
    take("maintenance", maintenance_);
    take("listeners", listeners_);
    take("links", links_);
    if (brief.queues_can_lose) queues_.add(brief.queues_can_lose->to_json());
    catching_up_ += brief.copies_catching_up;
    if (brief.flags && name != node_.settings().node_name) flags_.emplace_back(*brief.flags).node = name;
    for (const auto& alarm : brief.alarms)
      if (alarm.node == name) alarms_.push_back(alarm);
    unreachable_[name] = brief.unreachable;
  }
  void missed(const std::string& name, const std::string& why) { stale_[name] = why; }

  json::object result() {
    const std::string& self = node_.settings().node_name;
    json::array disc, ram, running, witnesses, out_of_sync;
    const App* app = node_.app();
    for (const auto& member : members_) {
      (member.witness ? witnesses : member.ram ? ram : disc).push_back(json::value(member.name));
      if (member.out()) out_of_sync.push_back(json::value(member.name));
      if (running_.contains(member.name) && member.name != self) running.push_back(json::value(member.name));
    }
    if (running_.contains(self)) running.push_back(json::value(self));
    const auto& settings = node_.settings().cluster;
    json::object tags;
    for (const auto& [key, value] : settings.cluster_tags) tags[key] = value;
    json::object out{{"cluster_name", name()},
                     {"cluster_id", membership::to_hex(node_.local_state().cluster_id)},
                     {"cluster_tags", tags},
                     {"disk_nodes", disc},
                     {"ram_nodes", ram},
                     {"running_nodes", running},
                     {"alarms", membership::to_json(alarms_)},
                     {"partitions", partitions()},
                     {"app_running", node_.app() != nullptr},
                     {"asked_node", self},
                     {"stale_since", stale_}};
    if (const std::string& doing = node_.cluster().operations().doing(); !doing.empty()) out["doing"] = doing;
    if (const std::string& older = node_.local_state().older_cluster_node; !older.empty())
      out["doing"] = "waiting for an operator, because " + older + " belongs to an older cluster (see 'second cluster' in the log)";
    if (!witnesses.empty()) out["witness_nodes"] = witnesses;
    if (node_.app() == nullptr) return out;
    if (!witnesses.empty()) out["out_of_sync_nodes"] = out_of_sync;
    out["versions"] = versions_;
    out["cpu_cores"] = cores_;
    out["maintenance_status"] = maintenance_;
    out["listeners"] = listeners_;
    out["links"] = links_;
    out["feature_flags"] = feature_flags(node_, flags_);
    out["can_lose"] = can_lose(app->group()->table(), zones_.standings(*app));
    zones_.put(*app, out);
    if (auto impaired = membership::impairments_json(app->group()->table()); !impaired.empty()) out["impaired"] = std::move(impaired);
    if (auto recovery = recovery_json(pending_elections(node_.app()->broker()), catching_up_); !recovery.empty())
      out["recovery"] = std::move(recovery);
    if (const auto& summary = app->balancing().summary(); summary.is_paused || summary.moves_left != 0 || !summary.problems.empty())
      out["balancing"] = balancing_summary_json(summary);
    return out;
  }

 private:
  json::object can_lose(const membership::MemberTable& table, const membership::Standings& standings) const {
    const raft::Config config = table.metadata_config();
    auto metadata = membership::metadata_can_lose(table, standings);
    const auto queues = queues_.least(table.catalogue().queue_shares().durable(), metadata.nodes);
    std::string text = metadata.text + queues.text;
    for (const std::string& clause : membership::uncounted_members(table, standings, config.members())) text += "; " + clause;
    json::object out{{"metadata", metadata.nodes}, {"queues", queues.nodes}, {"may_stop", metadata.may_stop}, {"text", text}, {"summary", text}};
    if (membership::survival(config, standings, membership::Ability::vote_on_metadata).survives()) return out;
    const std::string way_out = membership::way_out(lifecycle::situation_of(node_.cluster().host()));
    out["text"] = text + "; start the missing nodes, or repair the network; " + way_out;
    out["last_resort"] = way_out;
    return out;
  }
  std::string name() const {
    const App* app = node_.app();
    if (app != nullptr) return app->broker().options().cluster_name;
    const auto& known = node_.local_state().cluster_name;
    return known.empty() ? node_.settings().node_name : known;
  }
  /// Running nodes that cannot reach each other, as each of them sees it.
  json::object partitions() const {
    json::object out;
    for (const auto& [name, list] : unreachable_) {
      json::array cut;
      for (const auto& other : list)
        if (running_.contains(other)) cut.emplace_back(other);
      if (!cut.empty()) out[name] = std::move(cut);
    }
    return out;
  }

  Node& node_;
  std::vector<metadata::MemberDef> members_;
  std::set<std::string> running_;
  json::object versions_, cores_, maintenance_, listeners_, links_, stale_;
  std::vector<membership::NodeBrief::Alarm> alarms_;
  membership::QueueLosses queues_;
  std::size_t catching_up_{0};
  ZoneReport zones_;
  std::vector<membership::FlagView> flags_;  // of the others
  std::map<std::string, std::vector<std::string>> unreachable_;
};

void cluster_status(AdminCall& call) {
  if (call.flag("verdict"))
    return gather_verdict(call, [sink = call.sink](json::object status, json::object verdict) {
      status["verdict"] = std::move(verdict);
      sink->done(std::move(status));
    });
  gather_cluster_status(call, [sink = call.sink](json::object status) { sink->done(std::move(status)); });
}

// ---- operators ---------------------------------------------------------------------------------------------

/// Answers the call if it asks for a RAM node and the settings deny those.
bool refuses_ram(AdminCall& call) {
  const bool denied = call.text("node_type", "disc") == "ram" &&
                      config::make_protection_settings(call.node.config()).restrictions.denied_features.contains("ram_node_type");
  if (denied) call.sink->fail(Errc::invalid_argument, "RAM nodes are denied by deprecated_features.permit.ram_node_type = false");
  return denied;
}

void join_cluster(AdminCall& call) {
  if (refuses_ram(call)) return;
  const auto type = membership::NodeType::named(call.text("node_type", "disc"));
  call.node.cluster().operations().join(call.text("node"), type, [&node = call.node, sink = call.sink, type](Result<std::string> joined) {
    const bool new_disc_node = joined && joined->empty() && type.holds_copies();
    const std::string advice = new_disc_node ? membership::witness_advice(node.local_state().members) : "";
    if (advice.empty()) return to(sink)(std::move(joined));
    sink->done(json::object{{"warnings", strings_json({advice})}});
  });
}

void reset(AdminCall& call) { call.node.cluster().operations().reset(false, to(call.sink)); }
void force_reset(AdminCall& call) { call.node.cluster().operations().reset(true, to(call.sink)); }

void change_type(AdminCall& call) {
  if (refuses_ram(call)) return;
  call.node.cluster().operations().change_type(membership::NodeType::named(call.text("node_type")), to(call.sink));
}

void update_nodes(AdminCall& call) { call.node.cluster().operations().update_nodes(call.text("node"), to(call.sink)); }

void rename_nodes(AdminCall& call) {
  const json::value* pairs = call.args.if_contains("pairs");
  membership::LocalState state = call.node.local_state();
  if (pairs == nullptr || !pairs->is_array())
    return call.sink->fail(Errc::invalid_argument, "'pairs' is not a list of [old, new]");
  std::vector<std::pair<std::string, std::string>> renamed;
  for (const auto& pair : pairs->get_array()) {
    const json::array* names = pair.if_array();
    if (names == nullptr || names->size() != 2 || !(*names)[0].is_string() || !(*names)[1].is_string())
      return call.sink->fail(Errc::invalid_argument, "'pairs' is not a list of [old, new]");
    renamed.emplace_back((*names)[0].get_string(), (*names)[1].get_string());
  }
  if (auto may = membership::rename_members(state, renamed); !may)
    return call.sink->fail(may.error());
  auto put = call.node.cluster().put_state(std::move(state));
  if (!put) return call.sink->fail(put.error());
  call.sink->done(json::object{});
}

void discover_peers(AdminCall& call) {
  call.node.cluster().discovery().discover([sink = call.sink](Result<std::vector<std::string>> names) {
    if (!names) return sink->fail(names.error());
    std::sort(names->begin(), names->end());
    if (names->empty()) return sink->done(json::object{{"message", "No peers discovered"}});
    sink->done(json::object{{"lines", strings_json(*names)}});
  });
}

/// For the start that is under way, or the next one (cluster/membership/forced_start.h).
void force_boot(AdminCall& call) {
  membership::LocalState state = call.node.local_state();
  if (auto may = membership::may_force_boot(state); !may) return call.sink->fail(may.error());
  if (state.alone() && state.older_cluster_node.empty()) return call.sink->done(json::object{});
  state.force_boot = true;
  auto put = call.node.cluster().put_state(std::move(state));
  if (!put) return call.sink->fail(put.error());
  call.node.cluster().warn("force_boot: if no majority forms at the start, this node goes on with the members that answer");
  call.sink->done(json::object{});
}

void go_on_alone(AdminCall& call) {
  const membership::Situation now = lifecycle::situation_of(call.node.cluster().host());
  const bool needs_other_way = !now.may_go_on_alone && call.broker().env().lacks_majority();
  call.node.cluster().lifecycle().two_node_failover().go_on_alone([answer = to(call.sink), now, needs_other_way](Result<std::string> result) {
    if (result || !needs_other_way) return answer(std::move(result));
    answer(make_error(result.error().code, result.error().text + "; " + membership::way_out(now)));
  });
}

void set_cluster_name(AdminCall& call) {
  const metadata::ParameterDef name{"", "", "cluster_name", json::serialize(json::value(call.text("name")))};
  call.broker().apply_all(broker::put_global_parameter(name),
                          [sink = call.sink](const Result<void>& result) {
                            if (!result) return sink->fail(result.error());
                            sink->done(json::object{});
                          },
                          call.sink->caller().for_events());
}

/// `can_start`: its process runs, and only its broker is stopped. Elections have time `until` then.
void forget_member(Node& node, const Sink& sink, const metadata::MemberDef& member, bool can_start, Millis until) {
  if (node.app() == nullptr) return sink->fail(Errc::unavailable, "the broker on this node is stopping");
  const std::string way_out = membership::way_out(lifecycle::situation_of(node.cluster().host()));
  if (auto agreed = membership::majority_runs(node.app()->group()->table(), way_out); !agreed)
    return sink->fail(agreed.error());
  const broker::Broker& broker = node.app()->broker();
  const auto leader_of = [&](metadata::QueueUid uid) { return broker.queues().leader_of(uid); };
  auto costs = membership::forgetting_costs(broker.catalogue(), leader_of, member, can_start);
  if (costs.leaves_queues_down && node.loop().steady_ms() < until)
    return later(node, sink, 250, [&node, sink, member, can_start, until] { forget_member(node, sink, member, can_start, until); });
  if (!costs.refusal.empty()) return sink->fail(Errc::unavailable, std::move(costs.refusal));
  node.cluster().lifecycle().member_changes().dismiss(member.node_id, [&node, sink, warnings = std::move(costs.warnings)](const Result<void>& removed) {
    if (!removed && removed.error().code == Errc::timeout)
      return sink->fail(Errc::timeout, removed.error().text + "; " + membership::way_out(lifecycle::situation_of(node.cluster().host())));
    if (!removed) return sink->fail(removed.error());
    for (const std::string& text : warnings) node.cluster().warn(text);
    sink->done(warnings.empty() ? json::object{} : json::object{{"warnings", strings_json(warnings)}});
  });
}

void forget(AdminCall& call) {
  const std::string name = call.text("node");
  auto& cluster = call.node.cluster();
  if (call.flag("offline") && call.app != nullptr)
    return call.sink->fail(Errc::conflict, "online_node_offline_flag: You set the --offline flag, which is used to "
                                           "remove remote nodes from offline nodes, but this node is online.", Cause::node_not_offline);
  const auto members = cluster.members();
  auto first = membership::may_forget(members, cluster.self_name(), name, false);
  if (!first) return call.sink->fail(first.error());
  if (call.app == nullptr) {
    if (!call.flag("offline"))
      return call.sink->fail(Errc::conflict, "offline_node_no_offline_flag: You are trying to remove a node from an "
                                             "offline node. That is dangerous, but can be done with the --offline "
                                             "flag. Please consult the manual for rabbitmqctl for more information.");
    membership::LocalState state = call.node.local_state();
    auto may = membership::may_forget_offline(state, cluster.self_name(), name);
    if (!may) return call.sink->fail(may.error());
    if (std::find(state.forget.begin(), state.forget.end(), name) == state.forget.end()) state.forget.push_back(name);
    auto put = cluster.put_state(std::move(state));
    if (!put) return call.sink->fail(put.error());
    return call.sink->done(json::object{});
  }
  const Millis probe = call.within(call.node.settings().cluster.status_timeout_ms);
  cluster.ask(name, "cluster_probe", {}, probe,
              [&node = call.node, sink = call.sink, name, members, probe](Result<json::value> answer) {
                const auto view = answer ? membership::view_from_json(*answer) : Result<membership::NodeView>(answer.error());
                const bool running = view && view->app_running;
                auto member = membership::may_forget(members, node.cluster().self_name(), name, running);
                if (!member) return sink->fail(member.error());
                forget_member(node, sink, *member, view && view->node_id == member->node_id, node.loop().steady_ms() + probe);
              });
}

/// Asks again and again until enough members run, or the caller's time is over.
class AwaitNodes : public std::enable_shared_from_this<AwaitNodes> {
 public:
  AwaitNodes(Node& node, Sink sink, std::int64_t wanted)
      : node_(node), sink_(std::move(sink)), wanted_(wanted), timer_(node.loop().io()),
        until_(node.loop().steady_ms() + (sink_->deadline_ms() > 0 ? sink_->deadline_ms() : kLongest)) {}

  void look() {
    if (sink_->closed()) return;
    node_.cluster().caller().call_all(
        node_.cluster().other_names(), "cluster_probe", {}, kEach,
        [self = shared_from_this()](std::vector<transport::NodeAnswer> answers) {
          std::int64_t running = self->node_.app() != nullptr ? 1 : 0;
          for (const auto& one : answers) {
            auto view = one.answer ? membership::view_from_json(one.answer->result)
                                   : Result<membership::NodeView>(one.answer.error());
            running += view && view->app_running && view->cluster_id == self->node_.local_state().cluster_id ? 1 : 0;
          }
          if (running >= self->wanted_) return self->sink_->done(json::object{});
          if (self->node_.loop().steady_ms() >= self->until_)
            return self->sink_->fail(Errc::timeout, fmt::format("{} of {} nodes run", running, self->wanted_));
          self->timer_.expires_after(std::chrono::milliseconds(200));
          self->timer_.async_wait([self](boost::system::error_code ec) {
            self->node_.loop().refresh();
            if (!ec) self->look();
          });
        });
  }

 private:
  static constexpr Millis kLongest = 300'000;
  static constexpr Millis kEach = 1'000;
  Node& node_;
  Sink sink_;
  std::int64_t wanted_;
  boost::asio::steady_timer timer_;
  Millis until_;
};

void await_online_nodes(AdminCall& call) {
  std::make_shared<AwaitNodes>(call.node, call.sink, call.number("count", 1))->look();
}

}  // namespace

void gather_cluster_status(const AdminCall& call, std::function<void(json::object)> then) {
  auto report = std::make_shared<StatusReport>(call.node);
  report->add(call.node.settings().node_name, node_brief_with_links(call.node));
  const auto others = call.node.cluster().other_names();
  if (others.empty()) return then(report->result());
  const Millis deadline = call.within(call.node.settings().cluster.status_timeout_ms);
  call.node.cluster().ask_members(
      others, "node_brief", {{"links", true}}, deadline,
      [&node = call.node, report, then = std::move(then)](std::vector<transport::NodeAnswer> answers) {
        for (auto& one : answers) {
          if (one.answer) {
            auto brief = brief_in(one.answer);
            if (!brief) continue;
            report->add(one.node_name, *brief);
            node.cluster().peer_status().remember_brief(one.node_name, std::move(*brief));
            continue;
          }
          if (const auto* before = node.cluster().peer_status().recent_brief(one.node_name)) report->add(one.node_name, *before);
          report->missed(one.node_name, one.answer.error().text);
        }
        then(report->result());
      });
}

void add_cluster_methods(AdminTable& table) {
  table["cluster_probe"] = reading(Needs::nothing, cluster_probe);
  table["member_join"] = {Needs::app, member_join, Effect::changes, Awaits::nothing};
  table["lost_entries"] = reading(Needs::nothing, lost_entries);
  table["member_leave"] = {Needs::app, member_leave, Effect::changes, Awaits::nothing};
  table["node_brief"] = reading(Needs::nothing, node_brief);
  table["cluster_status"] = reading(Needs::nothing, cluster_status);
  table["node_changed"] = {Needs::nothing, node_changed};
  table["discover_peers"] = reading(Needs::nothing, discover_peers);
  table["join_cluster"] = {Needs::stopped_app, join_cluster};
  table["reset"] = {Needs::stopped_app, reset};
  table["force_reset"] = {Needs::stopped_app, force_reset};
  table["change_cluster_node_type"] = {Needs::stopped_app, change_type};
  table["update_cluster_nodes"] = {Needs::stopped_app, update_nodes};
  table["rename_cluster_node"] = {Needs::stopped_app, rename_nodes};
  table["force_boot"] = {Needs::stopped_app, force_boot};
  table["go_on_alone"] = {Needs::app, go_on_alone};
  table["set_cluster_name"] = {Needs::app, set_cluster_name};
  table["forget_cluster_node"] = {Needs::nothing, forget};
  table["await_online_nodes"] = reading(Needs::nothing, await_online_nodes);
}

}  // namespace warren::server
