#pragma once
// The control methods (node/control/control-methods.md) as this node answers them. One file per
// area; each registers its methods in a table.

#include <boost/json.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/transport/calls/control_api.h"
#include "node/runtime/node.h"

namespace warren::server {

/// One call on the loop's thread. May be copied and kept until it is answered.
struct AdminCall {
  Node& node;
  App* app;  ///< null while the app is stopped
  boost::json::object args;
  std::shared_ptr<transport::CallSink> sink;
  std::weak_ptr<const void> life{life_of(app)};

  static std::weak_ptr<const void> life_of(const App* app);
  /// For work that goes on in a later turn: the app that the call began with has not stopped.
  bool app_runs() const { return !life.expired() && node.app() != nullptr; }
  /// The same; if not, the call has failed.
  bool goes_on() const;
  std::string text(std::string_view key, std::string fallback = {}) const;
  bool flag(std::string_view key) const;
  std::int64_t number(std::string_view key, std::int64_t fallback) const;
  /// Time left for work on other nodes: what the caller waits, within `longest`.
  Millis within(Millis longest) const;
  std::string vhost() const { return text("vhost", "/"); }
  /// All with `all_vhosts`, those of `vhosts`, or the one that is meant.
  std::vector<std::string> vhosts() const;
  broker::Broker& broker() const { return app->broker(); }
  /// Answers in slices between turns: `step` sends a row or does another small part; false = that
  /// was all, and the call is done. It is not called again once the caller has gone or the app
  /// stops. `cause` names it in LongTurns.
  void in_slices(std::string cause, std::function<bool(const AdminCall&)> step) const;
};

/// Answers without saying more.
inline void done(AdminCall& call) { call.sink->done(boost::json::object{}); }

enum class Needs : std::uint8_t { nothing, app, app_and_vhost, stopped_app };

/// Whether a method changes state. Every change is written to the audit log.
enum class Effect : std::uint8_t { changes, changes_unless_dry_run, reads };

/// The event that a call waits for before its method runs.
enum class Awaits : std::uint8_t {
  nothing,
  catalogue,  ///< this node has caught up: the call may name an object just made through another
              ///< node
  leaders,    ///< the elections of queues that have just lost their leader have ended
};

class RowMerger;
using MakeMerger = std::unique_ptr<RowMerger> (*)(const AdminCall&);

/// The defaults are those of a method that changes something.
struct AdminMethod {
  Needs needs{Needs::nothing};
  std::function<void(AdminCall&)> run;
  Effect effect{Effect::changes};
  Awaits awaits{Awaits::catalogue};  ///< counts only for a method that needs the app
  /// Set for a cluster-wide list: `run` gives this node's rows, and this merges those of all
  /// members.
  MakeMerger merge{nullptr};
  /// If set, it rewrites the arguments before anything else reads them.
  void (*normalise)(boost::json::object& args){nullptr};
};

/// A method that only reads.
inline AdminMethod reading(Needs needs, std::function<void(AdminCall&)> run,
                           Awaits awaits = Awaits::nothing) {
  return {needs, std::move(run), Effect::reads, awaits};
}

/// A list of the whole cluster, unless the caller says `local` or `local_only`. See row_mergers.h.
inline AdminMethod cluster_list(Needs needs, std::function<void(AdminCall&)> run,
                                MakeMerger merge) {
  return {needs, std::move(run), Effect::reads, Awaits::nothing, merge};
}

using AdminTable = std::map<std::string, AdminMethod, std::less<>>;

const AdminTable& admin_methods();
/// Null when this node has no such method.
const AdminMethod* find_admin_method(std::string_view name);

void handle_admin_call(Node& node, const std::string& method, boost::json::object args,
                       const std::shared_ptr<transport::CallSink>& sink);

// One per area.
void add_flag_methods(AdminTable& table);
void add_lifecycle_methods(AdminTable& table);
void add_list_methods(AdminTable& table);
void add_exchange_methods(AdminTable& table);
void add_queue_methods(AdminTable& table);
void add_access_methods(AdminTable& table);
void add_policy_methods(AdminTable& table);
void add_status_methods(AdminTable& table);
void add_cluster_methods(AdminTable& table);
void add_maintenance_methods(AdminTable& table);
void add_node_methods(AdminTable& table);
void add_host_methods(AdminTable& table);
void add_stream_methods(AdminTable& table);
void add_replica_methods(AdminTable& table);
void add_stream_queue_methods(AdminTable& table);
void add_recovery_methods(AdminTable& table);
void add_explain_methods(AdminTable& table);
void add_thread_methods(AdminTable& table);
void add_message_methods(AdminTable& table);
void add_contents_methods(AdminTable& table);
void add_shovel_methods(AdminTable& table);
void add_check_methods(AdminTable& table);

/// Calls `then` on the loop after `ms`, unless nobody waits for the call any more.
void later(Node& node, const std::shared_ptr<transport::CallSink>& sink, Millis ms,
           std::function<void()> then);
class Rates;
/// The row of list_queues for a queue that lives here.
boost::json::object queue_row(const AdminCall& call, const broker::ServedQueue& queue,
                              const Rates& rates);
/// The row of list_queues for a queue that nobody answers for, from the catalogue.
boost::json::object down_row(Node& node, const metadata::QueueDef& def, const std::string& home);
/// The rows of list_shovels when nobody says more than `why`.
void show_idle_shovels(const AdminCall& call, const std::string& why);
/// The row of list_nodes for a member that does not answer, or whose app is stopped.
boost::json::object absent_node_row(const metadata::MemberDef& member);

}  // namespace warren::server
