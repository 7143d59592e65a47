// Health checks: questions whose answer decides the exit code.
#include <fmt/format.h>

#include <algorithm>
#include <ostream>
#include <set>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/sockets/node_registry.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/invocation/diagnostics.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/runners.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

constexpr Millis kPortProbeMs = 30'000;

/// Connects and asks with the ordinary arguments.
Outcome inquire(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return {failed, {}};
  return ask(context, invocation, call_args(invocation));
}

int refuse(Context& context, const Invocation& invocation, const std::string& text,
           const json::object& more = {}) {
  return print_error(context, invocation, make_error(Errc::unavailable, text), more);
}

bool print_passed(Context& context, const Invocation& invocation, const json::object& more = {}) {
  return print_success(context, invocation, json::object{{"result", "ok"}}, more);
}

/// The alarms in words, as `local` for those of the asked node and `global` for the others.
json::object alarms_by_place(const json::object& answer) {
  const json::array& own = array_in(answer, "local");
  json::array local, global;
  for (const json::value& alarm : array_in(answer, "alarms"))
    (std::ranges::find(own, alarm) != own.end() ? local : global).emplace_back(alarm_line(alarm));
  return {{"local", local}, {"global", global}};
}

/// A health check must not find a stopped broker healthy, though the node answers for it.
int refuse_stopped_app(Context& context, const Invocation& invocation) {
  if (!invocation.command->has(kCheck)) return kExitOk;
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const auto running = context.client->call("is_running", {{"timeout_ms", timeout_of(invocation)}},
                                            {}, timeout_of(invocation));
  if (!running) return print_error(context, invocation, running.error());
  if (flag_in(*running, "result")) return kExitOk;
  return print_error(context, invocation,
                     make_error(Errc::unavailable, "app_not_running: the broker is stopped",
                                Cause::app_not_running));
}

std::string numbers(const json::array& listeners) {
  std::set<std::int64_t> ports;
  for (const json::value& listener : listeners) ports.insert(integer_in(listener, "port"));
  std::string out;
  for (const std::int64_t port : ports) out += fmt::format("{}{}", out.empty() ? "" : ", ", port);
  return out;
}

/// The listener that serves a protocol, however people write it: AMQP, amqp091, amqp0-9-1, amqp1.0.
std::string listener_protocol(const std::string& given) {
  std::string name;
  std::string letters;
  for (const unsigned char c : given) {
    name += static_cast<char>(std::tolower(c));
    if (std::isalnum(c) != 0) letters += static_cast<char>(std::tolower(c));
  }
  if (letters == "amqps" || letters == "mqtts" || letters == "stomps")
    return letters.substr(0, letters.size() - 1) + "/ssl";
  if (letters == "webmqtt" || letters == "webstomp") return "http/web-" + letters.substr(3);
  return letters == "amqp091" || letters == "amqp10" ? "amqp" : name;
}

}  // namespace

int run_is(Context& context, const Invocation& invocation) {
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::object& result = object_of(outcome.result);
  const bool yes = flag_in(result, "result");
  const bool running = invocation.command->name == "is_running";
  std::string_view state = "not running or has not fully booted yet (check with is_booting)";
  if (running && yes) state = "fully booted and running";
  if (!running)
    state = yes ? "booting"
                : "fully booted (check with is_running), stopped or has not started booting yet";
  const std::string text = fmt::format("RabbitMQ on node {} is {}", context.node, state);
  if (!print_success(context, invocation, outcome.result, {{"message", text}}))
    context.world.out << text << "\n";
  return kExitOk;  // a question; check_running is the check
}

int run_check_running(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const Outcome outcome =
      ask_method(context, invocation, "is_running", {{"timeout_ms", timeout_of(invocation)}});
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::object& result = object_of(outcome.result);
  if (!flag_in(result, "result")) {
    return refuse(context, invocation,
                  fmt::format("RabbitMQ on node {} is not running or has not fully booted yet "
                              "(check with is_booting)",
                              context.node));
  }
  const std::string text =
      fmt::format("RabbitMQ on node {} is fully booted and running", context.node);
  if (print_success(context, invocation, json::object{{"message", text}})) return kExitOk;
  context.world.out << text << "\n";
  return kExitOk;
}

