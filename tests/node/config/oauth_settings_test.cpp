// The settings of issuers and their keys.

#include "node/config/oauth_settings.h"

#include "node/config/page_login_settings.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

class OAuthSettingsTest : public ConfigFixture {
 protected:
  OAuthSettings settings_of(const std::string& lines) {
    return make_oauth_settings(
               with(lines + "auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\n"))
        .value();
  }
};

TEST_F(OAuthSettingsTest, TheDiscoveryAddressIsBuiltFromItsParts) {
  const auto url_with = [this](const std::string& lines) {
    return settings_of("auth_oauth2.issuer = https://h/realm/\n" + lines)
        .providers[""]
        .discovery_url;
  };
  EXPECT_EQ(url_with(""), "https://h/realm/.well-known/openid-configuration");
  EXPECT_EQ(url_with("auth_oauth2.discovery_endpoint_path = /meta\n"
                     "auth_oauth2.discovery_endpoint_params.a = 1 &\n"
                     "auth_oauth2.discovery_endpoint_params.b = 2\n"),
            "https://h/realm/meta?a=1%20%26&b=2");
}

TEST_F(OAuthSettingsTest, SettingsThatCannotWorkStopTheStart) {
  const std::string issuer = "auth_oauth2.issuer = https://h\n";
  for (const auto& [lines, cause] : std::vector<std::pair<std::string, std::string>>{
           {"auth_oauth2.issuer = http://h\n", "rabbitmq.conf:1: auth_oauth2.issuer"},
           {"auth_oauth2.issuer = h\n", "HTTPS"},
           {issuer, "resource_server_id is not set"},
           {"auth_oauth2.jwks_url = http://h/keys\n" + issuer, "auth_oauth2.jwks_url"},
           {"auth_oauth2.https.crl_check = true\n" + issuer, "revocation"},
           {"auth_oauth2.https.verify = no\n" + issuer, "verify_peer"},
           {"auth_oauth2.proxy.host = p\n" + issuer, "proxy.port"},
           {"auth_oauth2.default_oauth_provider = a\n" + issuer, "no such provider"},
           {"auth_oauth2.oauth_providers.a.issuer = https://h\n", "default_oauth_provider"},
           {"auth_oauth2.introspection_client_id = a\nauth_oauth2.verify_aud = false\n" + issuer,
            "would be checked without"}}) {
    const std::string text = refusal(lines + "auth_backends.1 = oauth2\n");
    EXPECT_TRUE(contains(text, cause)) << lines << text;
  }
}

TEST_F(OAuthSettingsTest, WithKeyFilesAnIssuerWithoutTlsIsNotAsked) {
  EXPECT_FALSE(settings_of("auth_oauth2.issuer = http://h\nauth_oauth2.signing_keys.k = /k\n"
                           "auth_oauth2.https.crl_check = true\n")
                   .providers[""]
                   .fetches_keys());
}

TEST_F(OAuthSettingsTest, TheOptionsOfRequestsAreReadAlsoWithKeyFiles) {
  const OAuthProviderSettings provider =
      settings_of(
          "auth_oauth2.signing_keys.k = /k\nauth_oauth2.https.cacertfile = /ca\n"
          "auth_oauth2.proxy.host = ::1\nauth_oauth2.proxy.port = 80\n")
          .providers[""];
  EXPECT_EQ(provider.tls.ca_file, "/ca");
  EXPECT_EQ(provider.proxy, "http://[::1]:80");
}

TEST_F(OAuthSettingsTest, AProviderThatNobodyUsesDoesNotStopTheStart) {
  EXPECT_FALSE(settings_of("auth_oauth2.signing_keys.k = /k\n"
                           "auth_oauth2.oauth_providers.a.issuer = http://h\n")
                   .uses_provider("a"));
}

TEST_F(OAuthSettingsTest, OlderNamesOfThePagesSettingsStillStart) {
  const PageLoginSettings page = make_page_login_settings(
      with("auth_backends.1 = oauth2\nauth_oauth2.issuer = https://h\n"
           "auth_oauth2.resource_servers.1.id = a\nmanagement.oauth_enabled = true\n"
           "management.oauth_enable = true\nmanagement.oauth_resource_servers.a.client_id = ui\n"
           "management.oauth_resource_servers.a.scopes = openid x\n"));
  ASSERT_EQ(page.servers.size(), 1U);
  EXPECT_EQ(page.servers[0].client_id, "ui");
  EXPECT_EQ(page.servers[0].scopes, "openid x");
}

TEST_F(OAuthSettingsTest, BothFilesDescribeTheSameProviders) {
  const OAuthSettings from_keys = settings_of(
      "auth_oauth2.jwks_url = https://h/keys\nauth_oauth2.https.peer_verification = verify_none\n"
      "auth_oauth2.resource_servers.a.oauth_provider_id = b\n"
      "auth_oauth2.resource_servers.a.verify_aud = false\n"
      "auth_oauth2.oauth_providers.b.issuer = https://b\n"
      "auth_oauth2.oauth_providers.b.https.cacertfile = /ca\n"
      "auth_oauth2.oauth_providers.b.algorithms.1 = RS256\n"
      "auth_oauth2.oauth_providers.b.signing_keys.k = /k\n");
  EXPECT_FALSE(from_keys.providers.at("").tls.verify_peer);
  EXPECT_TRUE(from_keys.providers.at("b").tls.verify_peer);
  EXPECT_EQ(from_keys.providers.at("b").tls.ca_file, "/ca");
  EXPECT_FALSE(from_keys.resource_servers.at(0).verify_audience);
  files.add("/etc/rabbitmq/advanced.config", R"([{rabbitmq_auth_backend_oauth2, [
    {key_config, [{jwks_url, "https://h/keys"}, {peer_verification, verify_none}]},
    {resource_servers, #{<<"a">> => [{oauth_provider_id, <<"b">>}, {verify_aud, false}]}},
    {oauth_providers, #{<<"b">> => [{issuer, "https://b"}, {https, [{cacertfile, "/ca"}]},
      {algorithms, [<<"RS256">>]}, {signing_keys, #{<<"k">> => {pem_file, "/k"}}}]}}]}].)");
  EXPECT_EQ(settings_of(""), from_keys);
}

}  // namespace
}  // namespace warren::config
