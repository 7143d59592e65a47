#include "node/ctl/runners/send_back.h"

#include <fmt/format.h>

#include <ostream>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/ctl/jobs/progress.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

std::string send_back_figures(const json::value& report, bool dry_run) {
  const std::int64_t total = integer_in(report, "total");
  return fmt::format("{} {} of {} {}; {} kept, {} missing",
                     dry_run ? "Would send back" : "Sent back", integer_in(report, "sent"), total,
                     total == 1 ? "message" : "messages", integer_in(report, "kept"),
                     integer_in(report, "missing"));
}

void show_send_back_report(std::ostream& out, const json::value& report, bool dry_run) {
  out << send_back_figures(report, dry_run) << "\n";
  for (const json::value& row : array_in(report, "queues")) {
    // A publisher may have chosen the name, so its control characters are escaped.
    const std::string name = exact_text_at(row, "queue"), outcome = text_at(row, "outcome");
    const std::string queue = name.empty() ? "other queues" : json_text(json::value(name));
    out << "  " << integer_in(row, "messages");
    if (outcome == "sent")
      out << " to " << queue << "\n";
    else
      out << (outcome == "no_history" ? "" : " from " + queue)
          << " kept: " << text_at(row, "description") << "\n";
  }
}

}  // namespace

int run_send_back(Context& context, const Invocation& invocation) {
  if (invocation.flag("all") != invocation.text("ids").empty())
    return usage_error(context, invocation,
                       "Error: give either --all or message ids, which list_dead_letters shows");
  if (const int code = connect(context, invocation); code != kExitOk) return code;
  json::object args = call_args(invocation);
  if (invocation.flag("all")) args.erase("ids");
  const bool dry_run = invocation.flag("dry_run");
  Progress progress(context.world, invocation);
  const Outcome outcome = ask(context, invocation, std::move(args), [&](const json::object& row) {
    progress.report(send_back_figures(row, dry_run) + " ...");
  });
  if (outcome.exit != kExitOk) return outcome.exit;
  if (!print_formatted(context, invocation, outcome.result))
    show_send_back_report(context.world.out, outcome.result, dry_run);
  if (const std::string reason = text_at(outcome.result, "reason"); !reason.empty())
    return print_error(context, invocation, make_error(Errc::cancelled, "interrupted: " + reason));
  const bool lacks_named = !invocation.flag("all") && integer_in(outcome.result, "missing") != 0;
  return integer_in(outcome.result, "kept") != 0 || lacks_named ? kExitUnavailable : kExitOk;
}

}  // namespace warren::ctl
