// How a path finds its route, and what tags allow.

#include "node/http/server/routes.h"

#include <algorithm>

namespace warren::http {

bool tags_allow(const std::vector<std::string>& tags, Tag wanted) {
  if (wanted == Tag::anybody) return true;
  const auto has = [&tags](std::string_view tag) {
    return std::find(tags.begin(), tags.end(), tag) != tags.end();
  };
  if (has("administrator")) return true;
  switch (wanted) {
    case Tag::anybody: break;
    case Tag::management: return has("management") || has("policymaker") || has("monitoring");
    case Tag::policymaker: return has("policymaker");
    case Tag::monitoring: return has("monitoring");
    case Tag::administrator: return false;
  }
  return false;
}

namespace {

/// Removes the first segment from a pattern that is not empty, and returns it.
std::string_view take_pattern_segment(std::string_view& pattern) {
  const std::string_view segment = pattern.substr(1, pattern.find('/', 1) - 1);
  pattern.remove_prefix(1 + segment.size());
  return segment;
}

bool fits(std::string_view pattern, const std::vector<std::string>& path) {
  for (const auto& segment : path) {
    if (pattern.empty()) return false;
    const std::string_view wanted = take_pattern_segment(pattern);
    if (!wanted.starts_with(':') && wanted != segment) return false;
  }
  return pattern.empty();
}

/// Requires: the path fits the pattern.
PathParameters parameters_of(std::string_view pattern, const std::vector<std::string>& path) {
  PathParameters parameters;
  for (const auto& segment : path)
    if (const std::string_view name = take_pattern_segment(pattern); name.starts_with(':'))
      parameters[std::string(name.substr(1))] = segment;
  return parameters;
}

}  // namespace

Match match_route(const std::vector<Route>& table, std::string_view method,
                  const std::vector<std::string>& path) {
  Match match;
  std::string_view taken;  // the first pattern that fits owns the path
  for (const auto& route : table) {
    if (taken.empty() ? !fits(route.pattern, path) : route.pattern != taken) continue;
    taken = route.pattern;
    match.methods.emplace_back(route.method);
    if (route.method != method) continue;
    match.route = &route;
    match.parameters = parameters_of(route.pattern, path);
  }
  return match;
}

}  // namespace warren::http
