#include "node/ctl/runners/standby.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <istream>
#include <ostream>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/invocation/stray_characters.h"
#include "node/ctl/jobs/cluster_link.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

std::string standby_time_text(std::int64_t wall_ms) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03} UTC",
                     fmt::gmtime(static_cast<std::time_t>(wall_ms / 1000)), wall_ms % 1000);
}

bool has_figure_at(const json::value& status, std::string_view key) {
  return value_in(status, key).is_number();
}

std::string standby_lag_text(const json::value& status) {
  const bool has_copy = has_figure_at(status, "lag_seconds");
  const std::string age =
      has_copy ? fmt::format("{:.1f} s", member_in(status, "lag_seconds")->to_number<double>())
               : "no complete copy yet";
  if (has_figure_at(status, "lag_messages"))
    return fmt::format("{}, {} messages", age, integer_in(status, "lag_messages"));
  return has_copy ? fmt::format("unknown (the copy is {} old)", age)
                  : fmt::format("unknown ({})", age);
}

/// Each address has a space in front.
std::string standby_addresses_text(const json::value& status, std::string_view key) {
  std::string text;
  for (const json::value& address : array_in(status, key))
    text += " " + std::string(address.as_string());
  return text;
}

// ---- what the actions print ---------------------------------------------------------------------

void show_standbys_of_primary(std::ostream& out, const json::value& status) {
  if (!flag_in(status, "has_credential"))
    out << "Standbys: none; 'rabbitmqctl standby credential' lets another cluster follow\n";
  else if (array_in(status, "standbys").empty())
    out << "Standbys: none is connected\n";
  for (const json::value& one : array_in(status, "standbys"))
    out << fmt::format("Standby {}: {}, lag {}\n", text_at(one, "name"),
                       flag_in(one, "connected") ? "connected" : "not connected",
                       standby_lag_text(one));
  if (const std::string former = text_at(status, "fencing"); !former.empty())
    out << fmt::format("Former primary {}: not fenced yet; it is fenced as soon as it answers\n",
                       former);
}

/// One side of the comparison of a standby with its primary.
std::string standby_side_text(const json::value& side) {
  constexpr double kGiB = 1 << 30;
  const auto names = [&side](std::string_view key) {
    std::string text;
    for (const json::value& name : array_in(side, key))
      text += (text.empty() ? "" : ", ") + std::string(name.as_string());
    return text.empty() ? "none" : text;
  };
  const std::string level = text_at(side, "level");
  std::string text = fmt::format("    Level: {}\n", level.empty() ? "unknown" : level);
  if (member_in(side, "plugins") == nullptr) return text;
  return text +
         fmt::format(
             "    Plugins: {}\n    Listeners: {}\n"
             "    Room: {:.1f} GiB free on the fullest of {} disc nodes, {:.1f} GiB stored\n",
             names("plugins"), names("listeners"),
             static_cast<double>(integer_in(side, "free_bytes")) / kGiB,
             integer_in(side, "disc_nodes"),
             static_cast<double>(integer_in(side, "stored_bytes")) / kGiB);
}

void show_standby_fitness(std::ostream& out, const json::value& fitness) {
  const json::value* fit = member_in(fitness, "fit");
  const char* verdict = fit == nullptr || !fit->is_bool() ? "unknown" : *fit == true ? "yes" : "no";
  out << "Fit to take over: " << verdict << "\n";
  for (const char* key : {"problems", "unknown"})
    for (const json::value& line : array_in(fitness, key))
      out << "  - " << std::string_view(line.as_string()) << "\n";
  if (const json::value* own = member_in(fitness, "standby"))
    out << "  This cluster:\n" << standby_side_text(*own);
  if (const json::value* primary = member_in(fitness, "primary"))
    out << "  The primary:\n" << standby_side_text(*primary);
}

