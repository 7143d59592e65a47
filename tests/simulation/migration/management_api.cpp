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

json::object overview_of(const Listener& listener, const App& node) {
  std::map<std::string, Port> ports{
      {"amqp", Port::amqp}, {"mqtt", Port::mqtt}, {"http", Port{15672}}};
  if (listener.offers_streams) ports["stream"] = Port::stream;
  json::array listeners;
  for (const Machine* member : listener.site.machines())
    for (const auto& [protocol, port] : ports)
      listeners.push_back(json::object{
          {"node", member->name}, {"protocol", protocol}, {"port", static_cast<int>(port)}});
  return {{"rabbitmq_version", listener.version},
          {"cluster_name", listener.site.name},
          {"node", node.machine().name},
          {"listeners", std::move(listeners)}};
}

outbound::HttpResponse read_page(const Listener& listener, const App& node, const Path& path) {
  const std::string& page = path.front();
  const Cluster& site = listener.site;
  const metadata::Catalogue& catalogue = node.broker().catalogue();
  if (page == "overview") return {200, json::serialize(overview_of(listener, node))};
  if (page == "definitions") return {200, broker::export_definitions(catalogue, {})};
  if (page == "whoami") return {200, "{}"};
  json::array rows;
  if (page == "nodes") {
    for (const Machine* member : site.machines())
      rows.push_back(
          json::object{{"name", member->name}, {"running", site.reaches(node.machine(), *member)}});
  } else if (page == "queues") {
    for (const auto& [vhost, objects] : catalogue.vhosts())
      for (const auto& [name, queue] : objects.queues)
        rows.push_back(json::object{{"vhost", vhost},
                                    {"name", name},
                                    {"type", metadata::queue_type_name(queue->type)},
                                    {"arguments", table_to_json(queue->arguments)},
                                    {"exclusive", queue->exclusive},
                                    {"auto_delete", queue->auto_delete}});
  } else if (page == "exchanges" || page == "bindings" || page == "users") {
    rows = json::parse(broker::export_definitions(catalogue, {})).at(page).as_array();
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

void import_on(App& node, std::string_view document, lifecycle::Completion done) {
  broker::ImportOptions options;
  options.random = [](std::span<std::uint8_t> salt) { std::ranges::fill(salt, 1); };
  auto commands = broker::import_definitions(document, node.broker().catalogue(), options);
  if (!commands) return done(commands.error());
  node.broker().apply_all(std::move(*commands), std::move(done));
}

int status_of_change(const Result<void>& result) {
  if (result) return 204;
  const Errc code = result.error().code;
  if (code == Errc::unavailable || code == Errc::timeout) return 503;
  return code == Errc::not_found ? 404 : 400;
}

}  // namespace

bool import_into(Cluster& site, std::string_view document) {
  const auto imported = site.change([document](App& node, lifecycle::Completion done) {
    import_on(node, document, std::move(done));
  });
  if (!imported) site.world.trace("{} refuses definitions: {}", site.name, imported.error().text);
  return imported.has_value();
}

outbound::HttpResponse read_api(const Listener& listener, const App& node,
                                const outbound::HttpRequest& request) {
  const Path path = path_of(request.url);
  const bool is_list =
      path.size() == 1 ||
      (path.size() == 2 && node.broker().catalogue().find_vhost(path[1]) != nullptr);
  return is_list ? read_page(listener, node, path) : outbound::HttpResponse{404, {}};
}

void change_through_api(App& node, const outbound::HttpRequest& request,
                        const std::function<void(int)>& answer) {
  const Path path = path_of(request.url);
  const auto done = [answer](const Result<void>& result) { answer(status_of_change(result)); };
  const auto is = [&](Method method, std::string_view kind, std::size_t segments) {
    return request.method == method && path.front() == kind && path.size() == segments;
  };
  const auto put = [&](json::object row) {
    const json::value body = json::parse(request.body);
    row.insert(body.as_object().begin(), body.as_object().end());
    import_on(node, fmt::format(R"({{"{}":[{}]}})", path.front(), json::serialize(row)), done);
  };
  node.want_turn();
  if (is(Method::post, "definitions", 1)) return import_on(node, request.body, done);
  if (is(Method::put, "users", 2)) return put({{"name", path[1]}});
  if (is(Method::put, "permissions", 3)) return put({{"vhost", path[1]}, {"user", path[2]}});
  if (is(Method::remove, "users", 2))
    return node.broker().apply(metadata::DeleteUser{path[1]}, done);
  if (is(Method::remove, "exchanges", 3))
    return node.broker().apply(metadata::DeleteExchange{path[1], path[2]}, done);
  if (is(Method::remove, "queues", 3))
    return node.broker().apply(metadata::DeleteQueue{path[1], path[2]}, done);
  answer(404);
}

}  // namespace warren::simulation::sites
