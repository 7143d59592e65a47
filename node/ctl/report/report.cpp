#include "node/ctl/report/report.h"

#include <algorithm>
#include <ostream>
#include <utility>

#include "base/error_cause.h"
#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/ctl/invocation/row_printer.h"
#include "node/ctl/output/secrets.h"
#include "node/ctl/report/bundle.h"

namespace warren::ctl {
namespace {

Invocation part_of_report(const Invocation& report, std::string_view command) {
  Invocation part = report;
  part.command = find_command(command, kCtl);
  part.args.clear();
  part.columns.clear();
  return part;
}

/// The values of parameters and the definitions of policies are texts of JSON.
void hide_secrets_of_row(json::object& row) {
  for (auto& column : row) {
    if (column.key() != "value" && column.key() != "definition") {
      hide_secrets(column.value());
      continue;
    }
    json::value value = parsed_json(plain_text(column.value()));
    hide_secrets(value, text_in(row, "name"));
    column.value() = json_text(value);
  }
}

/// Programs get no banner, so with `names_vhost` each row says its virtual host.
int report_listing(Context& context, Invocation part, bool names_vhost) {
  const json::object args = call_args(part);
  Command command = *part.command;
  const std::string columns = "vhost " + std::string(command.columns);
  const std::string defaults = "vhost " + std::string(command.default_columns);
  if (names_vhost && !command.default_columns.starts_with("vhost")) {
    command.columns = columns;
    command.default_columns = defaults;
  }
  part.command = &command;
  context.banner_done = false;
  const RowPrinter printer(context, part);
  const auto print_row = [&](json::object row) {
    print_own_banner(context, part);
    hide_secrets_of_row(row);
    if (names_vhost) row["vhost"] = part.globals.vhost;
    printer.row(row);
  };
  auto answer = context.client->call(method_of(command), args, print_row, timeout_of(part));
  const bool has_gone = !answer && answer.error().cause == Cause::no_such_vhost;
  if (has_gone && !part.globals.has_vhost) return kExitOk;
  const int code = print_answer(context, part, std::move(answer)).exit;
  if (code == kExitOk) printer.end();
  context.world.out << "\n";
  return code;
}

int report_vhost(Context& context, Invocation invocation, const std::string& vhost,
                 bool is_one_of_many) {
  Globals& globals = invocation.globals;
  globals.vhost = vhost;
  if (is_one_of_many) {  // only the banners tell the virtual hosts apart
    globals.no_headers = globals.no_headers || globals.silent;
    globals.quiet = globals.silent = globals.legacy = false;
  }
  int worst = kExitOk;
  for (const char* name : {"list_queues", "list_exchanges", "list_bindings", "list_consumers",
                           "list_permissions", "list_policies", "list_parameters"}) {
    const int code = report_listing(context, part_of_report(invocation, name),
                                    is_one_of_many && invocation.machine());
    if (code == kExitTempFail) return code;
    if (code != kExitOk) worst = code;
  }
  return worst;
}

}  // namespace

int report_node(Context& context, const Invocation& invocation) {
  int worst = kExitOk;
  for (const char* name : {"status", "cluster_status", "environment"}) {
    Invocation part = part_of_report(invocation, name);
    part.args["for_report"] = true;
    context.banner_done = false;
    if (const int code = part.command->run(context, part); code != kExitOk) worst = code;
    context.world.out << "\n";
  }
  return worst;
}

int report_objects(Context& context, const Invocation& invocation) {
  std::vector<std::string> vhosts;
  const auto take = [&](const json::object& row) { vhosts.push_back(text_in(row, "name")); };
  if (invocation.globals.has_vhost)
    vhosts.push_back(invocation.globals.vhost);
  else if (const int code = ask_method(context, invocation, "list_vhosts", {}, take).exit)
    return code;
  std::ranges::sort(vhosts);
  int worst = kExitOk;
  const auto add = [&worst](int code) { worst = code == kExitOk ? worst : code; };
  for (const char* name : {"list_connections", "list_channels", "list_vhosts"})
    add(report_listing(context, part_of_report(invocation, name), false));
  for (const std::string& vhost : vhosts) {
    const int code = report_vhost(context, invocation, vhost, vhosts.size() > 1);
    // Each further virtual host would take another time-out.
    if (code == kExitTempFail) return code;
    add(code);
  }
  for (const char* name : {"list_global_parameters", "list_feature_flags"})
    add(report_listing(context, part_of_report(invocation, name), false));
  return worst;
}

int run_report(Context& context, const Invocation& invocation) {
  if (invocation.args.contains("bundle")) return write_bundle(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  print_banner(context, invocation, "Reporting server status of node {node} ...\n");
  const int of_node = report_node(context, invocation);
  const int of_objects = report_objects(context, invocation);
  return of_objects != kExitOk ? of_objects : of_node;
}

}  // namespace warren::ctl
