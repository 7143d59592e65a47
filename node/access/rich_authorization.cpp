#include "node/access/rich_authorization.h"

#include <algorithm>
#include <array>
#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/access/scopes.h"

namespace warren::access {

namespace {

constexpr std::array<std::string_view, 3> kDetailPermissions{"configure", "write", "read"};
constexpr std::array<std::string_view, 4> kDetailTags{"administrator", "monitoring", "management",
                                                      "policymaker"};

/// A member of a detail is one text or a list of texts.
std::vector<std::string_view> detail_texts(const boost::json::object& detail, const char* name) {
  std::vector<std::string_view> out;
  const auto* found = detail.if_contains(name);
  if (found == nullptr) return out;
  if (found->is_string()) out.emplace_back(found->get_string());
  if (const auto* list = found->if_array())
    for (const auto& one : *list)
      if (one.is_string()) out.emplace_back(one.get_string());
  return out;
}

/// Turns `cluster:a/vhost:b/queue:c` into `b/c/*`. Returns nothing for a location on another
/// cluster, or one with both a queue and an exchange.
std::optional<std::string> resource_of_location(std::string_view location,
                                                std::string_view resource_server_id) {
  std::map<std::string_view, std::string_view> parts;
  while (!location.empty()) {
    const std::string_view part = location.substr(0, location.find('/'));
    location.remove_prefix(std::min(part.size() + 1, location.size()));
    if (const auto colon = part.find(':'); colon != std::string_view::npos)
      parts[part.substr(0, colon)] = part.substr(colon + 1);
  }
  const auto value = [&parts](std::string_view name, std::string_view otherwise) {
    const auto found = parts.find(name);
    return found == parts.end() ? otherwise : found->second;
  };
  const auto cluster = Wildcard::parse(value("cluster", ""));
  if (!parts.contains("cluster") || !cluster || !cluster->matches(resource_server_id))
    return std::nullopt;
  const std::string_view name = value("queue", value("exchange", "*"));
  if (name != value("exchange", name)) return std::nullopt;
  std::string resource(value("vhost", "*"));
  resource.append("/").append(name).append("/").append(value("routing-key", "*"));
  return resource;
}

void add_scopes_of_detail(const boost::json::object& detail, std::string_view resource_server_id,
                          std::vector<std::string>& out) {
  std::vector<std::string> resources;
  for (const std::string_view location : detail_texts(detail, "locations"))
    if (auto resource = resource_of_location(location, resource_server_id))
      resources.push_back(std::move(*resource));
  if (resources.empty()) return;
  const auto actions = detail_texts(detail, "actions");
  const auto granted = [&](std::string_view action) {
    return std::find(actions.begin(), actions.end(), action) != actions.end();
  };
  for (const std::string_view tag : kDetailTags)
    if (granted(tag)) out.push_back(std::string("tag:").append(tag));
  for (const std::string_view permission : kDetailPermissions)
    if (granted(permission))
      for (const std::string& resource : resources)
        out.push_back(std::string(permission).append(":").append(resource));
}

}  // namespace

std::vector<std::string> scopes_of_details(const boost::json::object& claims, std::string_view type,
                                           std::string_view resource_server_id) {
  std::vector<std::string> out;
  if (type.empty()) return out;
  for (const auto& one : array_in(claims, "authorization_details"))
    if (const auto* detail = one.if_object())
      if (detail_texts(*detail, "type") == std::vector{type})
        add_scopes_of_detail(*detail, resource_server_id, out);
  return out;
}

}  // namespace warren::access
