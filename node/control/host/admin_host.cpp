// What a node's host gives it: names, network interfaces, environment, TLS.

#include "base/regular_file.h"
#include "cluster/transport/sockets/resolver.h"
#include "cluster/transport/sockets/tls_files.h"
#include "node/config/listener_tls.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/net/tls.h"
#include "node/runtime/revocation_watch.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netpacket/packet.h>

#include <algorithm>
#include <fmt/format.h>
#include <fstream>
#include <map>

namespace warren::server {

namespace json = boost::json;

namespace {

/// The system's resolver blocks, so it is asked apart. Owner: the table of methods.
class NameQuestions {
 public:
  void ask(AdminCall& call) {
    const std::string family = call.text("family", "ipv4");
    if (family != "ipv4" && family != "ipv6")
      return call.sink->fail(Errc::invalid_argument, "unsupported IP address family " + family);
    const auto job = [host = call.text("hostname"), six = family == "ipv6", sink = call.sink] {
      auto addresses = transport::resolve_host(host, six ? AF_INET6 : AF_INET);
      if (!addresses)
        return sink->fail(addresses.error().code, "Hostname does not resolve (" + addresses.error().text + ")");
      sink->done(json::object{{"hostname", host}, {"addresses", strings_json(*addresses)}});
    };
    if (!workers_.run(job)) call.sink->fail(Errc::exhausted, "too many look-ups of names are under way");
  }

 private:
  transport::Workers workers_;
};

void resolver_info(AdminCall& call) {
  call.sink->done(json::object{{"lookup", "native"}, {"hosts_file", "/etc/hosts"},
                               {"resolv_conf", "/etc/resolv.conf"}});
}

std::string address_text(const sockaddr* address) {
  char text[INET6_ADDRSTRLEN] = {};
  if (address == nullptr) return {};
  if (address->sa_family == AF_INET)
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, text, sizeof text);
  if (address->sa_family == AF_INET6)
    ::inet_ntop(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr, text, sizeof text);
  return text;
}

/// "2:FC:0:0:0:1", as RabbitMQ writes it.
std::string hardware_text(const sockaddr* address) {
  const auto* link = reinterpret_cast<const sockaddr_ll*>(address);
  std::string out;
  for (std::size_t i = 0; i < std::min<std::size_t>(link->sll_halen, sizeof link->sll_addr); ++i)
    out += fmt::format("{}{:X}", i == 0 ? "" : ":", link->sll_addr[i]);
  return out;
}

std::string flags_text(unsigned flags) {
  static constexpr std::pair<unsigned, std::string_view> kNames[] = {
      {IFF_UP, "up"},           {IFF_BROADCAST, "broadcast"},      {IFF_LOOPBACK, "loopback"},
      {IFF_POINTOPOINT, "pointtopoint"}, {IFF_RUNNING, "running"}, {IFF_MULTICAST, "multicast"}};
  std::string out;
  for (const auto& [bit, name] : kNames)
    if ((flags & bit) != 0) out += fmt::format("{}{}", out.empty() ? "" : ", ", name);
  return out;
}

struct Interface {
  std::string flags, hardware;
  json::array addresses;
};

void list_network_interfaces(AdminCall& call) {
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return call.sink->fail(Errc::io, "the network interfaces of the host cannot be read");
  std::map<std::string, Interface> interfaces;
  for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next) {
    Interface& one = interfaces[at->ifa_name];
    one.flags = flags_text(at->ifa_flags);
    if (at->ifa_addr == nullptr) continue;
    const int family = at->ifa_addr->sa_family;
    if (family == AF_PACKET) one.hardware = hardware_text(at->ifa_addr);
    if (family != AF_INET && family != AF_INET6) continue;
    json::object address{{"addr", address_text(at->ifa_addr)}, {"netmask", address_text(at->ifa_netmask)}};
    if (family == AF_INET && (at->ifa_flags & IFF_BROADCAST) != 0)
      address["broadaddr"] = address_text(at->ifa_broadaddr);
    one.addresses.push_back(std::move(address));
  }
  ::freeifaddrs(list);
  json::object out;
  for (auto& [name, one] : interfaces)
    out[name] = json::object{{"flags", one.flags}, {"addresses", std::move(one.addresses)}, {"hwaddr", one.hardware}};
  call.sink->done(json::object{{"interfaces", std::move(out)}});
}

/// The variables that somebody gave a value, in order of name; what is secret is hidden in them.
void os_env(AdminCall& call) {
  std::map<std::string, std::string> given;
  for (const auto& variable : call.node.config().env().variables)
    if (variable.origin.kind != config::OriginKind::default_value) given[variable.name] = variable.value;
  json::object variables;
  for (const auto& [name, value] : given) variables[name] = value;
  call.sink->done(json::object{{"variables", std::move(variables)}});
}

void tls_versions(AdminCall& call) { call.sink->done(json::object{{"versions", strings_json(known_tls_versions())}}); }

void cipher_suites(AdminCall& call) {
  call.sink->done(json::object{{"lines", strings_json(known_cipher_suites(call.flag("all")))}});
}

/// The PEM text of a file that is public; what else it may hold, such as the key, is left out.
std::string certificates_in(const std::string& path) {
  static constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----", kEnd = "-----END CERTIFICATE-----";
  if (!check_regular_file(path)) return {};
  std::ifstream in(path);
  std::string out, line;
  for (bool inside = false; std::getline(in, line);) {
    inside = inside || line.starts_with(kBegin);
    if (inside) out += line + "\n";
    inside = inside && !line.starts_with(kEnd);
  }
  return out;
}

/// Those of every listener with TLS.
void certificates(AdminCall& call) {
  json::array out;
  for (const auto& listener : listeners_json(call.node)) {
    const std::string_view protocol = listener.at("protocol").as_string();
    auto tls = config::tls_of_protocol(call.node.config(), protocol).value_or(config::TlsSettings{});
    if (protocol == "clustering") {
      tls.cert_file = transport::tls_in_use().certificate;
      tls.ca_file = transport::tls_in_use().ca;
    }
    if (tls.cert_file.empty()) continue;
    json::object one = listener.as_object();
    one["certfile"] = certificates_in(tls.cert_file);
    one["cacertfile"] = certificates_in(tls.ca_file);
    out.push_back(std::move(one));
  }
  call.sink->done(json::object{{"certificates", std::move(out)}});
}

void list_revocation_lists(AdminCall& call) {
  for (const json::object& row : revocation_list_rows()) call.sink->row(row);
  done(call);
}

}  // namespace

void add_host_methods(AdminTable& table) {
  table["resolve_hostname"] = reading(
      Needs::nothing, [names = std::make_shared<NameQuestions>()](AdminCall& call) { names->ask(call); });
  table["resolver_info"] = reading(Needs::nothing, resolver_info);
  table["list_network_interfaces"] = reading(Needs::nothing, list_network_interfaces);
  table["os_env"] = reading(Needs::nothing, os_env);
  table["tls_versions"] = reading(Needs::nothing, tls_versions);
  table["cipher_suites"] = reading(Needs::nothing, cipher_suites);
  table["certificates"] = reading(Needs::nothing, certificates);
  table["list_revocation_lists"] = reading(Needs::nothing, list_revocation_lists);
}

}  // namespace warren::server