void show_standby_status(std::ostream& out, const json::value& status) {
  const std::string role = text_at(status, "role");
  out << fmt::format("Role: {}\nEpoch: {}\n", role, integer_in(status, "epoch"));
  if (const std::int64_t port = integer_in(status, "port"); port != 0)
    out << "Port: " << port << "\n";
  const std::string addresses = standby_addresses_text(status, "addresses");
  if (member_in(status, "primary") == nullptr)
    show_standbys_of_primary(out, status);
  else
    out << fmt::format("Primary: {} at{}\n", text_at(status, "primary"), addresses);
  if (role == "standby") {
    if (const std::string members = standby_addresses_text(status, "members"); !members.empty())
      out << "Members of the primary:" << members << "\n";
    out << fmt::format("Link: {}\nLag: {}\n", text_at(status, "link"), standby_lag_text(status));
    if (const std::int64_t complete = integer_in(status, "complete_until_ms"); complete != 0)
      out << "Complete up to: " << standby_time_text(complete) << "\n";
    out << "Queues: " << integer_in(status, "queues");
    if (has_figure_at(status, "queues_behind"))
      out << fmt::format(", of which {} are behind", integer_in(status, "queues_behind"));
    out << "\n";
    if (const json::value* fitness = member_in(status, "fitness"))
      show_standby_fitness(out, *fitness);
  }
  for (const char* key : {"error", "port_error"})
    if (const std::string why = text_at(status, key); !why.empty())
      out << "Problem: " << why << "\n";
  if (role != "fenced") return;
  std::vector<std::string> primary;
  for (const json::value& address : array_in(status, "addresses"))
    primary.emplace_back(address.as_string());
  out << "\nThis cluster serves no clients, and may hold messages that the new primary lacks. To "
         "save them and follow it:\n  rabbitmqctl backup create FILE\n  "
      << printed_command("rabbitmqctl standby follow", {}, primary, {"--discard-data"}) << "\n";
}

void show_standby_credential(std::ostream& out, const json::value& result) {
  const std::string credential = text_at(result, "credential");
  out << (credential.empty() ? "The credential is revoked, and the port is closed." : credential)
      << "\n";
}

void show_standby_following(std::ostream& out, const json::value& result) {
  out << fmt::format(
      "This cluster is a standby of '{}'. It serves no clients, and takes its users from there.\n"
      "'rabbitmqctl standby wait' returns when the copy is complete.\n",
      text_at(result, "primary"));
}

void show_standby_completeness(std::ostream& out, const json::value& result) {
  const std::int64_t complete = integer_in(result, "complete_until_ms");
  if (complete == 0) {
    out << fmt::format("It has no complete copy of '{}'.\n", text_at(result, "primary"));
    return;
  }
  out << fmt::format(
      "It is complete up to {} ({:.1f} s ago). Later messages of '{}' may be missing.\n",
      standby_time_text(complete),
      static_cast<double>(integer_in(result, "now_ms") - complete) / 1000,
      text_at(result, "primary"));
}

void show_standby_promoted(std::ostream& out, const json::value& result) {
  out << "This cluster is the primary, and serves clients.\n";
  show_standby_completeness(out, result);
  out << "The former primary is fenced as soon as it answers.\n";
}

void show_standby_detached(std::ostream& out, const json::value& result) {
  out << "This cluster is independent, and serves clients.\n";
  show_standby_completeness(out, result);
}

void show_standby_switched(std::ostream& out, const json::value& result) {
  out << fmt::format(
      "This cluster is the primary, and '{}' is its standby. Clients were paused for {:.1f} s.\n"
      "The new standby copies all queues again; 'rabbitmqctl standby wait' there returns when it "
      "is "
      "complete.\n",
      text_at(result, "primary"), static_cast<double>(integer_in(result, "pause_ms")) / 1000);
}

void show_standby_caught_up(std::ostream& out, const json::value& status) {
  out << fmt::format("The standby has caught up with '{}'. Lag: {}\n", text_at(status, "primary"),
                     standby_lag_text(status));
}

struct StandbyAction {
  std::string_view name;
  std::string_view options;  ///< each between spaces
  bool takes_addresses;
  void (*show)(std::ostream&, const json::value&);
};

constexpr StandbyAction kStandbyActions[] = {
    {"credential", " rotate revoke ", false, show_standby_credential},
    {"follow", " credential-file discard-data ", true, show_standby_following},
    {"status", "", false, show_standby_status},
    {"wait", " max-lag ", false, show_standby_caught_up},
    {"promote", " force ", false, show_standby_promoted},
    {"switchover", " force ", true, show_standby_switched},
    {"detach", "", false, show_standby_detached},
};

// ---- what they do -------------------------------------------------------------------------------

