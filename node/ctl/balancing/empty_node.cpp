#include "node/ctl/balancing/empty_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ostream>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/ctl/backup/progress.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

/// Polls the balancer's status. It outlasts an election, and a restart of the node that it asks.
class EmptyingWatch {
 public:
  EmptyingWatch(Context& context, const Invocation& invocation, std::string node)
      : context_(context), invocation_(invocation), node_(std::move(node)) {}

  /// Returns the node's row of the status once the node is empty.
  Result<json::value> wait() {
    const Millis limit = timeout_of(invocation_);
    for (Millis heard_at = elapsed_ms();; context_.world.sleep_ms(kPollMs)) {
      const auto status = read_status();
      std::string progress;
      if (status) {
        auto row = row_in(*status);
        if (!row || text_at(*row, "state") == "empty") return row;
        heard_at = elapsed_ms();
        progress = describe(*status, *row);
      } else {
        progress = "no status: " + status.error().text;
      }
      const bool is_late = limit != 0 && elapsed_ms() >= limit;
      if (is_late || elapsed_ms() - heard_at >= kLongestSilenceMs)
        return make_error(
            is_late ? Errc::timeout : Errc::unavailable,
            fmt::format("Node {} is not empty yet ({}). {}", node_, progress, kGoesOn));
      show(progress);
    }
  }

 private:
  static constexpr Millis kPollMs = 250, kCallMs = 3'000, kProgressEveryMs = 5'000,
                          kLongestSilenceMs = 60'000;
  static constexpr const char* kGoesOn = "The request stays in force; --cancel withdraws it.";

  Millis elapsed_ms() const {
    return (std::chrono::steady_clock::now() - began_) / std::chrono::milliseconds(1);
  }

  Result<json::value> read_status() {
    if (context_.client == nullptr)
      if (const auto connected = try_connect(context_, invocation_, kCallMs); !connected)
        return connected.error();
    auto status = context_.client->call("balancing_status", {}, {}, kCallMs);
    if (!status) context_.client.reset();
    return status;
  }

  /// Errors: conflict, if the node will not become empty.
  Result<json::value> row_in(const json::value& status) const {
    if (text_at(status, "state") == "single_node")
      return make_error(Errc::conflict, "Only one disc node is left in the cluster.");
    for (const json::value& row : array_in(status, "nodes")) {
      if (text_at(row, "name") != node_) continue;
      if (const std::string state = text_at(row, "state"); state != "emptying" && state != "empty")
        return make_error(Errc::conflict,
                          fmt::format("The emptying of node {} was cancelled.", node_));
      if (const std::string obstacle = text_at(row, "obstacle"); !obstacle.empty())
        return make_error(Errc::conflict, obstacle + " " + kGoesOn);
      return row;
    }
    return make_error(Errc::conflict, fmt::format("Node {} has left the cluster.", node_));
  }

  static std::string describe(const json::value& status, const json::value& row) {
    const std::string state = text_at(status, "state");
    if (state == "paused") return "balancing is paused";
    if (state == "planning") return "the moves are being planned";
    if (state != "moving") {
      const std::string obstacle = text_at(status, "obstacle");
      return "some queues are changing, or need a node that is away" +
             (obstacle.empty() || integer_in(row, "waiting_copies") == 0 ? "" : "; " + obstacle);
    }
    return fmt::format(
        "{} and {} left, about {} s", count_text(number_in(status, "moves_left"), "move"),
        size_text(number_in(status, "bytes_left")),
        (integer_in(status, "expected_end_ms") - integer_in(status, "now_ms")) / 1000);
  }

  void show(const std::string& progress) {
    if (elapsed_ms() < show_at_ || invocation_.globals.quiet || invocation_.globals.silent) return;
    show_at_ = elapsed_ms() + kProgressEveryMs;
    context_.world.err << "Waiting; " + progress + "\n" << std::flush;
  }

  Context& context_;
  const Invocation& invocation_;
  const std::string node_;
  const std::chrono::steady_clock::time_point began_{std::chrono::steady_clock::now()};
  Millis show_at_{0};
};

}  // namespace

int run_empty_node(Context& context, const Invocation& invocation) {
  // An empty name would stand for the default node.
  if (invocation.text("node_name").empty())
    return bad_argument(context, invocation, "the node's name is empty");
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const std::string node =
      full_node_name(context.world, invocation.globals, invocation.text("node_name"));
  const bool cancels = invocation.flag("cancel");
  EmptyingWatch watch(context, invocation, node);
  if (const int failed = ask(context, invocation, {{"node", node}, {"cancel", cancels}}).exit)
    return failed;
  json::object result{{"result", "ok"}, {"node", node}, {"state", cancels ? "normal" : "emptying"}};
  std::string text =
      cancels ? "takes copies and leaders again."
              : "is being emptied; 'rabbitmq-queues balancing_status' shows the progress.";
  if (!cancels && !invocation.flag("no_wait")) {
    const auto row = watch.wait();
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
