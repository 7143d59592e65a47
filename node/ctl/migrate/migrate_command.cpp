#include "node/ctl/migrate/migrate_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <sstream>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "base/uri.h"
#include "node/ctl/jobs/cluster_link.h"
#include "node/ctl/migrate/migrate_output.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

struct MigrateStep {
  std::string_view name;
  bool takes_source, takes_force;
  std::string_view advice;
};

constexpr MigrateStep kMigrateSteps[] = {
    {"plan", true, false, "Nothing was changed."},
    {"rehearse", true, false,
     "The definitions are copied, and the streams follow. 'rabbitmqctl migrate discard' removes "
     "the result."},
    {"discard", false, true, "The rehearsal is discarded."},
    {"start", true, true,
     "The migration runs. Clients may change over; 'rabbitmqctl migrate status' shows the "
     "progress."},
    {"move", false, false,
     "The messages of these queues move here whenever the old broker has no consumer for them."},
    {"status", false, false, ""},
    {"finish", false, true, ""},
    {"back", true, false, ""},
};

std::string migrate_usage_problem(const MigrateStep& step, const Invocation& invocation) {
  const bool has_words = !invocation.text("addresses").empty();
  const bool has_address = has_words && step.name != "move";
  if (step.name == "move" && !has_words) return "'migrate move' needs the name of a queue.";
  const bool may_be_gradual =
      step.name == "start" || (step.name == "plan" && !invocation.flag("back"));
  if (has_address && !step.takes_source) return "too many arguments.";
  for (const OptionSpec& option : options_of(*invocation.command)) {
    const bool is_taken = option.name == "force"     ? step.takes_force
                          : option.name == "back"    ? step.name == "plan"
                          : option.name == "gradual" ? may_be_gradual
                          : option.name == "vhost"   ? step.name != "discard"
                                                     : has_address;
    const bool needs_address = step.takes_source && option.name != "force" &&
                               option.name != "back" && option.name != "gradual";
    if (invocation.args.contains(option.key()) && !is_taken)
      return fmt::format("'migrate {}' has no option --{}{}.", step.name, option.name,
                         needs_address ? " without an address" : "");
  }
  return {};
}

/// Moves a user name from the addresses to the argument `username`. A stray word may be the
/// password, which must not be looked up as a host, stored or quoted.
Result<void> take_user_from_addresses(json::object& args) {
  std::string user;
  if (json::value* addresses = args.if_contains("addresses"))
    for (json::value& address : addresses->as_array()) {
      std::string text(address.as_string());
      const std::size_t scheme = text.find("://"), at = text.rfind('@');
      if (scheme == std::string::npos && &address != addresses->as_array().data())
        return make_error(Errc::invalid_argument,
                          "each further address must begin with http:// or https://; type the "
                          "password at the prompt, or use --password-file");
      const std::size_t from = scheme == std::string::npos ? 0 : scheme + 3;
      if (at == std::string::npos || at < from) continue;
      user = text.substr(from, at - from);
      if (user.find(':') != std::string::npos)
        return make_error(Errc::invalid_argument,
                          "other users of this host can see a password in the address; type it at "
                          "the prompt, or use --password-file");
      address = text.erase(from, at + 1 - from);
    }
  if (!user.empty()) args["username"] = percent_decode(user).value_or(user);
  return {};
}

Result<std::string> read_old_password(Context& context, const std::string& path) {
  constexpr std::size_t kBytesMax = 4096;
  std::string password;
  if (path.empty() || path == "-") {
    password =
        context.world.read_password(context.world.in_is_tty ? "Password on the old broker: " : "");
  } else {
    std::ifstream file(path);
    if (!file) return make_error(Errc::invalid_argument, "cannot read the file of --password-file");
    password.resize(kBytesMax);
    password.resize(static_cast<std::size_t>(file.get(password.data(), kBytesMax).gcount()));
  }
  if (password.starts_with("\xEF\xBB\xBF")) password.erase(0, 3);
  if (password.ends_with('\r')) password.pop_back();
  if (password.empty() || !is_utf8(password) || password.find('\0') != std::string::npos)
    return make_error(
        Errc::invalid_argument,
        "the password must be the first line of standard input or of --password-file, in UTF-8");
  return password;
}

Result<void> add_retained_topics(const std::string& path, json::object& args, std::ostream& err) {
  constexpr std::size_t kBytesMax = 1 << 20;
  std::ifstream file(path);
  std::string text(kBytesMax + 1, '\0');
  text.resize(static_cast<std::size_t>(file.read(text.data(), kBytesMax + 1).gcount()));
  if (!file.eof() || file.bad() || !is_utf8(text))
    return make_error(Errc::invalid_argument,
                      "--retained-topics needs a readable file of at most 1 MiB in UTF-8");
  std::ranges::replace(text, '\r', '\n');
  if (text.ends_with(' ') || text.find(" \n") != std::string::npos)
    err << "Warning: a line of --retained-topics ends with a space, which is part of its topic\n";
  args.emplace("options", json::object()).first->value().as_object()["retained_topics"] = text;
  return {};
}

Result<void> add_old_login(Context& context, const Invocation& invocation, json::object& args) {
  if (!args.contains("username"))
    return make_error(Errc::invalid_argument,
                      "name an administrator of the old broker with --username");
  const auto password = read_old_password(context, invocation.text("password_file"));
  if (!password) return password.error();
  args["password"] = *password;
  for (const char* key : {"cacertfile", "certfile", "keyfile"})
    if (!invocation.text(key).empty())
      args[key] = std::filesystem::absolute(invocation.text(key)).string();
  return {};
}

