#include "base/error_cause.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

namespace warren {

namespace {

constexpr auto kWireNames = std::to_array<std::pair<Cause, std::string_view>>({
    {Cause::put_back_in_time, "put_back_in_time"},
    {Cause::app_not_running, "app_not_running"},
    {Cause::app_running, "app_running"},
    {Cause::node_not_offline, "node_not_offline"},
    {Cause::join_to_itself, "join_to_itself"},
    {Cause::join_target_unreachable, "join_target_unreachable"},
    {Cause::backend_pending, "backend_pending"},
    {Cause::backend_failed, "backend_failed"},
    {Cause::topic_refused, "topic_refused"},
    {Cause::no_such_user, "no_such_user"},
    {Cause::no_such_vhost, "no_such_vhost"},
    {Cause::in_use, "in_use"},
    {Cause::not_empty, "not_empty"},
    {Cause::queue_unreachable, "queue_unreachable"},
    {Cause::invalid_queue_property, "invalid_queue_property"},
    {Cause::validation_failed, "validation_failed"},
    {Cause::invalid_json, "invalid_json"},
    {Cause::several_lines, "several_lines"},
    {Cause::no_memory, "no_memory"},
    {Cause::load_refused_by_alarm, "load_refused_by_alarm"},
});

constexpr std::string_view kUnreachableTarget = "target_unreachable: ";

Cause cause_named(std::string_view wanted) {
  for (const auto& [cause, name] : kWireNames)
    if (name == wanted) return cause;
  return Cause::unspecified;
}

}  // namespace

std::string wire_name(Cause cause) {
  for (const auto& [known, name] : kWireNames)
    if (known == cause) return std::string(name);
  return "unspecified";
}

Error received_error(Errc code, std::string text, std::string_view cause) {
  return make_error(code, std::move(text), cause_named(cause));
}

Error to_error(const UnreachableTarget& target) {
  return make_error(target.why.code,
                    std::string(kUnreachableTarget) + target.node + ": " + target.why.text,
                    Cause::join_target_unreachable);
}

UnreachableTarget unreachable_target_of(const Error& error) {
  if (!error.text.starts_with(kUnreachableTarget)) return {"", make_error(error.code, error.text)};
  const std::string rest = error.text.substr(kUnreachableTarget.size());
  const std::size_t end = rest.find(": ");
  return {rest.substr(0, end),
          make_error(error.code, end == std::string::npos ? "" : rest.substr(end + 2))};
}

bool is_failed_row_result(std::string_view result) { return result.starts_with("error: "); }

}  // namespace warren
