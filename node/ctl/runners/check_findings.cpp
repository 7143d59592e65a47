#include "node/ctl/runners/check_findings.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "node/ctl/invocation/context.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

/// The node sends its findings as rows before it fails the call.
int run_check_with_findings(Context& context, const Invocation& invocation, std::string_view key,
                            json::value (*finding_of)(const json::value& row)) {
  if (invocation.globals.formatter != "json") return run_plain(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  json::object args = call_args(invocation);
  args["name_queues"] = true;
  json::array findings;
  const auto result = context.client->call(
      method_of(*invocation.command), args,
      [&](json::object row) { findings.push_back(finding_of(std::move(row))); },
      timeout_of(invocation));
  if (!result) return print_error(context, invocation, result.error(), {{key, findings}});
  print_success(context, invocation, *result);
  return kExitOk;
}

json::value queue_finding(const json::value& row) {
  const std::string name = text_at(row, "name"), vhost = text_at(row, "vhost");
  return json::object{{"name", name},
                      {"readable_name", fmt::format("queue '{}' in vhost '{}'", name, vhost)},
                      {"virtual_host", vhost},
                      {"type", fmt::format("rabbit_{}_queue", text_at(row, "type"))}};
}

json::value feature_finding(const json::value& row) { return json::string(text_at(row, "name")); }

}  // namespace

int run_check_of_queues(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "queues", queue_finding);
}

int run_check_of_features(Context& context, const Invocation& invocation) {
  return run_check_with_findings(context, invocation, "deprecated_features", feature_finding);
}

}  // namespace warren::ctl