Result<void> add_stream_names(const Invocation& invocation, json::object& args) {
  constexpr std::size_t kNamesMax = 1000, kNameBytesMax = 255;
  if (!invocation.args.contains("stream_names")) return {};
  json::array names;
  std::istringstream list(invocation.text("stream_names") + ",");
  for (std::string name; std::getline(list, name, ',');) {
    name.erase(0, name.find_first_not_of(' '));
    name.erase(name.find_last_not_of(' ') + 1);
    if (name.empty() || name.size() > kNameBytesMax || names.size() == kNamesMax)
      return make_error(
          Errc::invalid_argument,
          "--stream-names takes up to 1000 names of 1 to 255 bytes, with commas between them");
    names.emplace_back(name);
  }
  args.emplace("options", json::object()).first->value().as_object()["stream_names"] =
      std::move(names);
  return {};
}

/// Returns the status when the migration has ended, or has been held up for some seconds.
Result<json::value> await_migration(Context& context, const Invocation& invocation) {
  constexpr Millis kHeldUpMs = 12'000;
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  std::int64_t least_left = INT64_MAX;
  Millis advanced_at = 0;
  const auto judge = [&](const json::value& status, bool is_late) -> std::optional<std::string> {
    if (is_late || has_migration_ended(status)) return std::nullopt;
    const std::int64_t left = integer_in(status, "left");
    const bool is_held = !array_in(status, "obstacles").empty();
    if (!is_held || left < least_left) advanced_at = progress.elapsed_ms();
    if (is_held && (flag_in(status, "checked") || !text_at(status, "error").empty()))
      least_left = std::min(least_left, left);
    if (!invocation.flag("force") && progress.elapsed_ms() - advanced_at > kHeldUpMs)
      return std::nullopt;
    return migration_totals(status);
  };
  return link.watch({.method = "migrate_status", .judge = judge});
}

/// A return that waits only for its clients is a success.
int follow_migration(Context& context, const Invocation& invocation, bool must_end) {
  const auto status = await_migration(context, invocation);
  if (!status) return print_error(context, invocation, status.error());
  if (!print_formatted(context, invocation, *status))
    show_migration_status(context.world.out, *status);
  if (has_migration_ended(*status)) return kExitOk;
  context.world.err << "The cluster goes on, and ends the migration when nothing is left.\n";
  return must_end || array_in(*status, "obstacles").empty() || integer_in(*status, "left") != 0 ||
                 !text_at(*status, "error").empty()
             ? kExitTempFail
             : kExitOk;
}

}  // namespace

int run_migrate(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  const std::string name = invocation.text("step");
  if (name == "move") {
    args["queues"] = json::value(args["addresses"]);
    args.erase("addresses");
  }
  // This check comes first, because the other errors repeat the command line.
  if (const auto taken = take_user_from_addresses(args); !taken) {
    context.world.err << "Error:\n" << taken.error().text << "\n";
    return kExitUsage;
  }
  const auto* step = std::ranges::find(kMigrateSteps, name, &MigrateStep::name);
  const std::string problem =
      step == std::end(kMigrateSteps)
          ? "the step must be plan, rehearse, discard, start, move, status, finish or back."
          : migrate_usage_problem(*step, invocation);
  if (!problem.empty())
    return usage_error(context, invocation, "Error (argument validation): " + problem);
  if (step->takes_source && !invocation.text("addresses").empty())
    if (const auto added = add_old_login(context, invocation, args); !added)
      return print_error(context, invocation, added.error());
  if (args.contains("retained_topics"))
    if (const auto added =
            add_retained_topics(invocation.text("retained_topics"), args, context.world.err);
        !added)
      return print_error(context, invocation, added.error());
  if (const auto added = add_stream_names(invocation, args); !added)
    return print_error(context, invocation, added.error());
  // The node reads these options from the name of the step.
  args["name"] = name + (invocation.flag("back") ? "_back" : "") +
                 (invocation.flag("gradual") ? "_gradual" : "") +
                 (invocation.args.contains("vhost") ? "_vhost" : "");
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const Outcome outcome = ask_method(
      context, invocation, name == "status" ? "migrate_status" : "migrate", std::move(args));
  if (outcome.exit != kExitOk) return outcome.exit;
  if (const json::array& vhosts = array_in(outcome.result, "vhosts");
      name == "status" && invocation.args.contains("vhost") &&
      (vhosts.size() != 1 || vhosts.front() != invocation.args.at("vhost")))
    context.world.err
        << "Warning: the status is that of the whole migration, so --vhost has no effect\n";
  if (name == "back" && invocation.globals.formatter.empty() &&
      member_in(outcome.result, "source") != nullptr)
    show_return_plan(context.world.out, outcome.result);
  if (name == "finish" || name == "back")
    return follow_migration(context, invocation, name == "finish");
  if (print_formatted(context, invocation, outcome.result)) return kExitOk;
  if (name == "status") show_migration_status(context.world.out, outcome.result);
  if (invocation.flag("back"))
    show_return_plan(context.world.out, outcome.result);
  else if (step->takes_source)
    show_migration_plan(context.world.out, outcome.result);
  if (name == "start" || (name == "plan" && !invocation.flag("back")))
    show_migration_mode(context.world.out, outcome.result);
  if (!step->advice.empty()) context.world.out << step->advice << "\n";
  return kExitOk;
}

}  // namespace warren::ctl
