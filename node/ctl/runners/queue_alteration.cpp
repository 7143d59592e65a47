#include "node/ctl/runners/queue_alteration.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <ostream>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/jobs/cluster_link.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

struct AlterationVerdict {
  std::string_view name, words;
  int exit;
};

constexpr std::array<AlterationVerdict, 6> kAlterationVerdicts{
    {{"altered", "altered", kExitOk},
     {"would_alter", "would be altered", kExitOk},
     {"unchanged", "unchanged", kExitOk},
     {"needs_force", "not altered without --force", kExitData},
     {"refused", "refused", kExitData},
     {"failed", "failed", kExitUnavailable}}};

const AlterationVerdict& alteration_verdict(const json::value& report) {
  const std::string name = text_at(report, "verdict");
  for (const AlterationVerdict& verdict : kAlterationVerdicts)
    if (verdict.name == name) return verdict;
  return kAlterationVerdicts.back();
}

/// Reads words of the form KEY=VALUE. A value that is not JSON is a string.
std::optional<json::object> read_assignments(const json::array& words) {
  json::object out;
  for (const json::value& item : words) {
    const std::string_view word = item.as_string();
    const std::size_t equals = word.find('=');
    if (equals == 0 || equals == std::string_view::npos) return std::nullopt;
    boost::system::error_code not_json;
    json::value value = json::parse(word.substr(equals + 1), not_json);
    if (not_json) value = word.substr(equals + 1);
    if (!out.emplace(word.substr(0, equals), std::move(value)).second) return std::nullopt;
  }
  return out;
}

std::string alteration_details(const json::value& report) {
  std::string out;
  for (const json::value& change : array_in(report, "changes")) {
    const auto shown = [&](std::string_view key) {
      const json::value* value = member_in(change, key);
      return value == nullptr ? std::string("(none)") : json_text(*value);
    };
    out +=
        fmt::format("  {}: {} -> {}\n", text_at(change, "name"), shown("before"), shown("after"));
  }
  if (const std::int64_t ended = integer_in(report, "ended_former"); ended != 0)
    out += fmt::format("  Sets of former arguments that end: {}\n", ended);
  for (const json::value& risk : array_in(report, "risks"))
    out += fmt::format("  Risk: {}\n", one_line(risk.as_string()));
  for (const json::value& note : array_in(report, "notes"))
    out += fmt::format("  Note: {}\n", one_line(note.as_string()));
  for (const char* key : {"reason", "other_way"})
    if (const std::string text = text_at(report, key); !text.empty())
      out += fmt::format("  {}\n", text);
  return out;
}

/// Prints each queue's report as it arrives, or collects the reports for a formatter.
class AlterationOutput {
 public:
  AlterationOutput(Context& context, const Invocation& invocation)
      : context_(context), invocation_(invocation) {
    for (const AlterationVerdict& verdict : kAlterationVerdicts) counts_[verdict.name] = 0;
  }

  void add(const json::value& report) {
    const AlterationVerdict& verdict = alteration_verdict(report);
    ++counts_[verdict.name].as_int64();
    ++total_;
    exit_ = std::max(exit_, verdict.exit);
    const Globals& globals = invocation_.globals;
    if (globals.formatter.starts_with("json") || globals.formatter == "erlang")
      return reports_.push_back(report);
    std::string details = alteration_details(report);
    const bool repeats = !details.empty() && details == last_details_;
    context_.world.out << "Queue " << json_text(json::value(exact_text_at(report, "name"))) << ": "
                       << verdict.words << (repeats ? ", as above\n" : "\n" + details);
    last_details_ = std::move(details);
    if (total_ % kQueuesPerProgressLine == 0 && !globals.quiet && !globals.silent)
      context_.world.err << summary() + " ...\n";
  }

  bool empty() const { return total_ == 0; }

  /// Returns the exit code.
  int finish(bool is_complete) {
    const json::object result{
        {"queues", std::move(reports_)}, {"counts", counts_}, {"complete", is_complete}};
    if (!print_formatted(context_, invocation_, result) && invocation_.args.contains("pattern"))
      context_.world.out << summary() << "\n";
    return exit_;
  }

 private:
  static constexpr std::size_t kQueuesPerProgressLine = 1000;

  std::string summary() const {
    std::string out = fmt::format("{} matching {}", total_, total_ == 1 ? "queue" : "queues");
    const char* separator = ":";
    for (const AlterationVerdict& verdict : kAlterationVerdicts)
      if (const std::int64_t count = counts_.at(verdict.name).as_int64(); count != 0)
        out += fmt::format("{} {} {}", std::exchange(separator, ","), count, verdict.words);
    return out;
  }

  Context& context_;
  const Invocation& invocation_;
  json::array reports_;
  json::object counts_;
  std::string last_details_;
  std::size_t total_{0};
  int exit_{kExitOk};
};

int alter_in_batches(Context& context, const Invocation& invocation, json::object args) {
  AlterationOutput output(context, invocation);
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  while (true) {
    const Outcome outcome = link.ask("alter_queue", args);
    if (outcome.exit != kExitOk) {
      if (!output.empty()) output.finish(false);
      return outcome.exit;
    }
    if (args.contains("name")) output.add(outcome.result);
    for (const json::value& report : array_in(outcome.result, "queues")) output.add(report);
    context.world.out.flush();
    const json::value* next = member_in(outcome.result, "next");
    if (next == nullptr) break;
    args["after"] = *next;
  }
  if (!output.empty()) return output.finish(true);
  const std::string text = fmt::format("no queue in vhost '{}' matches '{}'",
                                       invocation.globals.vhost, invocation.text("pattern"));
  return print_error(context, invocation, make_error(Errc::not_found, text));
}

}  // namespace

int run_alter_queue(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  if (!args.contains("name") && !args.contains("pattern"))
    return usage_error(context, invocation, "Error (argument validation): not enough arguments.");
  if (args.contains("name") && args.contains("pattern"))
    return usage_error(context, invocation, "Error: give either the name of a queue or --pattern");
  if (!args.contains("type") && !args.contains("set") && !args.contains("remove") &&
      !invocation.flag("end_former"))
    return usage_error(context, invocation, "Error: give --type, --set, --remove or --end-former");
  if (json::value* words = args.if_contains("set")) {
    auto set = read_assignments(words->as_array());
    if (!set)
      return usage_error(context, invocation, "Error: --set takes KEY=VALUE, once for each key");
    *words = std::move(*set);
  }
  if (const int code = connect(context, invocation); code != kExitOk) return code;
  return alter_in_batches(context, invocation, std::move(args));
}

}  // namespace warren::ctl
