#include "node/ctl/runners/check_findings.h"

#include <fmt/format.h>

#include <ostream>
#include <string>
#include <utility>

#include "node/ctl/invocation/context.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

using FindingOf = json::value (*)(const json::value& row);

struct CheckAnswer {
  Result<json::value> result;
  json::array findings;
};

/// The node sends its findings as rows before it ends the call.
CheckAnswer ask_for_findings(Context& context, const Invocation& invocation,
                             const std::string& method, FindingOf finding_of) {
  json::object args = call_args(invocation);
  args["name_queues"] = true;
  args["name_listeners"] = true;
  json::array findings;
  auto result = context.client->call(
      method, args, [&](json::object row) { findings.push_back(finding_of(std::move(row))); },
      timeout_of(invocation));
  return {std::move(result), std::move(findings)};
}

int print_passed_check(Context& context, const Invocation& invocation, const json::value& answer) {
  const Command& command = *invocation.command;
  const std::string success = expand(invocation, context.node, command.success);
  if (command.has(kRows))  // The empty list is the released answer of such a check.
    context.world.out << "[\n]\n";
  else if (success.empty())
    print_success(context, invocation, answer);
  else
    print_json_success(context, invocation, {{"value", success}, {"message", success}});
  return kExitOk;
}

int run_check_with_findings(Context& context, const Invocation& invocation, std::string_view key,
                            FindingOf finding_of) {
  if (invocation.globals.formatter != "json") return run_plain(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const auto [result, findings] =
      ask_for_findings(context, invocation, method_of(*invocation.command), finding_of);
  if (!result) return print_error(context, invocation, result.error(), {{key, findings}});
  return print_passed_check(context, invocation, *result);
}

json::value whole_row_finding(const json::value& row) { return row; }

json::value queue_finding(const json::value& row) {
  const std::string name = exact_text_at(row, "name"), vhost = exact_text_at(row, "vhost");
  return json::object{{"name", name},
                      {"readable_name", fmt::format("queue '{}' in vhost '{}'", name, vhost)},
                      {"virtual_host", vhost},
                      {"type", fmt::format("rabbit_{}_queue", exact_text_at(row, "type"))}};
}

json::value leaderless_finding(const json::value& row) {
  json::value finding = queue_finding(row);
  finding.as_object()["type"] = "rabbit_quorum_queue";
  finding.as_object()["vhost"] = exact_text_at(row, "vhost");
  return finding;
}

json::value feature_finding(const json::value& row) {
  return json::string(exact_text_at(row, "name"));
}

}  // namespace

int run_check_of_queues(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "queues", queue_finding);
}

int run_check_of_features(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "deprecated_features", feature_finding);
}

int run_check_of_leaders(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "queues", leaderless_finding);
}

int run_check_of_certificates(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "expired", whole_row_finding);
}

int run_check_of_mirroring(Context& context, const Invocation& invocation) {
  if (invocation.globals.formatter != "json") return run_plain(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const auto verdict = context.client->call(method_of(*invocation.command), call_args(invocation),
                                            {}, timeout_of(invocation));
  if (verdict) return print_passed_check(context, invocation, *verdict);
  json::object lists;
  if (verdict.error().code == Errc::conflict)
    for (const char* key : {"policies", "operator_policies"}) {
      const std::string method = fmt::format("list_{}_with_classic_queue_mirroring", key);
      CheckAnswer listed = ask_for_findings(context, invocation, method, whole_row_finding);
      if (listed.result) lists[key] = std::move(listed.findings);
    }
  return print_error(context, invocation, verdict.error(), lists);
}

}  // namespace warren::ctl
