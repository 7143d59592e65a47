#include "node/ctl/runners/policy_changes.h"

#include <fmt/format.h>

#include <ostream>
#include <string>
#include <string_view>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

std::string joined_texts(const json::value& group, std::string_view key, std::string_view quote) {
  std::string out;
  for (const json::value& item : array_in(group, key))
    out +=
        fmt::format("{}{}{}{}", out.empty() ? "" : ", ", quote, one_line(item.as_string()), quote);
  return out;
}

std::string effect_group_text(const json::value& group) {
  const std::int64_t count = integer_in(group, "count");
  const std::int64_t unnamed = count - std::ssize(array_in(group, "names"));
  std::string out =
      fmt::format("{} {}{} in vhost '{}': {}{}\n  {}\n", count, text_at(group, "kind"),
                  count == 1 ? "" : "s", text_at(group, "vhost"), joined_texts(group, "names", "'"),
                  unnamed > 0 ? fmt::format(" and {} more", unnamed) : "", text_at(group, "cause"));
  for (const auto& [key, title] :
       {std::pair{"lost_keys", "Lost keys"}, {"new_values", "New values"}})
    if (const std::string list = joined_texts(group, key, ""); !list.empty())
      out += fmt::format("  {}: {}\n", title, list);
  for (const json::value& risk : array_in(group, "risks"))
    out += fmt::format("  Risk: {}\n", std::string_view(risk.as_string()));
  return out;
}

/// A dry run prints all effects. A change prints only the warnings, and to the standard error.
void print_policy_effects(Context& context, const json::value& effects, bool is_dry_run) {
  std::ostream& out = is_dry_run ? context.world.out : context.world.err;
  const char* prefix = is_dry_run ? "" : "Warning: ";
  for (const json::value& group : array_in(effects, "groups"))
    if (is_dry_run || group.at("warning") == true) out << prefix << effect_group_text(group);
  if (const std::int64_t more = integer_in(effects, is_dry_run ? "unlisted" : "unlisted_warnings"))
    out << prefix << more << " more queues and exchanges are affected in other ways.\n";
  if (effects.at("complete") != true)
    out << prefix << "The report is incomplete, because not all queues could be looked at.\n";
  else if (is_dry_run && array_in(effects, "groups").empty())
    out << "The policies of no existing queue or exchange would change.\n";
}

int print_policy_outcome(Context& context, const Invocation& invocation, const Outcome& outcome) {
  if (outcome.exit != kExitOk) return outcome.exit;
  const bool is_dry_run = invocation.flag("dry_run");
  json::object fields = outcome.result.is_object() ? outcome.result.get_object() : json::object();
  const json::value effects = std::exchange(fields["policy_effects"], nullptr);
  // Scripts compare the answer of a change without warnings with RabbitMQ's.
  const auto& groups = array_in(effects, "groups");
  if (is_dry_run || (!groups.empty() && groups.front().at("warning") == true))
    fields["policy_effects"] = effects;
  else
    fields.erase("policy_effects");
  if (print_json_success(context, invocation, std::move(fields))) return kExitOk;
  if (effects.is_object()) print_policy_effects(context, effects, is_dry_run);
  if (is_dry_run) context.world.out << "This was a dry run, and nothing was changed.\n";
  return kExitOk;
}

void print_import_preview(Context& context, const json::value& preview) {
  const auto& changes = array_in(preview, "changes");
  for (const json::value& change : changes) {
    const std::string vhost = text_at(change, "vhost");
    context.world.out << printable(fmt::format("Would {} {} '{}'{}", text_at(change, "action"),
                                               text_at(change, "kind"), text_at(change, "name"),
                                               vhost.empty() ? "" : " in vhost '" + vhost + "'"))
                      << "\n";
  }
  if (const std::int64_t more = integer_in(preview, "total") - std::ssize(changes); more > 0)
    context.world.out << "Would make " << more << " more changes\n";
}

void warn_of_kept_objects(Context& context, const json::value& answer) {
  const std::vector<std::string> kept = texts_in(answer, "kept");
  for (const std::string& line : kept) context.world.err << "Warning: " << one_line(line) << "\n";
  if (!kept.empty())
    context.world.err << "An import leaves existing queues and exchanges as they are. "
                         "'rabbitmqctl definitions apply' alters queues in place.\n";
  if (flag_in(answer, "defines_nothing"))
    context.world.err << "Warning: the file defines nothing\n";
}

/// Scripts use --dry-run to check a command line where no node runs.
bool ends_without_node(Context& context, const Invocation& invocation) {
  constexpr Millis kPatienceMs = 5'000;
  if (!invocation.flag("dry_run") || try_connect(context, invocation, kPatienceMs)) return false;
  if (!invocation.globals.quiet && !invocation.globals.silent)
    context.world.out << "Dry run: nothing was done.\n";
  context.world.err << "Warning: the node cannot be reached, so the effects are unknown.\n";
  return true;
}

}  // namespace

int run_change_policy(Context& context, const Invocation& invocation) {
  if (ends_without_node(context, invocation)) return kExitOk;
  Invocation complete = invocation;
  if (complete.args.contains("pattern")) {
    complete.args.emplace("priority", 0);
    complete.args.emplace("apply_to", "all");
  }
  if (const int failed = connect(context, complete); failed != kExitOk) return failed;
  json::object args = call_args(complete);
  if (!complete.flag("dry_run")) {
    args["report"] = true;
    return print_policy_outcome(context, complete, ask(context, complete, std::move(args)));
  }
  args["change"] = complete.command->name;
  return print_policy_outcome(context, complete,
                              ask_method(context, complete, "preview_policy", std::move(args)));
}

int run_import_with_report(Context& context, const Invocation& invocation,
                           const std::string& banner, json::object args) {
  if (ends_without_node(context, invocation)) return kExitOk;
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  Command command = *invocation.command;
  command.banner = banner;
  Invocation announced = invocation;
  announced.command = &command;
  const bool is_dry_run = invocation.flag("dry_run");
  args[is_dry_run ? "dry_run" : "report"] = true;
  const Outcome outcome = ask(context, announced, std::move(args));
  if (!invocation.globals.formatter.starts_with("json"))
    warn_of_kept_objects(context, outcome.result);
  if (outcome.exit != kExitOk || !is_dry_run)
    return print_policy_outcome(context, invocation, outcome);
  if (const std::string fault = text_at(outcome.result, "fault"); !fault.empty())
    return print_error(context, invocation, make_error(Errc::invalid_argument, fault));
  if (!invocation.globals.formatter.starts_with("json"))
    print_import_preview(context, outcome.result);
  return print_policy_outcome(context, invocation, outcome);
}

}  // namespace warren::ctl
