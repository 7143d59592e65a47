#include "node/protocols/mqtt/login.h"

#include <optional>

#include "cluster/metadata/catalogue.h"
#include "node/broker/definitions/json_values.h"

namespace warren::broker {
namespace {

/// Looks a key up in a global parameter that maps texts to virtual hosts.
std::optional<std::string> mapped_vhost(const metadata::Catalogue& catalogue,
                                        const std::string& parameter, const std::string& key) {
  const metadata::ParameterDef* found = find_global_parameter(catalogue, parameter);
  if (found == nullptr) return std::nullopt;
  const auto value = parse_json(found->value);
  const auto* vhost = value && value->is_object() ? value->get_object().if_contains(key) : nullptr;
  if (vhost == nullptr || !vhost->is_string()) return std::nullopt;
  return to_text(vhost->get_string());
}

}  // namespace

Result<MqttLogin> mqtt_login_of(const mqtt::Connect& connect, const PeerInfo& peer,
                                const MqttOptions& options, const metadata::Catalogue& catalogue) {
  MqttLogin login;
  std::optional<std::string> vhost;
  if (connect.user && connect.password) {
    login.claim = {std::string(*connect.user), std::string(*connect.password)};
    if (const std::size_t colon = connect.user->rfind(':'); colon != std::string_view::npos) {
      vhost = connect.user->substr(0, colon);
      login.claim.user = connect.user->substr(colon + 1);
    }
  } else if (connect.user || connect.password) {
    return make_error(Errc::unauthenticated, "the user name or the password is missing");
  } else if (options.ssl_cert_login && !peer.cert_login.empty()) {
    login.mechanism = "EXTERNAL";
    login.claim.user = peer.cert_login;
  } else if (options.allow_anonymous) {
    login.claim = {options.default_user, options.default_pass};
  } else {
    return make_error(Errc::unauthenticated,
                      "no user name was given, and mqtt.allow_anonymous is false");
  }
  if (!vhost && !peer.cert_login.empty())
    vhost = mapped_vhost(catalogue, "mqtt_default_vhosts", peer.cert_login);
  if (!vhost && !peer.cert_subject.empty())
    vhost = mapped_vhost(catalogue, "mqtt_default_vhosts", peer.cert_subject);
  if (!vhost)
    vhost = mapped_vhost(catalogue, "mqtt_port_to_vhost_mapping", std::to_string(peer.port));
  login.vhost = vhost.value_or(options.vhost);
  return login;
}

}  // namespace warren::broker