/// The credential is never an argument, because other users of the host can see those.
Result<std::string> read_standby_credential(Context& context, const std::string& path) {
  constexpr std::size_t kBytesMax = 1024;
  std::ifstream file;
  if (path != "-") file.open(path);
  std::istream& in = path == "-" ? context.world.in : file;
  if (!in)
    return make_error(Errc::invalid_argument,
                      fmt::format("cannot read {}: {}", path, std::strerror(errno)));
  std::string text(kBytesMax, '\0');
  in.get(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  text = std::string(without_stray_characters(text));
  const auto is_text = [](char c) { return c >= ' ' && c <= '~'; };
  if (text.empty() || !std::ranges::all_of(text, is_text))
    return make_error(Errc::invalid_argument, fmt::format("{} holds no standby credential",
                                                          path == "-" ? "standard input" : path));
  return text;
}

/// `began` is the time of the first status, by the standby's clock.
Watch::Step judge_standby(const json::value& status, const json::value* max_lag, std::int64_t began,
                          bool is_late) {
  if (const std::string role = text_at(status, "role"); role != "standby")
    return make_error(Errc::conflict, "this cluster is not a standby; its role is " + role);
  const json::value* lag = member_in(status, "lag_seconds");
  if (max_lag == nullptr ? integer_in(status, "equal_until_ms") > began
                         : lag != nullptr && lag->is_number() &&
                               lag->to_number<double>() <= max_lag->to_number<double>())
    return std::optional<std::string>();
  const std::string problem = text_at(status, "error");
  const std::string state =
      fmt::format("link: {}; lag: {}{}", text_at(status, "link"), standby_lag_text(status),
                  problem.empty() ? "" : "; " + problem);
  if (is_late) return make_error(Errc::timeout, "the standby has not caught up (" + state + ")");
  return std::optional("Waiting; " + state);
}

Outcome await_standby(Context& context, const Invocation& invocation) {
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  std::string clock_of;
  std::int64_t began = 0;
  const auto judge = [&](const json::value& status, bool is_late) {
    // The clocks of two nodes may differ.
    if (std::exchange(clock_of, link.answered_by()) != link.answered_by())
      began = integer_in(status, "now_ms");
    return judge_standby(status, invocation.args.if_contains("max_lag"), began, is_late);
  };
  return print_answer(context, invocation,
                      link.watch({.method = "standby_status", .pause_ms = 100, .judge = judge}));
}

std::string standby_usage_problem(const StandbyAction& action, const Invocation& invocation) {
  for (const OptionSpec& option : options_of(*invocation.command))
    if (invocation.args.contains(option.key()) &&
        action.options.find(" " + option.name + " ") == std::string_view::npos)
      return fmt::format("'standby {}' has no option --{}.", action.name, option.name);
  const bool has_addresses = !invocation.text("addresses").empty();
  if (has_addresses && !action.takes_addresses) return "too many arguments.";
  if (!has_addresses && action.name == "follow")
    return "'standby follow' needs the addresses of the primary's nodes.";
  if (invocation.flag("rotate") && invocation.flag("revoke"))
    return "--rotate and --revoke exclude each other.";
  const json::value* max_lag = invocation.args.if_contains("max_lag");
  if (max_lag != nullptr && !(max_lag->to_number<double>() > 0))
    return "--max-lag is a number of seconds above 0.";
  return {};
}

}  // namespace

int run_standby(Context& context, const Invocation& invocation) {
  const std::string name = invocation.text("action");
  const auto* action = std::ranges::find(kStandbyActions, name, &StandbyAction::name);
  const std::string problem =
      action == std::end(kStandbyActions)
          ? "the action must be credential, follow, status, wait, promote, switchover or detach."
          : standby_usage_problem(*action, invocation);
  if (!problem.empty())
    return usage_error(context, invocation, "Error (argument validation): " + problem);
  json::object args = call_args(invocation);
  if (invocation.args.contains("credential_file")) {
    const auto credential = read_standby_credential(context, invocation.text("credential_file"));
    if (!credential) return print_error(context, invocation, credential.error());
    args["credential"] = *credential;
  }
  // The time-out of `wait` limits the wait, not each of its calls.
  constexpr double kCallSeconds = 30;
  Invocation calls = invocation;
  if (name == "wait") calls.globals.timeout_s = kCallSeconds;
  if (const int failed = connect(context, calls); failed != kExitOk) return failed;
  const Outcome outcome = name == "wait"
                              ? await_standby(context, invocation)
                              : ask_method(context, calls, "standby_" + name, std::move(args));
  if (outcome.exit == kExitOk && !print_formatted(context, invocation, outcome.result))
    action->show(context.world.out, outcome.result);
  return outcome.exit;
}

}  // namespace warren::ctl
