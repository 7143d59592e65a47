// The settings of MQTT, STOMP and WebSocket.
#include "node/config/protocol_settings.h"

#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

class ProtocolSettingsTest : public ConfigFixture {
 protected:
  ProtocolSettings of(const std::string& text) { return make_protocol_settings(with(text)); }
  /// "address:port" for each, with an "s" behind a TLS port.
  static std::string shown(const PortSettings& ports) {
    std::string out;
    for (const Listener& one : ports.addresses)
      out += one.address + ":" + std::to_string(one.port) + (one.tls ? "s " : " ");
    return out;
  }
};

TEST_F(ProtocolSettingsTest, DefaultPorts) {
  const auto all = of("");
  EXPECT_EQ(shown(all.mqtt.ports) + shown(all.stomp.ports) + shown(all.web_mqtt.ports) +
                shown(all.web_stomp.ports),
            ":1883 :61613 :15675 :15674 ");
}

TEST_F(ProtocolSettingsTest, TlsKeepsThePlainPortAndInheritsVerification) {
  const auto all = of(
      "ssl_options.certfile = /c\nssl_options.keyfile = /k\nssl_options.cacertfile = /a\n"
      "ssl_options.verify = verify_peer\nweb_mqtt.ssl.ip = 127.0.0.1\n"
      "web_stomp.tcp.listener = none\nstomp.listeners.tcp = none\nstomp.listeners.ssl.1 = 61614\n");
  EXPECT_EQ(shown(all.web_mqtt.ports), ":15675 127.0.0.1:15676s ");
  EXPECT_TRUE(all.web_mqtt.ports.tls.verify_peer);
  EXPECT_EQ(shown(all.web_stomp.ports), "");
  EXPECT_EQ(shown(all.stomp.ports), ":61614s ");
}

TEST_F(ProtocolSettingsTest, AWebPortWithItsOwnCertificateAcceptsTwoIntermediatesByDefault) {
  const std::string own = "web_mqtt.ssl.certfile = /c\nweb_mqtt.ssl.keyfile = /k\n";
  EXPECT_EQ(of(own).web_mqtt.ports.tls.depth, 2);
  EXPECT_EQ(of(own + "web_mqtt.ssl.depth = 5\n").web_mqtt.ports.tls.depth, 5);
}

TEST_F(ProtocolSettingsTest, KeysOfOtherVersions) {
  EXPECT_EQ(of("mqtt.subscription_ttl = 1500\n").mqtt.max_session_expiry_s, 2);
  EXPECT_EQ(of("mqtt.subscription_ttl = undefined\n").mqtt.max_session_expiry_s, kInfinity);
  EXPECT_FALSE(of("anonymous_login_user = none\n").mqtt.allow_anonymous);
  EXPECT_EQ(of("anonymous_login_user = device\n").mqtt.default_user, "device");
  EXPECT_EQ(
      with("mqtt.sparkplug = true\nweb_stomp.cowboy_opts.max_headers = 9\n").warnings().size(), 3U);
}

TEST_F(ProtocolSettingsTest, ErlangTermsHaveTheSameEffect) {
  files.add("/etc/rabbitmq/advanced.config", R"([
    {rabbitmq_mqtt, [{allow_anonymous, false}, {tcp_listeners, [{"127.0.0.1", 1884}, 1885]}]},
    {rabbitmq_stomp, [{default_user, [{login, "u"}, {passcode, "p"}]}, {tcp_listeners, []}]},
    {rabbitmq_web_mqtt, [{tcp_config, [{port, 9001}, {ip, {127,0,0,1}}]}]}].)");
  const auto all = of("");
  EXPECT_FALSE(all.mqtt.allow_anonymous);
  EXPECT_EQ(shown(all.mqtt.ports), "127.0.0.1:1884 :1885 ");
  EXPECT_EQ(all.stomp.default_user + all.stomp.default_pass + shown(all.stomp.ports), "up");
  EXPECT_EQ(shown(all.web_mqtt.ports), "127.0.0.1:9001 ");
}

TEST_F(ProtocolSettingsTest, UnsupportedTlsOptionOfAnEnabledPluginStopsTheStart) {
  files.add("/etc/rabbitmq/enabled_plugins", "[rabbitmq_web_mqtt].");
  EXPECT_TRUE(contains(refusal("web_mqtt.ssl.crl_check = peer\n"), "web_mqtt.ssl.cacertfile"));
  EXPECT_TRUE(contains(refusal("web_mqtt.ssl.fail_if_no_peer_cert = true\n"), "verify_peer"));
}

}  // namespace
}  // namespace warren::config
