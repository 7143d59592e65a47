// Stopping and waiting: what follows a process.
#include <fmt/format.h>
#include <signal.h>
#include <sys/types.h>

#include <cerrno>
#include <fstream>
#include <ostream>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/sockets/node_registry.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/runners/runners.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

constexpr Millis kStepMs = 100;
constexpr Millis kWaitDefaultMs = 10'000;
constexpr Millis kStopDefaultMs = 60'000;
constexpr Millis kAttemptMs = 1'000;

/// A process that ended stays listed until its parent asks for it: such a one is not alive.
bool alive(long pid) {
  if (::kill(static_cast<pid_t>(pid), 0) != 0 && errno != EPERM) return false;
  std::ifstream in("/proc/" + std::to_string(pid) + "/stat");
  const std::string stat((std::istreambuf_iterator<char>(in)), {});
  const auto name_end = stat.rfind(") ");  // the name may hold anything
  return name_end == std::string::npos || stat.compare(name_end + 2, 1, "Z") != 0;
}

long read_pid(const std::string& file) {
  std::ifstream in(file);
  long pid = 0;
  return in >> pid && pid > 0 ? pid : 0;
}

/// Repeats until `ready`, counting its own naps; false when the time is over. 0 = no limit.
template <class Ready>
bool wait_until(Context& context, Millis limit_ms, Ready ready) {
  for (Millis waited = 0; limit_ms == 0 || waited <= limit_ms; waited += kStepMs) {
    if (ready()) return true;
    context.world.sleep_ms(kStepMs);
  }
  return false;
}

/// The node answers before its broker does. Requires: connected.
bool is_booting(Context& context) {
  const auto booting = context.client->call("is_booting", {}, {}, kAttemptMs);
  if (!booting && booting.error().code == Errc::timeout) return true;  // busy with reading its data
  return booting && flag_in(*booting, "result");
}

/// A process counts as ended a moment before its last thread releases the entry.
bool has_ended_abruptly(Context& context, const transport::NodeEntry& entry) {
  wait_until(context, 5 * kAttemptMs, [&] {
    const auto running = transport::find_node(entry.name, context.world.registry);
    return !running || running->pid != entry.pid;
  });
  return transport::is_left_behind(entry);
}

int timed_out(Context& context, const std::string& what) {
  context.world.err << "Error:\n" << what << "\n";
  return kExitTempFail;
}

void say(Context& context, const Invocation& invocation, const std::string& line) {
  if (!invocation.globals.quiet && !invocation.globals.silent)
    context.world.out << line << "\n" << std::flush;
}

}  // namespace

/// `stop [pidfile]` and `shutdown [--no-wait]`.
int run_stop(Context& context, const Invocation& invocation) {
  const bool shutdown = invocation.command->name == "shutdown";
  const Result<> reached = try_connect(context, invocation, kAttemptMs * 10);
  if (!reached && invocation.flag("idempotent") && reached.error().code == Errc::unavailable) {
    say(context, invocation, fmt::format("Node {} is no longer running", context.node));
    return kExitOk;
  }
  // The ordinary way prints why.
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const auto entry = transport::find_node(context.node, context.world.registry);
  long pid = invocation.args.contains("pidfile") ? read_pid(invocation.text("pidfile")) : 0;
  const bool must_end = pid != 0 || shutdown;
  // A script starts the node again right behind this command, and its name must be free then.
  if (pid == 0 && entry) pid = entry->pid;
  if (shutdown) {
    print_banner(context, invocation,
                 pid == 0
                     ? "Shutting down RabbitMQ node {node}"
                     : fmt::format("Shutting down RabbitMQ node {{node}} running at PID {}", pid));
  }
  const Outcome outcome = ask(context, invocation, {{"timeout_ms", timeout_of(invocation)}});
  if (outcome.exit != kExitOk) return outcome.exit;
  if (pid == 0 || invocation.flag("no_wait")) return kExitOk;
  if (shutdown) say(context, invocation, fmt::format("Waiting for PID {} to terminate", pid));
  const Millis limit = timeout_of(invocation) > 0 ? timeout_of(invocation) : kStopDefaultMs;
  // The call fails if the node has ended already. A node that has given work up waits for it.
  // A stop has no fixed end while the node writes a backlog, so only a given limit ends this call.
  const auto end = context.client->call("await_stop", {}, {}, timeout_of(invocation));
  const Millis rest = !end && end.error().code == Errc::timeout ? kStepMs : limit;
  const bool has_ended = wait_until(context, rest, [pid] { return !alive(pid); });
  if (!has_ended && must_end) {
    return timed_out(context,
                     fmt::format("process {} of node {} is still running", pid, context.node));
  }
  if (const std::string work = end ? text_in(*end, "given_up") : ""; !work.empty())
    return timed_out(
        context,
        fmt::format("node {} has stopped, but messages may be lost, because it has given up {}",
                    context.node, work));
  if (has_ended && entry && entry->pid == pid && has_ended_abruptly(context, *entry))
    return timed_out(
        context,
        fmt::format(
            "node {} has ended before its stop was complete, so messages without confirms and "
            "transient ones may be lost; see its log and the setting warren.stop_timeout",
            context.node));
  if (shutdown)
    say(context, invocation,
        fmt::format("RabbitMQ node {} running at PID {} successfully shut down", context.node,
                    pid));
  return kExitOk;
}

