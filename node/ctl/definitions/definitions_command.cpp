#include "node/ctl/definitions/definitions_command.h"

#include <fmt/format.h>

#include <ostream>
#include <sstream>
#include <string>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "cluster/transport/calls/packed_text.h"
#include "node/config/formats/definition_files.h"
#include "node/config/formats/text_file.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/jobs/cluster_link.h"

namespace warren::ctl {
namespace {

constexpr int kExitDefinitionsDiffer = 1;

Result<std::vector<config::DefinitionFile>> definitions_at(Context& context,
                                                           const std::string& path) {
  if (path != "-") return config::read_definition_files(path);
  std::ostringstream bytes;
  bytes << context.world.in.rdbuf();
  auto text = config::plain_text(bytes.view());
  if (!text) return text.error();
  return std::vector<config::DefinitionFile>{{"standard input", std::move(*text)}};
}

json::object apply_arguments(const Invocation& invocation,
                             const std::vector<config::DefinitionFile>& files, bool is_dry_run) {
  constexpr int kListedSteps = 20'000;
  json::array documents;
  for (const config::DefinitionFile& file : files)
    documents.push_back(
        json::object{{"name", file.path}, {"packed", transport::pack_text(file.text)}});
  json::object args{{"dry_run", is_dry_run}, {"report", true}, {"limit", kListedSteps}};
  args["documents"] = std::move(documents);
  args["vhosts"] = array_in(invocation.args, "vhost");
  for (const char* flag : {"prune", "force", "all_vhosts"}) args[flag] = invocation.flag(flag);
  return args;
}

std::string changed_field_text(const json::value& field) {
  const json::value* before = member_in(field, "before");
  const json::value* after = member_in(field, "after");
  if (before == nullptr && after == nullptr) return text_in(field, "name") + " differs";
  return fmt::format("{}: {} -> {}", text_in(field, "name"),
                     before == nullptr ? "(none)" : json_text(*before),
                     after == nullptr ? "(none)" : json_text(*after));
}

void print_plan_steps(std::ostream& out, const json::value& plan) {
  const json::array& steps = array_in(plan, "changes");
  for (const json::value& step : steps) {
    const std::string vhost = text_in(step, "vhost");
    out << one_line(fmt::format("{} {} '{}'{}", text_in(step, "action"), text_in(step, "kind"),
                                text_in(step, "name"),
                                vhost.empty() ? "" : " in vhost '" + vhost + "'"))
        << "\n";
    for (const json::value& field : array_in(step, "fields"))
      out << "  " << one_line(changed_field_text(field)) << "\n";
    for (const std::string& risk : texts_in(step, "risks"))
      out << "  Risk: " << one_line(risk) << "\n";
    if (const std::string refusal = text_in(step, "refusal"); !refusal.empty())
      out << "  Refused: " << one_line(refusal) << "\n";
  }
  if (const std::int64_t more = integer_in(plan, "total") - std::ssize(steps); more > 0)
    out << "and " << more << " more\n";
}

std::string plan_summary(const json::value& plan, bool is_dry_run) {
  const std::string verdict = text_in(plan, "verdict");
  if (verdict == "unchanged") return "The cluster matches the definitions. Nothing was changed.";
  const json::object& counts = object_in(plan, "counts");
  const auto creations = number_in(counts, "create"), changes = number_in(counts, "change"),
             removals = number_in(counts, "remove");
  if (!is_dry_run)
    return fmt::format("Applied: {} created, {} changed, {} removed.", creations, changes,
                       removals);
  std::string text =
      fmt::format("Plan: {} to create, {} to change, {} to remove.", creations, changes, removals);
  if (verdict == "needs_force") text += " It has risks, so 'definitions apply' needs --force.";
  if (verdict == "refused") text += " It cannot be applied, because steps are refused.";
  return text;
}

const char* fault_of_definitions_line(const Invocation& invocation) {
  const std::string action = invocation.text("action");
  const bool has_vhosts = !array_in(invocation.args, "vhost").empty();
  if (action != "diff" && action != "apply") return "the action must be diff or apply";
  if (has_vhosts && invocation.flag("all_vhosts")) return "give either --vhost or --all-vhosts";
  if (invocation.flag("prune") && !has_vhosts && !invocation.flag("all_vhosts"))
    return "--prune needs a scope: --vhost NAME, or --all-vhosts";
  return nullptr;
}

int exit_code_of_plan(const Invocation& invocation, const json::value& plan) {
  const std::string verdict = text_in(plan, "verdict");
  if (invocation.text("action") == "diff")
    return verdict == "unchanged" ? kExitOk : kExitDefinitionsDiffer;
  const bool is_blocked =
      verdict == "refused" || (verdict == "needs_force" && !invocation.flag("force"));
  return is_blocked ? kExitData : kExitOk;
}

int fail_definitions(Context& context, const Invocation& invocation, const Error& error) {
  const int code = print_error(context, invocation, error);
  const bool is_about_files = error.code == Errc::invalid_argument || error.code == Errc::io ||
                              error.code == Errc::conflict || error.code == Errc::not_found;
  return is_about_files ? kExitData : code;
}

}  // namespace

int run_definitions(Context& context, const Invocation& invocation) {
  if (const char* fault = fault_of_definitions_line(invocation))
    return usage_error(context, invocation, fmt::format("Error (argument validation): {}.", fault));
  const auto files = definitions_at(context, invocation.text("file"));
  if (!files) return fail_definitions(context, invocation, files.error());
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const bool is_dry_run = invocation.text("action") == "diff" || invocation.flag("dry_run");
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  auto plan =
      link.call_with_progress("apply_definitions", apply_arguments(invocation, *files, is_dry_run),
                              [](const json::object& row) {
                                return fmt::format("Applied {} of {} changes",
                                                   number_in(row, "done"), number_in(row, "total"));
                              });
  if (plan && !flag_in(*plan, "ok"))
    plan = make_error(Errc::invalid_argument, text_in(*plan, "fault"));
  if (!plan) return fail_definitions(context, invocation, plan.error());
  if (!print_formatted(context, invocation, *plan)) {
    for (const std::string& warning : texts_in(*plan, "warnings"))
      context.world.err << "Warning: " << one_line(warning) << "\n";
    print_plan_steps(context.world.out, *plan);
    if (!is_dry_run && link.was_repeated())
      context.world.out
          << "The call was repeated, and an earlier attempt may have made further changes.\n";
    if (!invocation.globals.silent) context.world.out << plan_summary(*plan, is_dry_run) << "\n";
  }
  return exit_code_of_plan(invocation, *plan);
}

}  // namespace warren::ctl
