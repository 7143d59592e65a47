#include "node/http/protocol/sites.h"

#include <algorithm>

#include "base/plumbing/strings.h"

namespace warren::http {

namespace {

/// "https://host:port" without the scheme.
std::string host_of(std::string_view origin) {
  const auto scheme = origin.find("://");
  return scheme == std::string_view::npos ? std::string() : to_lower(origin.substr(scheme + 3));
}

bool names(const std::vector<std::string>& origins, std::string_view origin) {
  return std::find(origins.begin(), origins.end(), origin) != origins.end();
}

/// Whether the request comes from a page of this server, under any host name.
bool own_page(const Request& request) {
  if (request.fetch_site == "same-origin") return true;
  if (request.origin.empty()) return request.fetch_site == "none";  // typed in by the user
  if (!request.fetch_site.empty() && request.fetch_site != "none") return false;
  const std::string host = host_of(request.origin);
  // A page cannot add X-Forwarded-Host without a CORS preflight.
  const std::string_view forwarded(request.forwarded_host);
  return !host.empty() && (host == to_lower(request.host) ||
                           host == to_lower(forwarded.substr(0, forwarded.find(','))));
}

bool is_json(const Request& request) {
  std::string type = to_lower(request.content_type.substr(0, request.content_type.find(';')));
  while (!type.empty() && type.back() == ' ') type.pop_back();
  return type == "application/json";
}

}  // namespace

Refusal refuse_page(const Request& request, const std::vector<std::string>& allowed_origins) {
  if (request.method == "GET" || request.method == "OPTIONS") return {};
  if (request.origin.empty() && request.fetch_site.empty()) return {};  // not a browser
  const bool own = own_page(request);
  if (!own && !names(allowed_origins, request.origin) &&
      !(names(allowed_origins, "*") && !request.origin.empty()))
    return {403, "a page of " +
                     (request.origin.empty() ? std::string("another site")
                                             : "'" + request.origin + "'") +
                     " may not change anything here; management.cors.allow_origins lists the sites "
                     "that may"};
  // A form can send a POST without a CORS preflight, but not JSON, DELETE or PUT.
  if ((!request.body.empty() || (!own && request.method == "POST")) && !is_json(request))
    return {415, "a page must send application/json"};
  return {};
}

std::vector<std::pair<std::string, std::string>> cors_headers(
    const Request& request, const std::vector<std::string>& allowed_origins,
    std::int64_t max_age_s) {
  std::vector<std::pair<std::string, std::string>> out;
  if (allowed_origins.empty()) return out;
  out.emplace_back("vary", "origin");
  const bool named = names(allowed_origins, request.origin);
  if (request.origin.empty() || (!named && !names(allowed_origins, "*"))) return out;
  out.emplace_back("access-control-allow-origin", named ? request.origin : "*");
  if (named) out.emplace_back("access-control-allow-credentials", "true");
  if (request.method != "OPTIONS") return out;
  out.emplace_back("access-control-allow-methods", "GET, PUT, POST, DELETE, OPTIONS");
  out.emplace_back("access-control-allow-headers", "authorization, content-type, x-reason");
  out.emplace_back("access-control-max-age", std::to_string(max_age_s));
  return out;
}

}  // namespace warren::http