int run_alarms(Context& context, const Invocation& invocation) {
  if (const int stopped = refuse_stopped_app(context, invocation); stopped != kExitOk)
    return stopped;
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const bool local = invocation.command->name == "check_local_alarms";
  const json::array& alarms = array_in(outcome.result, local ? "local" : "alarms");
  std::string lines;
  for (const json::value& alarm : alarms) lines += alarm_line(alarm) + "\n";
  json::object more = alarms_by_place(object_of(outcome.result));
  if (local) more.erase("global");
  if (!alarms.empty()) more["message"] = fmt::format("Node {} reported alarms", context.node);
  if (invocation.command->has(kCheck)) {
    if (!alarms.empty()) {
      return refuse(context, invocation,
                    fmt::format("Node {} reported {} alarms:\n{}", context.node,
                                local ? "local" : "", lines),
                    more);
    }
    if (print_passed(context, invocation)) return kExitOk;
  } else if (print_success(context, invocation, outcome.result, more)) {
    return kExitOk;
  }
  if (alarms.empty()) {
    if (invocation.globals.silent) return kExitOk;
    context.world.out << fmt::format("Node {} reported no {}\n", context.node,
                                     local ? "local alarms" : "alarms, local or clusterwide");
  } else {
    context.world.out << lines;
  }
  return kExitOk;
}

/// What old monitors ask: the broker runs, and the node itself has no alarm.
int run_node_health_check(Context& context, const Invocation& invocation) {
  if (const int stopped = refuse_stopped_app(context, invocation); stopped != kExitOk) return stopped;
  print_banner(context, invocation, "Checking health of node {node} ...");
  const Outcome outcome = ask_method(context, invocation, "alarms", {{"timeout_ms", timeout_of(invocation)}});
  if (outcome.exit != kExitOk) return outcome.exit;
  std::string lines;
  for (const json::value& alarm : array_in(outcome.result, "local")) lines += "\n" + alarm_line(alarm);
  const json::object& answer = object_of(outcome.result);
  if (const auto* fault = answer.if_contains("fault"); fault != nullptr && fault->is_string())
    lines += "\n" + std::string(fault->get_string());
  if (!lines.empty()) {
    (void)refuse(context, invocation, fmt::format("health check of node {} failed:{}", context.node, lines));
    return kExitSoftware;
  }
  if (!print_json_success(context, invocation, {})) context.world.out << "Health check passed\n";
  return kExitOk;
}

int run_listeners(Context& context, const Invocation& invocation) {
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_success(context, invocation, outcome.result)) return kExitOk;
  for (const json::value& listener : array_in(outcome.result, "listeners")) {
    context.world.out << listener_line(listener, false) << "\n";
  }
  return kExitOk;
}

int run_cluster_doctor(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  json::object args = call_args(invocation);
  if (const json::value* node = args.if_contains("node"); node != nullptr && node->is_string())
    args["node"] = full_node_name(context.world, invocation.globals, std::string(node->get_string()));
  const Outcome outcome = ask(context, invocation, std::move(args));
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::object& report = object_of(outcome.result);
  const int exit = flag_in(report, "ok") ? kExitOk : kExitUnavailable;
  if (print_formatted(context, invocation, outcome.result)) return exit;
  std::size_t failed = 0, warned = 0;
  for (const json::value& line : array_in(report, "checks")) {
    const std::string status = text_at(line, "status");
    failed += status == "failed" ? 1 : 0;
    warned += status == "warning" ? 1 : 0;
    context.world.out << fmt::format("{:<8} {:<11} {}\n", status, text_at(line, "check"),
                                     text_at(line, "text"));
  }
  if (!invocation.globals.silent) {
    context.world.out << (failed == 0 ? fmt::format("All checks passed, {} warnings\n", warned)
                                      : fmt::format("{} checks failed, {} warnings\n", failed, warned));
  }
  return exit;
}

