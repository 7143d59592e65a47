// The plans of the commands that close connections, or remove copies, nodes or a cluster's data.

#include <algorithm>
#include <vector>

#include "base/plumbing/strings.h"
#include "node/ctl/plans/plans.h"
#include "node/ctl/plans/queue_rows.h"

namespace warren::ctl {
namespace {

json::array queues_of_all_vhosts(DryRun& run) {
  return run.list("list_queues", {{"all_vhosts", true}});
}

std::vector<std::string> nodes_with_copy(const json::value& queue) {
  std::vector<std::string> nodes = texts_in(queue, "members");
  if (nodes.empty()) nodes.push_back(text_in(queue, "node"));
  return nodes;
}

bool names_node(const std::vector<std::string>& nodes, const std::string& node) {
  return std::ranges::any_of(nodes, [&](const std::string& one) { return same_node(one, node); });
}

void count_lost_queue(DryRun& run, const json::value& queue) {
  run.count("queues", 1);
  run.count("messages", exact_figure_in(queue, "messages"));
}

void add_all_queues(DryRun& run) {
  const json::array queues = queues_of_all_vhosts(run);
  for (const char* kind : {"queues", "messages"}) run.count(kind, 0);
  for (const json::value& queue : queues) count_lost_queue(run, queue);
}

/// The losses if the data of a node is gone.
void add_copies_on(DryRun& run, const std::string& node) {
  const json::array queues = queues_of_all_vhosts(run);
  for (const char* kind : {"queues", "messages", "copies of other queues"}) run.count(kind, 0);
  for (const json::value& queue : queues) {
    const std::vector<std::string> nodes = nodes_with_copy(queue);
    if (!names_node(nodes, node)) continue;
    if (nodes.size() > 1) {
      run.count("copies of other queues", 1);
      continue;
    }
    run.say(fmt::format("The {} has its only copy on node {}.", queue_words(queue), node));
    count_lost_queue(run, queue);
  }
}

/// Returns the members. The broker of the asked node is stopped for most of these commands, so the
/// further questions go to another member then.
std::vector<std::string> turn_to_running_member(DryRun& run) {
  const json::value view = run.ask("cluster_probe");
  std::vector<std::string> members;
  for (const json::value& member : array_in(view, "members"))
    members.push_back(text_in(member, "name"));
  if (!flag_in(view, "app_running"))
    for (const std::string& member : members)
      if (run.turn_to(member)) break;
  return members;
}

}  // namespace

void plan_close_connections(DryRun& run) {
  const Invocation& line = run.line();
  if (line.command->name == "close_all_user_connections") {
    run.say(fmt::format("The connections of user '{}' are closed.", line.text("username")));
    return run.add_plan_of("DELETE", {"connections", "username", line.text("username")});
  }
  const std::int64_t limit = integer_in(line.args, "limit");
  const std::string pid = line.text("pid");
  const auto is_chosen = [&](const json::value& row) {
    if (line.args.contains("pid")) return text_in(row, "pid") == pid || text_in(row, "name") == pid;
    return line.flag("global") || text_in(row, "vhost") == run.vhost();
  };
  // A limit applies only to the node that is asked.
  const std::int64_t chosen =
      std::ranges::count_if(run.list("list_connections", {{"local", limit > 0}}), is_chosen);
  run.say("The chosen connections are closed, and their exclusive queues are deleted.");
  run.count("connections", limit > 0 ? std::min(chosen, limit) : chosen);
}

void plan_stop_node(DryRun& run) {
  run.say(fmt::format("Node {} closes its connections, and their exclusive queues are deleted.",
                      run.node()));
  run.count("connections", run.list("list_connections", {{"local", true}}).size());
  if (run.line().command->name == "drain") return;
  const json::value explained = run.ask("explain", {{"kind", "stop"}, {"subject", run.node()}});
  for (std::string& line : split_words(text_in(explained, "text"), "\n")) run.say(std::move(line));
}

void plan_wipe_node(DryRun& run) {
  run.say(fmt::format("Node {} loses all its definitions, queues and messages.", run.node()));
  turn_to_running_member(run);
  add_copies_on(run, run.node());
}

void plan_change_node_type(DryRun& run) {
  const std::string type = run.line().text("node_type");
  if (type != "ram" && type != "witness") return;
  run.say(fmt::format("Node {} keeps no messages on its disc any more.", run.node()));
  turn_to_running_member(run);
  add_copies_on(run, run.node());
}

void plan_forget_node(DryRun& run) {
  const std::string node = run.node_in("node_to_forget");
  run.say(fmt::format("Node {} leaves the cluster, and the copies on it are given up.", node));
  if (!names_node(turn_to_running_member(run), node))
    run.refuse(fmt::format("node {} is not a member of the cluster", node));
  add_copies_on(run, node);
}

void plan_go_on_alone(DryRun& run) {
  run.say(
      fmt::format("Node {} goes on without the other disc node. Messages that have reached only "
                  "that node are lost.",
                  run.node()));
  const json::value view = run.ask("cluster_probe");
  std::vector<std::string> others;
  for (const json::value& member : array_in(view, "members"))
    if (!flag_in(member, "ram") && !same_node(text_in(member, "name"), run.node()))
      others.push_back(text_in(member, "name"));
  if (others.size() != 1) return run.refuse("the cluster does not have exactly two disc nodes");
  add_copies_on(run, others.front());
}

void plan_delete_copy(DryRun& run) {
  const std::string name = run.line().text("name"), node = run.node_in("node_name");
  const json::value queue = required_queue(run, name);
  const std::vector<std::string> nodes = nodes_with_copy(queue);
  if (!names_node(nodes, node))
    return run.say(fmt::format("The {} has no copy on node {}.", queue_words(queue), node));
  if (nodes.size() == 1) run.refuse(fmt::format("this is the last copy of {}", queue_words(queue)));
  run.say(fmt::format("The copy of {} on node {} is deleted.", queue_words(queue), node));
  run.add_plan_of("DELETE", {"queues", "quorum", run.vhost(), name, "replicas", "delete"},
                  {{"node", node}});
}

void plan_shrink(DryRun& run) {
  const std::string node = run.node_in("node_name");
  const json::array queues = queues_of_all_vhosts(run);
  run.count("copies", 0);
  for (const json::value& queue : queues) {
    const std::vector<std::string> nodes = nodes_with_copy(queue);
    if (text_in(queue, "type") != "quorum" || nodes.size() == 1 || !names_node(nodes, node))
      continue;
    run.say(fmt::format("The copies of {} fall from {} to {}.", queue_words(queue), nodes.size(),
                        nodes.size() - 1));
    run.count("copies", 1);
  }
}

void plan_standby(DryRun& run) {
  const std::string action = run.line().text("action");
  if (action == "follow") {
    run.say("The users and the definitions of this cluster are replaced by those of the primary.");
    if (!run.line().flag("discard_data")) return;
    run.say("The queues and the messages of this cluster are discarded.");
    add_all_queues(run);
  } else if (action == "promote" || action == "detach") {
    run.say("This cluster stops following, and never gets the messages that it still lacks.");
    run.count("messages", exact_figure_in(run.ask("standby_status"), "lag_messages"));
  } else if (action == "switchover") {
    run.say("The clusters swap their roles, and the former primary closes its connections.");
    if (run.line().flag("force"))
      run.say("Messages that are not copied, as in queues that are not durable, are given up.");
  } else if (run.line().flag("rotate") || run.line().flag("revoke")) {
    run.say("The present credential ends, so the standbys that use it can no longer follow.");
    run.count("standbys", array_in(run.ask("standby_status"), "standbys").size());
  }
}

void plan_migrate(DryRun& run) {
  const std::string step = run.line().text("step");
  if (step == "discard") {
    run.say("The queues of the rehearsal are deleted, and the earlier definitions are restored.");
    add_all_queues(run);
  } else if (step == "finish") {
    run.say(
        run.line().flag("force")
            ? "The migration ends at once, and messages that have not moved stay where they are."
            : "The remaining messages move here, and the migration ends.");
    run.count("messages", exact_figure_in(run.ask("migrate_status"), "left"));
  } else if (step == "start" || step == "rehearse" || step == "back" || step == "move") {
    run.say(step == "rehearse" ? "The definitions of the old broker are copied into this cluster."
                               : "Messages leave one broker as they arrive at the other one.");
    run.say(fmt::format("'rabbitmqctl migrate plan{}' shows the objects and the problems.",
                        step == "back" ? " --back" : ""));
  }
}

}  // namespace warren::ctl
