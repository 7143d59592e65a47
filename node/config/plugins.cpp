#include "node/config/plugins.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "node/config/formats/environment.h"
#include "node/config/formats/text_file.h"

namespace warren::config {
namespace {

bool name_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '@';
}

}  // namespace

const std::vector<PluginInfo>& known_plugins() {
  static const std::vector<PluginInfo> all{
      {"rabbitmq_amqp1_0", "", "AMQP 1.0, which is served without this plugin too", ""},
      {"rabbitmq_auth_backend_cache", "", "Caches what other authentication backends answer", ""},
      {"rabbitmq_auth_backend_http", "", "Authentication over HTTP", ""},
      {"rabbitmq_auth_backend_internal_loopback", "", "Authentication of local clients only", ""},
      {"rabbitmq_auth_backend_ldap", "", "Authentication over LDAP", ""},
      {"rabbitmq_auth_backend_oauth2", "", "Authentication with OAuth 2.0 tokens", ""},
      {"rabbitmq_auth_mechanism_ssl", "", "Login with client certificates (EXTERNAL)", ""},
      {"rabbitmq_aws", "", "Client for the API of AWS", "nothing here calls AWS"},
      {"rabbitmq_consistent_hash_exchange", "", "Exchange type x-consistent-hash", ""},
      {"rabbitmq_delayed_message_exchange", "", "Exchange type x-delayed-message", ""},
      {"rabbitmq_event_exchange", "", "Publishes events to an exchange", ""},
      {"rabbitmq_exchange_federation", "rabbitmq_federation_common", "Federated exchanges", ""},
      {"rabbitmq_federation", "", "Federated exchanges and queues", ""},
      {"rabbitmq_federation_common", "", "Common parts of the federation plugins", ""},
      {"rabbitmq_federation_management", "rabbitmq_federation rabbitmq_management",
       "Federation in the management page", ""},
      {"rabbitmq_federation_prometheus", "rabbitmq_federation rabbitmq_prometheus",
       "Metrics of federation links", ""},
      {"rabbitmq_jms_topic_exchange", "", "Exchange type x-jms-topic",
       "there is no such exchange type"},
      {"rabbitmq_management", "rabbitmq_management_agent rabbitmq_web_dispatch",
       "Management page and HTTP API", ""},
      {"rabbitmq_management_agent", "", "Gathers what the management page shows", ""},
      {"rabbitmq_message_deduplication", "", "De-duplication of messages", ""},
      {"rabbitmq_mqtt", "", "MQTT", ""},
      {"rabbitmq_peer_discovery_aws", "rabbitmq_peer_discovery_common", "Peer discovery in AWS",
       "there is no such peer discovery"},
      {"rabbitmq_peer_discovery_common", "", "What peer discovery backends share", ""},
      {"rabbitmq_peer_discovery_consul", "rabbitmq_peer_discovery_common",
       "Peer discovery with Consul", "there is no such peer discovery"},
      {"rabbitmq_peer_discovery_etcd", "rabbitmq_peer_discovery_common", "Peer discovery with etcd",
       "there is no such peer discovery"},
      {"rabbitmq_peer_discovery_k8s", "rabbitmq_peer_discovery_common",
       "Peer discovery in Kubernetes", ""},
      {"rabbitmq_prometheus", "rabbitmq_management_agent rabbitmq_web_dispatch",
       "Metrics for Prometheus", ""},
      {"rabbitmq_queue_federation", "rabbitmq_federation_common", "Federated queues", ""},
      {"rabbitmq_random_exchange", "", "Exchange type x-random", ""},
      {"rabbitmq_recent_history_exchange", "", "Exchange type x-recent-history",
       "there is no such exchange type"},
      {"rabbitmq_sharding", "", "Sharded queues",
       "policies do not shard queues; x-modulus-hash exchanges work"},
      {"rabbitmq_shovel", "", "Moves messages between brokers", ""},
      {"rabbitmq_shovel_management", "rabbitmq_management rabbitmq_shovel",
       "Shovels in the management page", ""},
      {"rabbitmq_shovel_prometheus", "rabbitmq_prometheus rabbitmq_shovel", "Metrics of shovels", ""},
      {"rabbitmq_stomp", "", "STOMP", ""},
      {"rabbitmq_stream", "", "Stream protocol", ""},
      {"rabbitmq_stream_management", "rabbitmq_management rabbitmq_stream",
       "Stream clients in the HTTP API", ""},
      {"rabbitmq_top", "rabbitmq_management", "Busy parts in the management page",
       "there are no Erlang processes"},
      {"rabbitmq_tracing", "rabbitmq_management", "Message tracing to files",
       "no trace files are written"},
      {"rabbitmq_trust_store", "", "Client certificates by white list",
       "certificates are checked by their CA alone"},
      {"rabbitmq_web_dispatch", "", "HTTP listener of the plug-ins", ""},
      {"rabbitmq_web_mqtt", "rabbitmq_mqtt", "MQTT over WebSocket", ""},
      {"rabbitmq_web_mqtt_examples", "rabbitmq_web_mqtt", "Example pages for MQTT over WebSocket",
       "no example pages are served"},
      {"rabbitmq_web_stomp", "rabbitmq_stomp", "STOMP over WebSocket", ""},
      {"rabbitmq_web_stomp_examples", "rabbitmq_web_stomp", "Example pages for STOMP over WebSocket",
       "no example pages are served"},
  };
  return all;
}

