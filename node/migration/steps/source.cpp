#include "node/migration/steps/source.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/plumbing/strings.h"
#include "base/uri.h"
#include "node/broker/routing/stable_hash.h"

namespace warren::migration {

namespace {

struct Protocol {
  std::string_view name, secure_listener;
};
constexpr Protocol kProtocols[] = {
    {"http", "https"}, {"amqp", "amqp/ssl"}, {"stream", "stream/ssl"}, {"mqtt", "mqtt/ssl"}};

/// 0 if the text is no port.
std::uint16_t port_of(std::string_view text) {
  return number_from<std::uint16_t>(text).value_or(0);
}

std::string url_of(std::string_view protocol, bool tls, std::string_view host, std::uint64_t port) {
  const bool is_ipv6 = host.find(':') != std::string_view::npos;
  return fmt::format("{}{}://{}{}{}:{}", protocol, tls ? "s" : "", is_ipv6 ? "[" : "", host,
                     is_ipv6 ? "]" : "", port);
}

Result<std::map<std::string, std::uint16_t, std::less<>>> parse_ports(std::string text) {
  std::ranges::replace(text, ',', '&');
  std::map<std::string, std::uint16_t, std::less<>> ports;
  for (const QueryParameter& item :
       query_parameters(text, Plus::literal).value_or(std::vector<QueryParameter>(1))) {
    ports[item.name] = port_of(item.value.value_or(""));
    if (ports[item.name] == 0 || item.name == "http" ||
        std::ranges::count(kProtocols, item.name, &Protocol::name) == 0)
      return make_error(Errc::invalid_argument,
                        "--ports is a list such as amqp=5673,stream=5553,mqtt=1884");
  }
  return ports;
}

/// The node that has answered is reached as the operator has reached it, and the others by their
/// names.
std::string host_of_listener(const json::object& listener, const Estate& estate,
                             std::string_view given) {
  const auto host_of = [](const std::string& node) { return node.substr(node.find('@') + 1); };
  const std::string host = host_of(text_in(listener, "node"));
  return host == host_of(text_in(estate.overview, "node")) ? std::string(given) : host;
}

}  // namespace

Result<Source> source_of(const json::object& args) {
  Source source{{},
                text_in(args, "username"),
                text_in(args, "password"),
                false,
                text_in(args, "cacertfile"),
                text_in(args, "certfile"),
                text_in(args, "keyfile")};
  for (const std::string& given : texts_in(args, "addresses")) {
    const bool is_bare = given.find("://") == std::string::npos;
    const std::string text =
        !is_bare ? given : (source.ca_file.empty() ? "http://" : "https://") + given;
    const UriParts parts = split_uri(text).value_or(UriParts{});
    const bool tls = parts.scheme == "https";
    const std::uint16_t usual_port = is_bare ? (tls ? 15671 : 15672) : tls ? 443 : 80;
    const std::uint16_t port = parts.port.empty() ? usual_port : port_of(parts.port);
    if ((!tls && parts.scheme != "http") || parts.host.empty() || port == 0 || parts.user)
      return make_error(
          Errc::invalid_argument,
          "the address must be that of the old broker's HTTP API, such as http://old:15672");
    // The address may have been copied from a browser, or from a script that calls the API.
    std::string path = "/" + std::string(parts.path.value_or(""));
    path.erase(std::min(path.find('#'), path.size()));
    for (const std::string_view end : {"/", "/api"})
      if (path.ends_with(end)) path.resize(path.size() - end.size());
    source.addresses["http"].push_back(url_of("http", tls, parts.host, port) + path);
  }
  if (source.addresses.empty() || source.user.empty())
    return make_error(Errc::invalid_argument,
                      "this step needs the old broker's address and --username");
  return source;
}

Result<void> add_listeners(Source& source, const Estate& estate, const std::string& ports,
                           Findings& findings) {
  const auto chosen_ports = parse_ports(ports);
  if (!chosen_ports) return chosen_ports.error();
  const std::vector<std::string> given = source.addresses["http"];
  const UriParts first = *split_uri(given.front());
  const bool wants_tls = first.scheme == "https" || !source.ca_file.empty();
  const json::array& listeners = array_in(estate.overview, "listeners");
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(listeners, [&](const json::value& row) {
      return text_in(object_of(row), "protocol") == name;
    });
  };
  for (const Protocol& protocol : kProtocols) {
    const bool is_http = protocol.name == "http";
    const bool tls = is_http ? first.scheme == "https"
                             : has(protocol.secure_listener) && (wants_tls || !has(protocol.name));
    std::vector<std::string>& urls = source.addresses[std::string(protocol.name)];
    const auto add = [&](std::string_view host, std::uint64_t port) {
      const std::string url = url_of(protocol.name, tls, host, port) +
                              (is_http && first.path ? "/" + std::string(*first.path) : "");
      if (std::ranges::count(urls, url) == 0) urls.push_back(url);
    };
    const auto chosen = chosen_ports->find(protocol.name);
    std::vector<const json::object*> rows;
    for (const json::value& row : listeners)
      if (text_in(object_of(row), "protocol") == (tls ? protocol.secure_listener : protocol.name))
        rows.insert(text_in(object_of(row), "node") == text_in(estate.overview, "node")
                        ? rows.begin()
                        : rows.end(),
                    &object_of(row));
    if (!is_http && (!rows.empty() || chosen != chosen_ports->end()))
      for (const std::string& url : given)
        add(split_uri(url)->host,
            chosen != chosen_ports->end() ? chosen->second : number_in(*rows.front(), "port"));
    // Behind mapped ports, the listeners' own numbers may lead to another broker.
    for (const json::object* row : rows)
      if (ports.empty() && text_in(*row, "node") != text_in(estate.overview, "node"))
        add(host_of_listener(*row, estate, first.host), number_in(*row, "port"));
    if (!urls.empty() && !tls && (wants_tls || has(protocol.secure_listener)))
      findings.differences.add(fmt::format("the migration uses {} without TLS{}", protocol.name,
                                           has(protocol.secure_listener)
                                               ? "; give an https address and --cacertfile"
                                               : ", which the old broker does not offer"));
  }
  if (source.addresses["amqp"].empty())
    return make_error(Errc::unsupported, "the old broker has no listener for AMQP 0-9-1");
  return {};
}

std::string own_user_prefix(const metadata::Catalogue& catalogue) {
  const std::uint64_t hash = broker::routing::stable_hash(catalogue.cluster().id);
  return fmt::format("{}{:08x}", kOwnPrefix, static_cast<std::uint32_t>(hash));
}

std::vector<ApiRequest> own_user_deletions(const metadata::Catalogue& catalogue,
                                           const Source& source, const json::array& listed) {
  const std::string prefix = own_user_prefix(catalogue);
  std::vector<ApiRequest> requests;
  for (const json::value& user : listed)
    if (const std::string name = text_in(object_of(user), "name");
        name.starts_with(prefix) && name != source.user)
      requests.push_back({HttpMethod::remove, api_path({"users", name})});
  if (source.own_user) requests.push_back({HttpMethod::remove, api_path({"users", source.user})});
  return requests;
}

std::vector<ApiRequest> grants(const std::string& user, const std::vector<std::string>& vhosts) {
  std::vector<ApiRequest> requests;
  requests.reserve(vhosts.size());
  for (const std::string& vhost : vhosts)
    requests.push_back({HttpMethod::put, api_path({"permissions", vhost, user}),
                        R"({"configure":".*","write":".*","read":".*"})"});
  return requests;
}

}  // namespace warren::migration
