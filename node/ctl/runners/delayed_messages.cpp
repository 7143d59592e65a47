#include "node/ctl/runners/delayed_messages.h"

#include <fmt/format.h>

#include <ostream>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/jobs/progress.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

std::string delayed_figures(const json::value& report) {
  const bool cancels = member_in(report, "cancelled") != nullptr;
  const std::int64_t total = integer_in(report, "total");
  return fmt::format("{} {} of {} delayed {}", cancels ? "Cancelled" : "Released",
                     integer_in(report, cancels ? "cancelled" : "released"), total,
                     total == 1 ? "message" : "messages");
}

bool lacks_an_answer(const json::value& report) { return flag_in(report, "uncertain"); }

/// One line for each part of the request that came too late.
std::string delayed_shortfalls(const json::value& report) {
  std::string lines;
  if (const std::int64_t late = integer_in(report, "too_late"); late != 0)
    lines = fmt::format("Too late for {}, which {} due or released already\n", late,
                        late == 1 ? "was" : "were");
  if (const json::value* ids = member_in(report, "not_found"); ids != nullptr && ids->is_array())
    for (const json::value& id : ids->get_array())
      lines += fmt::format("{}: no waiting message has the id '{}'\n",
                           lacks_an_answer(report) ? "Uncertain" : "Too late or unknown",
                           warren::printable(plain_text(id)));
  return lines;
}

}  // namespace

int run_change_delayed(Context& context, const Invocation& invocation) {
  if (invocation.flag("all") != invocation.text("message_ids").empty())
    return usage_error(
        context, invocation,
        "Error: give either --all or message ids, which list_delayed_messages shows");
  if (const int code = connect(context, invocation); code != kExitOk) return code;
  Progress progress(context.world, invocation);
  const Outcome outcome =
      ask(context, invocation, call_args(invocation), [&](const json::object& row) {
        progress.report(integer_in(row, "total") == 0 ? "Waiting for the leader of the exchange ..."
                                                      : delayed_figures(row) + " ...");
      });
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::value& report = outcome.result;
  const std::string shortfalls = delayed_shortfalls(report);
  if (!print_formatted(context, invocation, report)) {
    context.world.out << delayed_figures(report) << "\n" << shortfalls;
    if (lacks_an_answer(report))
      context.world.out << "An answer of the leader was lost, so this request may have affected "
                           "more messages than it reports\n";
  }
  if (const std::string reason = text_at(report, "reason"); !reason.empty())
    return print_error(context, invocation, make_error(Errc::cancelled, "interrupted: " + reason));
  return shortfalls.empty() ? kExitOk : kExitUnavailable;
}

}  // namespace warren::ctl