int run_wait(Context& context, const Invocation& invocation) {
  const std::string file = invocation.text("pidfile");
  const json::value* given = invocation.args.if_contains("pid");
  if (file.empty() == (given == nullptr)) {
    return usage_error(context, invocation,
                       "Error (argument validation): a pid file or --pid is needed, and not both");
  }
  const Millis limit = invocation.globals.timeout_infinite ? 0
                       : timeout_of(invocation) > 0        ? timeout_of(invocation)
                                                           : kWaitDefaultMs;
  context.node = full_node_name(context.world, invocation.globals, invocation.globals.node);
  long pid = given == nullptr ? 0 : given->as_int64();
  if (!file.empty()) {
    say(context, invocation, fmt::format("Waiting for pid file '{}' to appear", file));
    if (!wait_until(context, limit, [&] { return (pid = read_pid(file)) != 0; })) {
      return timed_out(context, fmt::format("pid file {} did not appear in time", file));
    }
    say(context, invocation, fmt::format("pid is {}", pid));
  }
  say(context, invocation,
      fmt::format("Waiting for erlang distribution on node '{}' while OS process '{}' is running",
                  context.node, pid));
  bool gone = false;
  Error last;
  const bool reached = wait_until(context, limit, [&] {
    gone = !alive(pid);
    if (gone) return true;
    const Result<> connected = try_connect(context, invocation, kAttemptMs);
    if (!connected) last = connected.error();
    return connected && !is_booting(context);
  });
  if (gone) {
    context.world.err << "Error:\nprocess_not_running\n";
    return kExitUnavailable;
  }
  if (!reached)
    return timed_out(context,
                     fmt::format("node {} did not answer in time: {}", context.node, last.text));
  say(context, invocation,
      fmt::format("Waiting for applications 'rabbit_and_plugins' to start on node '{}'",
                  context.node));
  const auto started = context.client->call("await_startup", {{"timeout_ms", limit}}, {}, limit);
  if (!started) return print_error(context, invocation, started.error());
  say(context, invocation,
      fmt::format("Applications 'rabbit_and_plugins' are running on node '{}'", context.node));
  return kExitOk;
}

/// 3.10.8 fails at once when there is no such node; a process that was just started gets a moment
/// here.
int run_await_startup(Context& context, const Invocation& invocation) {
  constexpr Millis kToAppearMs = 20'000;
  const Millis limit = timeout_of(invocation);
  Millis waited = -kStepMs;
  const bool reached =
      wait_until(context, limit == 0 ? kToAppearMs : std::min(limit, kToAppearMs), [&] {
        waited += kStepMs;
        return static_cast<bool>(try_connect(context, invocation, kAttemptMs));
      });
  if (!reached) return connect(context, invocation);
  const Millis left = limit == 0 ? 0 : std::max(limit - waited, kStepMs);
  const bool settled = wait_until(context, left, [&] { return !is_booting(context); });
  if (!settled) return timed_out(context, "the node " + context.node + " is still starting");
  return run_plain(context, invocation);
}

}  // namespace warren::ctl
