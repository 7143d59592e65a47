#include "tests/simulation/migration/management_api.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <sstream>

#include "base/table_json.h"
#include "base/uri.h"
#include "node/broker/definitions/definitions.h"

namespace warren::simulation::sites {
namespace {

namespace json = boost::json;
using Method = outbound::HttpRequest::Method;
using Path = std::vector<std::string>;

Path path_of(const std::string& url) {
  std::istringstream text(url.substr(0, url.find('?')).substr(url.find("/api/") + 5));
  Path path;
  for (std::string segment; std::getline(text, segment, '/');)
    path.push_back(percent_decode(segment).value());
  return path;
}

json::object overview_of(const Listener& listener, const ClusterNode& node) {
  std::map<std::string, Port> ports{
      {"amqp", Port::amqp}, {"mqtt", Port::mqtt}, {"http", Port{15672}}};
  if (listener.offers_streams) ports["stream"] = Port::stream;
  json::array listeners;
  for (const ClusterNode& member : node.site.nodes)
    for (const auto& [protocol, port] : ports)
      listeners.push_back(json::object{{"node", "rabbit@" + member.name},
                                       {"protocol", protocol},
                                       {"port", static_cast<int>(port)}});
  return {{"rabbitmq_version", listener.version},
          {"cluster_name", node.site.name},
          {"node", "rabbit@" + node.name},
          {"listeners", std::move(listeners)}};
}

outbound::HttpResponse read_page(const Listener& listener, const ClusterNode& node,
                                 const Path& path) {
  const std::string& page = path.front();
  const Site& site = node.site;
  if (page == "overview") return {200, json::serialize(overview_of(listener, node))};
  if (page == "definitions") return {200, broker::export_definitions(site.catalogue(), {})};
  if (page == "whoami") return {200, "{}"};
  json::array rows;
  if (page == "nodes") {
    for (const ClusterNode& member : site.nodes)
      rows.push_back(
          json::object{{"name", "rabbit@" + member.name}, {"running", site.reaches(node, member)}});
  } else if (page == "queues") {
    for (const auto& [vhost, objects] : site.catalogue().vhosts())
      for (const auto& [name, queue] : objects.queues)
        rows.push_back(json::object{{"vhost", vhost},
                                    {"name", name},
                                    {"type", metadata::queue_type_name(queue->type)},
                                    {"arguments", table_to_json(queue->arguments)},
                                    {"exclusive", queue->exclusive},
                                    {"auto_delete", queue->auto_delete}});
  } else if (page == "exchanges" || page == "bindings") {
    rows = json::parse(broker::export_definitions(site.catalogue(), {})).at(page).as_array();
  } else if (page == "connections") {
    rows = listener.applications();
  } else {
    return {page == "consumers" ? 400 : 404, {}};
  }
  const auto is_elsewhere = [&path](const json::value& row) {
    return path.size() == 2 && row.at("vhost").as_string() != path[1];
  };
  rows.erase(std::remove_if(rows.begin(), rows.end(), is_elsewhere), rows.end());
  return {200, json::serialize(rows)};
}

int change_object(Site& site, const Path& path, const outbound::HttpRequest& request) {
  const auto is = [&](Method method, std::string_view kind, std::size_t segments) {
    return request.method == method && path.front() == kind && path.size() == segments;
  };
  const auto put = [&](json::object row) {
    const json::value body = json::parse(request.body);
    row.insert(body.as_object().begin(), body.as_object().end());
    return import_into(site, fmt::format(R"({{"{}":[{}]}})", path.front(), json::serialize(row)))
               ? 204
               : 400;
  };
  if (is(Method::post, "definitions", 1)) return import_into(site, request.body) ? 204 : 400;
  if (is(Method::put, "users", 2)) return put({{"name", path[1]}});
  if (is(Method::put, "permissions", 3)) return put({{"vhost", path[1]}, {"user", path[2]}});
  if (is(Method::remove, "users", 2))
    site.commit(metadata::DeleteUser{path[1]});
  else if (is(Method::remove, "exchanges", 3))
    site.commit(metadata::DeleteExchange{path[1], path[2]});
  else if (is(Method::remove, "queues", 3))
    site.commit(metadata::DeleteQueue{path[1], path[2]});
  else
    return 404;
  return 204;
}

}  // namespace

bool import_into(Site& site, std::string_view document) {
  broker::ImportOptions options;
  options.random = [](std::span<std::uint8_t> salt) { std::ranges::fill(salt, 1); };
  const auto commands = broker::import_definitions(document, site.catalogue(), options);
  if (!commands) {
    site.world.trace("{} refuses definitions: {}", site.name, commands.error().text);
    return false;
  }
  for (const metadata::Command& command : *commands) site.commit(command);
  return true;
}

outbound::HttpResponse serve_api(const Listener& listener, const ClusterNode& node,
                                 const outbound::HttpRequest& request) {
  const Path path = path_of(request.url);
  if (request.method != Method::get)
    return {node.site.has_majority(node) ? change_object(node.site, path, request) : 503, {}};
  const bool is_list = path.size() == 1 ||
                       (path.size() == 2 && node.site.catalogue().find_vhost(path[1]) != nullptr);
  return is_list ? read_page(listener, node, path) : outbound::HttpResponse{404, {}};
}

}  // namespace warren::simulation::sites