const PluginInfo* find_plugin(std::string_view name) {
  for (const PluginInfo& plugin : known_plugins()) {
    if (plugin.name == name) return &plugin;
  }
  return nullptr;
}

std::set<std::string> with_dependencies(const std::set<std::string>& names) {
  std::set<std::string> all;
  std::vector<std::string> open(names.begin(), names.end());
  while (!open.empty()) {
    const std::string name = std::move(open.back());
    open.pop_back();
    if (!all.insert(name).second) continue;
    const PluginInfo* plugin = find_plugin(name);
    if (plugin == nullptr) continue;
    std::istringstream in{std::string(plugin->dependencies)};
    for (std::string word; in >> word;) open.push_back(word);
  }
  return all;
}

Result<std::set<std::string>> parse_enabled_plugins(std::string_view text) {
  std::set<std::string> names;
  std::size_t at = 0;
  const auto skip = [&] {
    while (at < text.size()) {
      if (std::isspace(static_cast<unsigned char>(text[at])) != 0) {
        ++at;
      } else if (text[at] == '%') {
        while (at < text.size() && text[at] != '\n') ++at;
      } else {
        return;
      }
    }
  };
  const auto bad_file = [&](std::string_view why) {
    const std::string_view before = text.substr(0, std::min(at, text.find_last_not_of(" \t\r\n")));
    return make_error(Errc::invalid_argument, fmt::format("not a list of plug-in names: {} (line {})", why,
                                                          1 + std::ranges::count(before, '\n')));
  };
  skip();
  if (at == text.size()) return names;
  if (text[at] != '[') return bad_file("it must begin with '['");
  ++at;
  skip();
  while (at < text.size() && text[at] != ']') {
    std::string name;
    if (text[at] == '\'') {
      const std::size_t close = text.find('\'', at + 1);
      if (close == std::string_view::npos) return bad_file("a quote is not closed");
      name = text.substr(at + 1, close - at - 1);
      at = close + 1;
    } else {
      while (at < text.size() && name_character(text[at])) name += text[at++];
    }
    if (name.empty())
      return bad_file(at < text.size() ? fmt::format("unexpected '{}'", text[at])
                                       : "a name is empty");
    names.insert(std::move(name));
    skip();
    if (at < text.size() && text[at] == ',') {
      ++at;
      skip();
    } else if (at < text.size() && text[at] != ']') {
      return bad_file("a comma is missing");
    }
  }
  if (at == text.size()) return bad_file("']' is missing");
  ++at;
  skip();
  if (at >= text.size() || text[at] != '.') return bad_file("the dot at the end is missing");
  return names;
}

Result<std::set<std::string>> read_enabled_plugins(const std::string& file,
                                                   const FileSystem& files) {
  auto text = read_text(files, file);
  if (!text) {
    if (text.error().code == Errc::not_found) return std::set<std::string>();
    return text.error();
  }
  auto names = parse_enabled_plugins(*text);
  if (!names) return make_error(names.error().code, file + ": " + names.error().text);
  return names;
}

Result<std::set<std::string>> read_enabled_plugins(const std::string& file) {
  return read_enabled_plugins(file, os_files());
}

std::vector<std::string> plugins_without_effect(const std::set<std::string>& names) {
  std::vector<std::string> out;
  for (const auto& name : names) {
    const PluginInfo* plugin = find_plugin(name);
    if (plugin == nullptr)
      out.push_back(fmt::format("{}: this server does not know that plugin", name));
    else if (!plugin->missing.empty())
      out.push_back(fmt::format("{}: {}", name, plugin->missing));
  }
  return out;
}

}  // namespace warren::config
