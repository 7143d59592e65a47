#include "node/ctl/balancing/empty_node.h"

#include <fmt/format.h>

#include <ostream>

#include "base/plumbing/json_reader.h"
#include "node/ctl/jobs/cluster_link.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

constexpr const char* kEmptyingGoesOn = "The request stays in force; --cancel withdraws it.";

/// Errors: conflict, if the node will not become empty.
Result<json::value> emptied_row(const json::value& status, const std::string& node) {
  if (text_at(status, "state") == "single_node")
    return make_error(Errc::conflict, "Only one disc node is left in the cluster.");
  for (const json::value& row : array_in(status, "nodes")) {
    if (text_at(row, "name") != node) continue;
    if (const std::string state = text_at(row, "state"); state != "emptying" && state != "empty")
      return make_error(Errc::conflict,
                        fmt::format("The emptying of node {} was cancelled.", node));
    if (const std::string obstacle = text_at(row, "obstacle"); !obstacle.empty())
      return make_error(Errc::conflict, obstacle + " " + kEmptyingGoesOn);
    return row;
  }
  return make_error(Errc::conflict, fmt::format("Node {} has left the cluster.", node));
}

std::string emptying_state(const json::value& status, const json::value& row) {
  const std::string state = text_at(status, "state");
  if (state == "paused") return "balancing is paused";
  if (state == "planning") return "the moves are being planned";
  if (state != "moving") {
    const std::string obstacle = text_at(status, "obstacle");
    return "some queues are changing, or need a node that is away" +
           (obstacle.empty() || integer_in(row, "waiting_copies") == 0 ? "" : "; " + obstacle);
  }
  return fmt::format("{} and {} left, about {} s",
                     count_text(number_in(status, "moves_left"), "move"),
                     size_text(number_in(status, "bytes_left")),
                     (integer_in(status, "expected_end_ms") - integer_in(status, "now_ms")) / 1000);
}

Watch::Step judge_emptying(const json::value& status, const std::string& node, bool is_late) {
  const auto row = emptied_row(status, node);
  if (!row) return row.error();
  if (text_at(*row, "state") == "empty") return std::optional<std::string>();
  const std::string state = emptying_state(status, *row);
  if (is_late)
    return make_error(Errc::timeout, fmt::format("Node {} is not empty yet ({}). {}", node, state,
                                                 kEmptyingGoesOn));
  return std::optional("Waiting; " + state);
}

/// Returns the node's row of the balancer's status once the node is empty.
Result<json::value> await_empty_node(ClusterLink& link, const std::string& node) {
  bool has_judged_an_error = false;
  const auto judge = [&](const json::value& status, bool is_late) {
    Watch::Step step = judge_emptying(status, node, is_late);
    has_judged_an_error = !step;
    return step;
  };
  auto status = link.watch(
      {.method = "balancing_status", .call_ms = 3'000, .reports_at_once = true, .judge = judge});
  if (status) return emptied_row(*status, node);
  if (has_judged_an_error) return status;
  return make_error(Errc::unavailable, fmt::format("Node {} is not empty yet (no status: {}). {}",
                                                   node, status.error().text, kEmptyingGoesOn));
}

}  // namespace

int run_empty_node(Context& context, const Invocation& invocation) {
  // An empty name would stand for the default node.
  if (invocation.text("node_name").empty())
    return bad_argument(context, invocation, "the node's name is empty");
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const std::string node =
      full_node_name(context.world, invocation.globals, invocation.text("node_name"));
  const bool cancels = invocation.flag("cancel");
  Progress progress(context.world, invocation);
  if (const int failed = ask(context, invocation, {{"node", node}, {"cancel", cancels}}).exit)
    return failed;
  json::object result{{"result", "ok"}, {"node", node}, {"state", cancels ? "normal" : "emptying"}};
  std::string text =
      cancels ? "takes copies and leaders again."
              : "is being emptied; 'rabbitmq-queues balancing_status' shows the progress.";
  if (!cancels && !invocation.flag("no_wait")) {
    ClusterLink link(context, invocation, progress);
    const auto row = await_empty_node(link, node);
    if (!row) return print_error(context, invocation, row.error());
    const auto surplus = number_in(*row, "surplus_copies");
    result["state"] = "empty";
    result["surplus_copies"] = surplus;
    text = "is empty: its replicated queues can do without it.";
    if (surplus != 0)
      text += fmt::format(" Until then it keeps a copy of {} that all other disc nodes have too.",
                          count_text(surplus, "queue"));
  }
  if (!print_formatted(context, invocation, result))
    context.world.out << "Node " << node << " " << text << "\n";
  return kExitOk;
}

}  // namespace warren::ctl
