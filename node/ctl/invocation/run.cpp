// The course of one command: understand, refuse or run, print.
#include <fmt/format.h>

#include <ostream>

#include "base/error_cause.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/invocation/dry_run.h"
#include "node/ctl/invocation/help.h"
#include "node/ctl/invocation/parse.h"
#include "node/ctl/invocation/row_printer.h"
#include "node/ctl/invocation/stray_characters.h"
#include "node/ctl/invocation/suggest.h"
#include "node/ctl/output/format.h"

namespace warren::ctl {
namespace {

/// A JSON argument that did not parse: said after the banner, as users know it.
int check_json_arguments(Context& context, const Invocation& invocation) {
  for (const ArgumentSpec& spec : arguments_of(*invocation.command)) {
    if (spec.kind != ArgumentSpec::Kind::json || !invocation.args.contains(spec.name + "_text"))
      continue;
    if (invocation.args.contains(spec.name)) continue;
    context.node = full_node_name(context.world, invocation.globals, invocation.globals.node);
    print_own_banner(context, invocation);
    return print_error(context, invocation,
                       make_error(Errc::invalid_argument,
                                  fmt::format("JSON decoding error. The {} is not JSON: {}",
                                              spec.name, invocation.text(spec.name + "_text")),
                                  Cause::invalid_json));
  }
  return kExitOk;
}

/// RabbitMQ's tools accept -p with every command, and scripts rely on that. It is therefore refused
/// only where it would seem to protect the other virtual hosts.
int check_vhost_option(Context& context, const Invocation& invocation) {
  const Command& command = *invocation.command;
  if (!invocation.globals.has_vhost) return kExitOk;
  std::string form(command.name);
  if (invocation.flag("global") || invocation.flag("across_all_vhosts")) {
    form += invocation.flag("global") ? " --global" : " --across-all-vhosts";
  } else if (command.has(kVhost) &&
             (command.name != "export_kept_messages" || invocation.args.contains("queue"))) {
    return kExitOk;
  }
  if (!command.has(kAllVhosts)) {
    context.world.err << fmt::format(
        "Warning: '{}' is not limited to a virtual host, so --vhost has no effect\n", form);
    return kExitOk;
  }
  const bool has_pattern = command.options.find("vhost-pattern") != std::string_view::npos;
  return usage_error(context, invocation,
                     fmt::format("Error (argument validation): '{}' acts on all virtual hosts, and "
                                 "has no option --vhost{}.",
                                 form, has_pattern ? "; use --vhost-pattern" : ""));
}

int unknown_command(Surroundings& world, unsigned scope, const std::string& name) {
  std::vector<std::string> known;
  for (const Command* command : all_commands()) {
    if (find_command(command->name, scope) == command && !command->has(kHidden))
      known.emplace_back(command->name);
  }
  world.err << "\nCommand '" << name << "' not found. \n";
  if (const auto near = nearest(name, known)) world.err << "Did you mean '" << *near << "'? \n";
  for (const Command* command : all_commands()) {
    if (command->name == name && command->scopes == kPlugins) {
      world.err << "It belongs to another program: rabbitmq-plugins " << name << "\n";
    }
  }
  world.err << "\n";
  return kExitUsage;
}

bool asks_to_detach(const std::vector<std::string>& args) {
  return args.size() == 1 && (args[0] == "-detached" || args[0] == "--detached");
}

}  // namespace

int run(Surroundings& world, unsigned scope, const std::vector<std::string>& args) {
  if (asks_to_detach(args)) {
    world.err << "Error: " << program_name(scope)
              << " does not start nodes.\nDid you mean 'rabbitmq-server -detached'?\n";
    return kExitUsage;
  }
  Invocation invocation;
  const auto failure = parse(scope, args, invocation);
  Context context{world, nullptr, {}, false};
  if (invocation.globals.version && !failure) {
    world.out << version_text() << "\n";
    return kExitOk;
  }
  if (failure && failure->unknown_command) return unknown_command(world, scope, failure->text);
  if (invocation.globals.help) {
    world.out << (invocation.command == nullptr
                      ? overview_text(context, scope)
                      : command_text(context, scope, *invocation.command));
    return kExitOk;
  }
  if (failure && failure->bad_argument) return bad_argument(context, invocation, failure->text);
  if (failure)
    return usage_error(context, invocation, "Error (argument validation): " + failure->text);
  if (invocation.command == nullptr) {
    world.err << overview_text(context, scope);
    return kExitUsage;
  }
  if (const int bad = check_vhost_option(context, invocation); bad != kExitOk) return bad;
  if (const int bad = check_json_arguments(context, invocation); bad != kExitOk) return bad;
  const int code = invocation.globals.dry_run           ? run_dry(context, invocation)
                   : invocation.command->run != nullptr ? invocation.command->run(context, invocation)
                                                        : run_plain(context, invocation);
  if (!invocation.machine()) world.err << stray_character_warnings(invocation, code != kExitOk);
  return code;
}

int run_with_banner(Context& context, const Invocation& invocation, const std::string& banner,
                    json::object args) {
  Command command = *invocation.command;
  command.banner = banner;
  Invocation said = invocation;
  said.command = &command;
  return run_plain(context, said, std::move(args));
}

int run_plain(Context& context, const Invocation& invocation) {
  return run_plain(context, invocation, call_args(invocation));
}

int run_plain(Context& context, const Invocation& invocation, json::object args) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const Command& command = *invocation.command;
  if (!command.has(kRows)) {
    const Outcome outcome = ask(context, invocation, std::move(args));
    if (outcome.exit != kExitOk) return outcome.exit;
    const bool empty = outcome.result.is_null() ||
                       (outcome.result.is_object() && outcome.result.get_object().empty());
    const std::string success = expand(invocation, context.node, command.success);
    if (invocation.globals.formatter == "json") {
      json::object ok{{"node", context.node}, {"result", "ok"}};
      if (!success.empty()) ok["value"] = success;
      if (!success.empty() && command.has(kCheck)) ok["message"] = success;
      // Any other answer is data, whose keys a script may go through.
      if (outcome.result.is_object() && outcome.result.get_object().contains("message"))
        print_success(context, invocation, outcome.result);
      else
        print_formatted(context, invocation, empty ? json::value(ok) : outcome.result);
      return kExitOk;
    }
    // What was asked for is said even to -s; advice is not.
    const bool advice = command.has(kAdvice);
    if (!success.empty() && !(advice && (invocation.globals.quiet || invocation.globals.silent)))
      context.world.out << success << "\n";
    return kExitOk;
  }
  const RowPrinter printer(context, invocation);
  const Outcome outcome = ask(context, invocation, std::move(args),
                              [&](const json::object& row) { printer.row(row); });
  if (outcome.exit != kExitOk) return outcome.exit;
  printer.end();
  return kExitOk;
}

}  // namespace warren::ctl
