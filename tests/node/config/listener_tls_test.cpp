// The values that a listener takes from ssl_options.

#include "node/config/listener_tls.h"

#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

class ListenerTlsTest : public ConfigFixture {
 protected:
  TlsSettings tls_for(std::string_view protocol, const std::string& lines = "") {
    const Config config = with(
        "ssl_options.certfile = /cert\nssl_options.keyfile = /key\nssl_options.password = word\n"
        "ssl_options.cacertfile = /ca\nssl_options.versions.1 = tlsv1.3\n"
        "ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = true\n" +
        lines);
    return tls_of_protocol(config, protocol).value_or(TlsSettings{});
  }
};

TEST_F(ListenerTlsTest, EveryListenerWithoutACertificateUsesThatOfTheNode) {
  for (const char* protocol : {"amqp/ssl", "mqtt/ssl", "stomp/ssl", "stream/ssl", "https",
                               "https/prometheus", "https/web-mqtt", "https/web-stomp"}) {
    const TlsSettings tls = tls_for(protocol);
    EXPECT_EQ(tls.cert_file + tls.key_file + tls.ca_file, "/cert/key/ca") << protocol;
    EXPECT_EQ(tls.key_password, "word") << protocol;
    EXPECT_EQ(tls.versions, std::vector<std::string>{"tlsv1.3"}) << protocol;
  }
  EXPECT_EQ(tls_for("http/prometheus").cert_file, "");
}

TEST_F(ListenerTlsTest, OnlyThePortsForApplicationsInheritTheDemandForACertificate) {
  EXPECT_TRUE(tls_for("https/web-mqtt").verify_peer);
  EXPECT_TRUE(tls_for("https/web-mqtt").fail_if_no_peer_cert);
  EXPECT_FALSE(tls_for("https").verify_peer);
  EXPECT_FALSE(tls_for("https/prometheus").fail_if_no_peer_cert);
  EXPECT_TRUE(tls_for("https/prometheus", "prometheus.ssl.verify = verify_peer\n").verify_peer);
}

TEST_F(ListenerTlsTest, AListenerWithItsOwnCertificateInheritsNothing) {
  TlsSettings own;
  own.cert_file = "/own";
  EXPECT_TRUE(tls_for("https/web-stomp", "web_stomp.ssl.certfile = /own\n") == own);
  own.depth = 10;  // the default of prometheus.ssl.depth
  EXPECT_TRUE(tls_for("https/prometheus", "prometheus.ssl.certfile = /own\n") == own);
}

TEST_F(ListenerTlsTest, OnlyClientPortsWithTheMainAuthoritiesDemandACurrentRevocationList) {
  const std::string source =
      "ssl_options.crl_sources.0 = dir\nssl_options.crl_sources.0.path = /lists\n";
  const std::string lines = source + "ssl_options.crl_check = true\n";
  EXPECT_EQ(tls_for("mqtt/ssl", lines).crl_check, "true");
  EXPECT_EQ(tls_for("https/web-mqtt", lines).crl_paths, std::vector<std::string>{"/lists"});
  EXPECT_EQ(tls_for("https/web-mqtt", lines).crl_check, "true");
  EXPECT_EQ(tls_for("https", lines).crl_check, "best_effort");
  const TlsSettings own = tls_for("https/web-stomp", lines + "web_stomp.ssl.cacertfile = /own\n");
  EXPECT_EQ(own.crl_check, "best_effort");
  EXPECT_EQ(own.crl_paths, std::vector<std::string>{"/lists"});
  EXPECT_EQ(tls_for("amqp/ssl", source).crl_check, "");
}

TEST_F(ListenerTlsTest, ACheckWithoutListsInFilesIsRefused) {
  const std::string check = "ssl_options.crl_check = best_effort\n";
  EXPECT_TRUE(contains(refusal(check), "needs revocation lists"));
  EXPECT_TRUE(contains(refusal(check + "ssl_options.crl_sources.0 = http\n"), "downloads no"));
  EXPECT_TRUE(contains(refusal(check + "ssl_options.crl_sources.0 = dir\n"), "0.path"));
}

}  // namespace
}  // namespace warren::config
