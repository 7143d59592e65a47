#include "node/http/server/refusals.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

#include "base/error_cause.h"

namespace warren::http {

namespace {

constexpr std::string_view kObjectNotFound = "Object Not Found";
constexpr std::string_view kValidationFailed = "Validation failed\n\n";

/// Whether the request has this method, and a path that begins with one of these collections.
bool is_request_for(const Request& request, std::string_view method,
                    std::initializer_list<std::string_view> collections) {
  return request.method == method && request.path.size() > 2 &&
         std::ranges::count(collections, request.path[1]) > 0;
}

bool sets_permissions(const Request& request) {
  return is_request_for(request, "PUT", {"permissions", "topic-permissions"});
}

ApiRefusal refusal_for_missing(const Request& request, const Error& error) {
  if (sets_permissions(request)) return {400, "bad_request", "vhost_or_user_not_found"};
  const bool plain =
      is_request_for(request, "DELETE", {"vhosts", "parameters", "global-parameters"});
  return {404, kObjectNotFound, plain ? "Not Found" : error.text};
}

ApiRefusal refusal_for_invalid(const Request& request, const Error& error) {
  const bool validated = is_request_for(
      request, "PUT", {"policies", "operator-policies", "parameters", "vhost-limits"});
  if (!validated || error.cause == Cause::validation_failed)
    return {400, "bad_request", error.text};
  return {400, "bad_request", fmt::format("{}{}\n", kValidationFailed, error.text)};
}

}  // namespace

ApiRefusal refusal_for(const Request& request, const Error& error) {
  switch (error.code) {
    case Errc::not_found: return refusal_for_missing(request, error);
    case Errc::invalid_argument: return refusal_for_invalid(request, error);
    case Errc::permission_denied:
      if (is_request_for(request, "DELETE", {"vhosts"}) && request.path.size() == 3)
        return {412, "precondition_failed",
                fmt::format("Refusing to delete virtual host '{}' because it is protected from "
                            "deletion",
                            request.path[2])};
      [[fallthrough]];
    case Errc::unauthenticated: return {401, "not_authorised", error.text};
    case Errc::unavailable:
    case Errc::timeout: return {503, "unavailable", error.text};
    case Errc::unsupported: return {501, "not_implemented", error.text};
    case Errc::io:
    case Errc::corruption:
    case Errc::internal: return {500, "internal_error", error.text};
    default: return {400, "bad_request", error.text};
  }
}

ApiRefusal refusal_for_missing_vhost(const Request& request) {
  if (sets_permissions(request)) return {400, "bad_request", "vhost_or_user_not_found"};
  return {404, kObjectNotFound, request.method == "PUT" ? "vhost_not_found" : "Not Found"};
}

std::string_view missing_tag_reason(const std::vector<std::string>& tags, Tag wanted) {
  if (!tags_allow(tags, Tag::management)) return "Not management user";
  if (wanted == Tag::administrator) return "Not administrator user";
  return wanted == Tag::monitoring ? "Not monitor user" : "User not authorised to access object";
}

}  // namespace warren::http