int run_check_ports(Context& context, const Invocation& invocation) {
  if (const int stopped = refuse_stopped_app(context, invocation); stopped != kExitOk)
    return stopped;
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::array& listeners = array_in(outcome.result, "listeners");
  std::string failed;
  json::array failures;
  for (const json::value& listener : listeners) {
    std::string address = invocation.text("address");
    const std::string interface = text_at(listener, "interface");
    const bool any =
        interface.empty() || interface == "[::]" || interface == "0.0.0.0" || interface == "::";
    if (address.empty()) address = any ? host_of(context.node) : interface;
    const auto port = static_cast<std::uint16_t>(integer_in(listener, "port"));
    // A node of this host is reached without a look-up.
    const bool is_local = any && invocation.text("address").empty() &&
                          transport::find_node(context.node, context.world.registry);
    if (is_local && (probe_port("127.0.0.1", port, kPortProbeMs) || probe_port("::1", port, kPortProbeMs))) continue;
    const auto addresses = transport::resolve_host(is_local ? "127.0.0.1" : address);
    Result<> open =
        addresses ? Result<>(make_error(Errc::unavailable, "closed")) : Result<>(addresses.error());
    if (addresses) {
      for (const std::string& at : *addresses) {
        open = probe_port(at, port, kPortProbeMs);
        if (open) break;
      }
    }
    if (open) continue;
    failures.push_back(listener);
    failed += fmt::format("\n{}: {}", listener_line(listener, false), open.error().text);
  }
  if (!failed.empty()) {
    return refuse(context, invocation,
                  fmt::format("Connection to ports of the following listeners on node {} failed:{}",
                              context.node, failed),
                  {{"failures", failures}});
  }
  if (print_passed(context, invocation, {{"listeners", listeners}})) return kExitOk;
  if (!invocation.globals.silent) {
    context.world.out << fmt::format("Successfully connected to ports {} on node {}.\n",
                                     numbers(listeners), context.node);
  }
  return kExitOk;
}

int run_check_listener(Context& context, const Invocation& invocation) {
  if (const int stopped = refuse_stopped_app(context, invocation); stopped != kExitOk)
    return stopped;
  const bool by_port = invocation.command->name == "check_port_listener";
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::array& listeners = array_in(outcome.result, "listeners");
  const std::string wanted =
      by_port ? invocation.text("port") : listener_protocol(invocation.text("protocol"));
  std::set<std::string> protocols;
  const std::string key = by_port ? "port" : "protocol";
  json::array present;
  bool found = false;
  for (const json::value& listener : listeners) {
    protocols.insert(text_at(listener, "protocol"));
    if (const json::value* value = member_in(listener, key)) present.push_back(*value);
    found = found || (by_port ? std::to_string(integer_in(listener, "port")) == wanted
                              : text_at(listener, "protocol") == wanted);
  }
  if (found) {
    if (print_passed(context, invocation, {{key, wanted}})) return kExitOk;
    if (!invocation.globals.silent) {
      context.world.out << fmt::format("A listener for {} {} is running on node {}.\n",
                                       key, wanted, context.node);
    }
    return kExitOk;
  }
  std::string all;
  for (const std::string& protocol : protocols) all += (all.empty() ? "" : ", ") + protocol;
  return refuse(context, invocation,
                by_port ? fmt::format("No listener for port {} is active on node {}. Found "
                                      "listeners that use the following ports: {}",
                                      wanted, context.node, numbers(listeners))
                        : fmt::format("No listener for protocol {} is active on node {}. Found "
                                      "listeners for the following protocols: {}",
                                      wanted, context.node, all),
                {{"missing", wanted}, {key + "s", present}, {"listeners", listeners}});
}

int run_server_version(Context& context, const Invocation& invocation) {
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const bool runtime = invocation.command->name == "erlang_version";
  const std::string version = text_at(outcome.result, runtime ? "runtime" : "rabbitmq_version");
  if (!print_success(context, invocation, outcome.result, {{"value", version}}))
    context.world.out << version << "\n";
  return kExitOk;
}

int run_cookie_hash(Context& context, const Invocation& invocation) {
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const std::string hash = text_at(outcome.result, "hash");
  if (!print_json_success(context, invocation, {{"value", hash}})) context.world.out << hash << "\n";
  return kExitOk;
}

/// Whatever the node gives, a line each.
int run_lines(Context& context, const Invocation& invocation) {
  Invocation named = invocation;
  if (invocation.command->name == "log_tail" && !named.args.contains("number"))
    named.args["number"] = 50;
  const Outcome outcome = inquire(context, named);
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::object& result = object_of(outcome.result);
  json::object more;
  if (const json::value* paths = result.if_contains("locations"))
    more = json::object{{"node_name", context.node}, {"paths", *paths}};
  if (print_success(context, named, outcome.result, more)) return kExitOk;
  for (const char* key : {"lines", "locations", "versions"}) {
    for (const json::value& line : array_in(result, key)) {
      context.world.out << plain_text(line) << "\n";
    }
  }
  return kExitOk;
}

int run_show_object(Context& context, const Invocation& invocation) {
  const Outcome outcome = inquire(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_formatted(context, invocation, outcome.result)) return kExitOk;
  for (const auto& item : object_of(outcome.result)) {
    context.world.out << std::string_view(item.key()) << ": " << plain_text(item.value()) << "\n";
  }
  return kExitOk;
}

}  // namespace warren::ctl
