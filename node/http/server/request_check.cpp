#include "node/http/server/request_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "base/lenient_values.h"
#include "base/plumbing/strings.h"
#include "node/http/protocol/session.h"
#include "node/http/server/plan.h"
#include "node/http/server/route_inputs.h"

namespace warren::http {

namespace {

/// A client that sends one of these relies on it to prevent a change.
constexpr std::array<std::string_view, 3> kSafeguardFlags{"dry_run", "if-empty", "if-unused"};
constexpr std::size_t kCheckedNameBytesMax = 64;
constexpr std::size_t kSearchedBodyBytesMax = 4096;

RouteInputs inputs_of_route(const Route& route) {
  for (const RouteInputs& inputs : kRouteInputs)
    if (inputs.method == route.method && inputs.pattern == route.pattern) return inputs;
  return {};
}

bool is_listed_input(std::string_view names, std::string_view name) {
  while (!names.empty()) {
    const std::size_t end = std::min(names.find(' '), names.size());
    if (names.substr(0, end) == name) return true;
    names.remove_prefix(std::min(end + 1, names.size()));
  }
  return false;
}

/// Makes `dry_run`, `dry-run` and `dryRun` equal.
std::string without_spelling(std::string_view text) {
  std::string plain = to_lower(text);
  std::erase_if(plain, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return plain;
}

std::optional<std::string_view> safeguard_meant_by(std::string_view name) {
  const std::string plain = without_spelling(name.substr(0, kCheckedNameBytesMax));
  for (const std::string_view safeguard : kSafeguardFlags)
    if (plain == without_spelling(safeguard)) return safeguard;
  return std::nullopt;
}

Error refused_request(std::string_view reason) {
  return make_error(Errc::invalid_argument, fmt::format("{}; nothing was changed", reason));
}

Error unreadable_flag(std::string_view name) {
  return refused_request(fmt::format("{} must be true or false", name));
}

Error unobeyed_safeguard(const RouteInputs& inputs, std::string_view safeguard) {
  if (is_listed_input(inputs.query_flags, safeguard))
    return refused_request(fmt::format("this route takes '{}' only in the query", safeguard));
  if (is_listed_input(inputs.body_flags, safeguard))
    return refused_request(fmt::format("this route takes '{}' only in the JSON body", safeguard));
  return refused_request(fmt::format("this route does not support '{}'", safeguard));
}

/// Checks a name that the route does not take in this place. `flag` is its value as a boolean.
Result<void> check_unknown_input(const RouteInputs& inputs, std::string_view place,
                                 std::string_view name, std::optional<bool> flag) {
  if (const auto safeguard = safeguard_meant_by(name)) {
    if (flag == false) return {};
    return unobeyed_safeguard(inputs, *safeguard);
  }
  if (!inputs.is_strict) return {};
  return refused_request(fmt::format("this route does not take '{}' in the {}",
                                     name.substr(0, kCheckedNameBytesMax), place));
}

Result<void> check_query_inputs(const Route& route, const RouteInputs& inputs,
                                const Request& request) {
  for (const auto& [name, text] : request.pairs) {
    const std::optional<bool> flag = read_query_flag(text);
    if (is_plan_parameter(name, text)) {
      if (route.plan == nullptr) return refused_request("this route has no plan");
    } else if (is_listed_input(inputs.query_flags, name)) {
      if (!flag) return unreadable_flag(name);
      if (*flag != request.flag(name))
        return refused_request(fmt::format("{} is given as both true and false", name));
    } else if (!is_listed_input(inputs.query_others, name)) {
      if (auto ok = check_unknown_input(inputs, "query", name, flag); !ok) return ok;
    }
  }
  return {};
}

/// RabbitMQ's tools send booleans as texts too. A null stands for an absent field.
bool is_readable_body_flag(const RouteInputs& inputs, std::string_view name,
                           const boost::json::value& value) {
  if (value.is_null()) return !safeguard_meant_by(name);
  return inputs.is_strict ? value.is_bool() : lenient_bool(value).has_value();
}

Result<void> check_body_inputs(const RouteInputs& inputs, const boost::json::object& body) {
  for (const auto& field : body) {
    const std::string_view name = field.key();
    if (is_listed_input(inputs.body_flags, name)) {
      if (!is_readable_body_flag(inputs, name, field.value())) return unreadable_flag(name);
    } else if (!is_listed_input(inputs.body_others, name)) {
      if (auto ok = check_unknown_input(inputs, "body", name, lenient_bool(field.value())); !ok)
        return ok;
    }
  }
  return {};
}

/// A route without a body ignores one that is not JSON, such as that of `curl -d dry_run=true`.
Result<void> check_unparsed_body(const RouteInputs& inputs, std::string_view body) {
  const std::string plain = without_spelling(body.substr(0, kSearchedBodyBytesMax));
  for (const std::string_view safeguard : kSafeguardFlags)
    if (plain.find(without_spelling(safeguard)) != std::string::npos)
      return unobeyed_safeguard(inputs, safeguard);
  return {};
}

Result<void> check_form_inputs(const RouteInputs& inputs, const Request& request) {
  for (const char* name : {"dry_run", "dry-run", "dryrun", "dryRun"})
    if (const auto text = form_part(request.content_type, request.body, name))
      if (auto ok = check_unknown_input(inputs, "form", name,
                                        read_query_flag(text->substr(0, kCheckedNameBytesMax)));
          !ok)
        return ok;
  return {};
}

}  // namespace

bool takes_form(const Route& route) { return inputs_of_route(route).takes_form; }

Result<void> check_request(const Route& route, const Request& request,
                           const boost::json::object* body) {
  const RouteInputs inputs = inputs_of_route(route);
  if (auto ok = check_query_inputs(route, inputs, request); !ok) return ok;
  if (inputs.takes_form) return check_form_inputs(inputs, request);
  return body != nullptr ? check_body_inputs(inputs, *body)
                         : check_unparsed_body(inputs, request.body);
}

}  // namespace warren::http
