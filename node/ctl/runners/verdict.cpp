#include "node/ctl/runners/verdict.h"

#include <fmt/format.h>

#include <ostream>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {

std::string verdict_text(const json::value& verdict) {
  const json::array& findings = array_in(verdict, "findings");
  std::string out = text_at(verdict, "text") + (findings.empty() ? "\n" : ":\n");
  for (const json::value& finding : findings) {
    out += "- " + text_at(finding, "text") + "\n";
    if (const std::string advice = text_at(finding, "advice"); !advice.empty())
      out += "  " + advice + "\n";
    if (const std::string commands = text_at(finding, "last_resort"); !commands.empty())
      out += "  Last resort, which can lose messages: " + commands + "\n";
  }
  if (const std::string nodes = text_at(verdict, "can_lose"); !nodes.empty())
    out +=
        fmt::format("The cluster can lose {} more {}.\n", nodes, nodes == "1" ? "node" : "nodes");
  for (const json::value& what : array_in(verdict, "unexamined"))
    out += "Not examined: " + one_line(plain_text(what)) + "\n";
  return out;
}

int run_verdict(Context& context, const Invocation& invocation) {
  if (const int code = connect(context, invocation); code != kExitOk) return code;
  const Outcome outcome = ask(context, invocation, call_args(invocation));
  if (outcome.exit != kExitOk) return outcome.exit;
  if (!print_formatted(context, invocation, outcome.result))
    context.world.out << verdict_text(outcome.result);
  const std::string level = text_at(outcome.result, "level");
  return level == "good" ? kExitOk : level == "outage" ? kExitUnavailable : 1;
}

}  // namespace warren::ctl
