// Which logins through an issuer the management page offers.

#include "node/config/page_login_settings.h"

#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using PageLoginTest = ConfigFixture;

const std::string kPageIssuer =
    "auth_backends.1 = oauth2\nauth_oauth2.issuer = https://id.example/realm\n"
    "management.oauth_enabled = true\n";

TEST_F(PageLoginTest, Aut9TheIssuerAndAClientAreEnough) {
  const auto login = make_page_login_settings(
      with(kPageIssuer + "auth_oauth2.resource_server_id = mq\nmanagement.oauth_client_id = c\n"));
  ASSERT_EQ(login.servers.size(), 1U);
  EXPECT_EQ(login.servers[0].metadata_url,
            "https://id.example/realm/.well-known/openid-configuration");
  EXPECT_EQ(login.servers[0].scopes, "openid profile");
  EXPECT_TRUE(login.passwords_refused);
  EXPECT_TRUE(login.warnings.empty());
}

TEST_F(PageLoginTest, Aut9ResourceServersInheritAndKeepTheirOrder) {
  const auto login = make_page_login_settings(with(kPageIssuer + R"(
auth_oauth2.resource_servers.1.id = a
auth_oauth2.resource_servers.2.id = b
auth_oauth2.resource_servers.2.oauth_provider_id = other
auth_oauth2.resource_servers.3.id = off
auth_oauth2.resource_servers.4.id = plain
auth_oauth2.oauth_providers.other.issuer = https://other.example
management.oauth_client_id = common
management.oauth_token_endpoint_params.audience = all
management.oauth_resource_servers.10.id = a
management.oauth_resource_servers.10.disabled = false
management.oauth_resource_servers.10.oauth_provider_url = http://localhost:8080/
management.oauth_resource_servers.2.id = b
management.oauth_resource_servers.2.oauth_client_id = own
management.oauth_resource_servers.2.oauth_token_endpoint_params.resource = b
management.oauth_resource_servers.off.disabled = true
management.oauth_resource_servers.typo.label = Typo
)"));
  std::vector<std::string> seen;
  for (const auto& one : login.servers)
    seen.push_back(one.id + " " + one.client_id + " " + one.token_params.begin()->first + " " +
                   one.metadata_url.substr(0, one.metadata_url.find("/.well")));
  EXPECT_EQ(seen, (std::vector<std::string>{"b own resource https://other.example",
                                            "a common audience http://localhost:8080",
                                            "plain common audience https://id.example/realm"}));
  ASSERT_EQ(login.warnings.size(), 1U);
  EXPECT_TRUE(contains(login.warnings[0], "'typo'"));
}

TEST_F(PageLoginTest, Aut9TheSettingsAreReadFromTerms) {
  files.add("/etc/rabbitmq/advanced.config", R"([{rabbitmq_management, [
    {oauth_client_id, "c"}, {oauth_scopes, <<"openid mq.read:*/*">>},
    {oauth_authorization_endpoint_params, [{<<"audience">>, <<"mq">>}]},
    {oauth_resource_servers, #{<<"api://mq.prod">> => [{label, <<"Production">>}]}}]}].)");
  const auto login = make_page_login_settings(
      with(kPageIssuer + "auth_oauth2.resource_server_id = api://mq.prod\n"));
  ASSERT_EQ(login.servers.size(), 1U);
  EXPECT_EQ(login.servers[0].label, "Production");
  EXPECT_EQ(login.servers[0].scopes, "openid mq.read:*/*");
  EXPECT_EQ(login.servers[0].authorization_params.at("audience"), "mq");
}

TEST_F(PageLoginTest, Aut9AnIncompleteLoginLeavesPasswordsOnOrStopsTheStart) {
  const std::string without_client = kPageIssuer + "auth_oauth2.resource_server_id = mq\n";
  const Config config = with(without_client);
  EXPECT_FALSE(make_page_login_settings(config).passwords_refused);
  std::string warnings;
  for (const std::string& line : config.warnings()) warnings += line;
  EXPECT_TRUE(contains(warnings, "management.oauth_client_id"));
  EXPECT_TRUE(contains(refusal(without_client + "management.oauth_disable_basic_auth = true\n"),
                       "management.oauth_client_id"));
}

}  // namespace
}  // namespace warren::config
