// A setting that asks for encryption, an address, a login check or a denial works or stops the
// start.

#include <map>
#include <set>
#include <tuple>

#include "node/config/oauth_settings.h"
#include "node/config/protection_settings.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using ProtectionTest = ConfigFixture;
using Words = std::vector<std::string>;
using Refusals = std::vector<std::pair<std::string, std::string>>;

constexpr const char* kTermsFile = "/etc/rabbitmq/advanced.config";
const std::string kWithTokens = "auth_backends.1 = oauth2\nauth_oauth2.signing_keys.k = /k\n";
const std::string kWithCertificate = "ssl_options.certfile = /c\nssl_options.keyfile = /k\n";

TEST_F(ProtectionTest, AMisplacedCheckOfCertificatesStopsTheStart) {
  for (const char* terms :
       {"{rabbit, [{ssl_options, []}, {crl_check, true}]}",
        "{rabbit, [{ssl_option, [{crl_check, peer}]}]}", "{rabbit, [{verify, verify_peer}]}",
        "{rabbit, [{fail_if_no_peer_cert, true}]}", "{ssl_options, [{crl_check, true}]}",
        "{ssl, [{crl_check, peer}]}", "{kernel, [{ssl_options, [{crl_check, best_effort}]}]}",
        "{rabbitmq_management, [{crl_check, true}]}",
        "{rabbitmq_mqtt, [{ssl_options, [{crl_check, true}]}]}"}) {
    files.add(kTermsFile, std::string("[") + terms + "].");
    EXPECT_TRUE(contains(refusal(""), "ssl_options")) << terms;
  }
  files.add(kTermsFile, "[{rabbit, [{crl_check, false}]}].");
  EXPECT_TRUE(load());
}

TEST_F(ProtectionTest, KeysThatCannotWorkNameTheirReplacement) {
  const Refusals all{
      {"trust_store.directory = /t", "ssl_options.cacertfile"},
      {"management.ssl.crl_check = peer", "management.ssl.cacertfile"},
      {"prometheus.ssl.psk_identity = x", "prometheus.ssl.certfile"},
      {"amqp_client.ssl_options.crl_check = true", "cacertfile"},
      {"management.oauth_disable_basic_auth = true", "management.disable_basic_auth"},
      {"management.restrictions.users.disabled = true", "operator_policy_changes"},
      {"management.listener.ssl_opts.certfile = /c", "management.listener.ssl = true"},
      {"management.ssl.fail_if_no_peer_cert = true\n" + kWithCertificate, "verify_peer"},
      {"definitions.import_backend = https", "definitions.https.url"},
      {"definitions.https.url = https://h/d", "definitions.import_backend = https"},
      {"log.syslog.transport = tls\nlog.syslog = true", "syslog daemon"},
      {"log.syslog.host = logs.example\nlog.syslog = true", "syslog daemon"},
      {"deprecated_features.permit.global_qso = false", "list_deprecated_features"},
      {"deprecated_features.permit.ram_node_type = false\ncluster_formation.node_type = ram",
       "contradicts"},
      {"queue_types.streams.enabled = false", "classic, quorum and stream"},
      {"default_limits.vhosts.1.max_queues = few", "whole number"},
      {"management.tcp.max_connections = 10", "proxy"},
      {"auth_backends.1 = amqp\nauth_backends.2 = internal\nauth_mechanisms.1 = EXTERNAL",
       "from a later backend"},
      {"shovel.operating_mode = library", "standard"},
      {"auth_backends.1.authz = amqp\nauth_backends.1 = internal", "two halves"},
      {"auth_oauth2.resource_servers.a.oauth_provider_id = a\n" + kWithTokens,
       "oauth_providers.a.issuer"},
      {"auth_oauth2.verify_aud = true\n" + kWithTokens, "resource_server_id"},
  };
  for (const auto& [lines, replacement] : all) {
    const std::string text = refusal(lines + "\n");
    EXPECT_TRUE(contains(text, "rabbitmq.conf:1") && contains(text, replacement))
        << lines << ": " << text;
  }
}

TEST_F(ProtectionTest, KeysThatTakeNoProtectionAwayAreOnlyLogged) {
  for (const std::string lines :
       {"management.ssl.idle_timeout = 5", "management.enable_uaa = false",
        "log.syslog.host = logs.example", "auth_oauth2.introspection_endpoint = https://h",
        "stream.num_acceptors.ssl = 5"})
    EXPECT_EQ(with(lines + "\n").warnings().size(), 2U) << lines;
}

TEST_F(ProtectionTest, TermsThatCannotWorkNameTheirReplacement) {
  const Refusals all{
      {R"({rabbitmq_trust_store, [{directory, "/t"}]})", "ssl_options.cacertfile"},
      {"{rabbitmq_web_dispatch, [{auth_backends, [a]}]}", "nobody could log in"},
      {"{ssl, [{protocol_version, ['tlsv1.3']}]}", "ssl_options.versions"},
      {"{rabbit, [{ssl_options, [{eccs, [secp384r1]}]}]}", "OPENSSL_CONF"},
      {"{crypto, [{fips_mode, true}]}", "OPENSSL_CONF"},
      {R"({rabbit, [{definitions, [{url, "https://h"}]}]})", "definitions.import_backend = https"},
      {"{rabbitmq_auth_backend_oauth2, [{key_config, [{signing_keys, #{k => {map, #{}}}}]}]}",
       "pem_file"},
  };
  for (const auto& [term, replacement] : all) {
    files.add(kTermsFile, "[" + term + "].");
    EXPECT_TRUE(contains(refused(), replacement)) << term;
  }
}

TEST_F(ProtectionTest, TheTrustStorePluginStopsANodeWithATlsListener) {
  env["RABBITMQ_ENABLED_PLUGINS"] = "rabbitmq_trust_store";
  EXPECT_TRUE(load());
  EXPECT_TRUE(contains(refusal(kWithCertificate + "listeners.ssl.1 = 5671\n"), "no trust store"));
}

TEST_F(ProtectionTest, TlsBetweenNodesMustBeSetUpInEveryVariable) {
  for (const char* name : {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "RABBITMQ_SERVER_ERL_ARGS",
                           "RABBITMQ_SERVER_START_ARGS", "ERL_FLAGS"}) {
    env = {{name, "-proto_dist inet_tls -ssl_dist_opt server_password secret"}};
    EXPECT_TRUE(contains(refused(), "RABBITMQ_CLUSTER_TLS_CERTFILE")) << name;
    env["RABBITMQ_CLUSTER_TLS_CERTFILE"] = "/c";
    const Config config = loaded();
    for (const auto& line : config.warnings()) EXPECT_FALSE(contains(line, "secret")) << line;
  }
  env = {{"ERL_FLAGS", "-config /etc/more"}};
  EXPECT_TRUE(contains(refused(), "advanced.config"));
}

TEST_F(ProtectionTest, TheOlderListenerKeysGiveTlsAndAddress) {
  const std::string listener = "management.listener.ssl = true\nmanagement.listener.ip = ::1\n";
  auto http = make_settings(with(listener + kWithCertificate +
                                 "ssl_options.versions.1 = tlsv1.3\n"
                                 "management.listener.port = 9\n"))
                  .http;
  EXPECT_EQ(std::tie(http.tls_port, http.tls_address), std::tuple(9, "::1"));
  EXPECT_FALSE(http.port);
  EXPECT_EQ(http.tls.versions, Words{"tlsv1.3"});
  http = make_settings(with(listener + "management.listener.ssl_opts.certfile = /own\n"
                                       "management.listener.ssl_opts.keyfile = /k\n"
                                       "management.listener.ssl_opts.verify = verify_peer\n"))
             .http;
  EXPECT_EQ(std::tie(http.tls_port, http.tls.cert_file), std::tuple(15672, "/own"));
  EXPECT_TRUE(http.tls.verify_peer);
  EXPECT_TRUE(contains(refusal(listener), "certfile"));
  EXPECT_TRUE(contains(refusal(listener + "management.ssl.ip = ::\n"), "contradicts"));
  conf(kWithCertificate);
  files.add(kTermsFile, "[{rabbitmq_management, [{listener, [{ssl, true}]}]}].");
  EXPECT_FALSE(make_settings(loaded()).http.port);
  files.add(kTermsFile, "[{rabbitmq_management, [{listener, [ssl, {port, 9}]}]}].");
  EXPECT_FALSE(make_settings(loaded()).http.port);
}

TEST_F(ProtectionTest, TheRefusalOfAMisspeltKeyShowsNoPassword) {
  for (const char* text : {R"([{rabbit, [{default_passs, <<"HUSH">>}]}].)",
                           R"([{rabbit, [{ssl_options, [{passphrase, "HUSH"}]}]}].)"}) {
    files.add(kTermsFile, text);
    EXPECT_FALSE(contains(refused(), "HUSH")) << text;
  }
}

TEST_F(ProtectionTest, DenialsInAdvancedConfigWork) {
  files.add(kTermsFile, R"([{rabbit, [{default_user_tags, []}, {loopback_users, [<<"guest">>]},
      {permit_deprecated_features, #{global_qos => false, ram_node_type => true}}]},
    {rabbitmq_management, [{disable_basic_auth, true}, {strict_transport_security, "max-age=1"},
                           {restrictions, [{operator_policy_changes, [{disabled, true}]}]}]},
    {rabbitmq_prometheus, [{authentication, [{enabled, true}]}]},
    {amqp_client, [{ssl_options, [{verify, verify_peer}, {versions, ['tlsv1.3']}]}]}].)");
  const auto s = make_settings(with("loopback_users = none\n"));
  EXPECT_EQ(s.access.default_user_tags, Words{});
  EXPECT_EQ(s.access.loopback_users, Words{"guest"});
  const auto p = make_protection_settings(loaded());
  EXPECT_EQ(p.restrictions.denied_features, std::set<std::string>{"global_qos"});
  EXPECT_TRUE(p.http_guard.passwords_refused && p.http_guard.operator_policies_locked);
  EXPECT_TRUE(p.http_guard.metrics_need_login);
  EXPECT_EQ(p.http_guard.security_headers, (Refusals{{"strict-transport-security", "max-age=1"}}));
  EXPECT_EQ(p.shovels.tls_options, (std::map<std::string, std::string>{{"verify", "verify_peer"},
                                                                       {"versions", "tlsv1.3"}}));
}

TEST_F(ProtectionTest, BothFilesDescribeTheSameResourceServers) {
  const auto from_keys = make_protection_settings(with(
      kWithTokens +
      "auth_oauth2.scope_prefix = ''\nauth_oauth2.additional_scopes_key = roles\n"
      "auth_oauth2.scope_aliases.1.alias = api://a.b\nauth_oauth2.scope_aliases.1.scope = x y\n"
      "auth_oauth2.resource_servers.1.id = dev\nauth_oauth2.resource_servers.prod.scope_prefix = "
      "p.\n"
      "auth_oauth2.resource_servers.prod.preferred_username_claims.1 = mail\n"));
  const OAuthSettings& tokens = *from_keys.oauth;
  ASSERT_EQ(tokens.resource_servers.size(), 2U);
  EXPECT_EQ(tokens.resource_servers[0],
            (ResourceServerSettings{"dev", "", "roles", {}, {{"api://a.b", "x y"}}}));
  EXPECT_EQ(tokens.resource_servers[1],
            (ResourceServerSettings{"prod", "p.", "roles", {"mail"}, {{"api://a.b", "x y"}}}));
  EXPECT_EQ(make_settings(loaded()).connections.initial_frame_max, 16384U);
  files.add(kTermsFile, R"([{rabbitmq_auth_backend_oauth2, [{scope_prefix, <<>>},
    {extra_scopes_source, <<"roles">>}, {scope_aliases, #{<<"api://a.b">> => [<<"x">>, <<"y">>]}},
    {key_config, [{signing_keys, #{<<"k">> => {pem_file, "/k"}}}]},
    {resource_servers, #{<<"dev">> => [], <<"prod">> => [{scope_prefix, <<"p.">>},
                                              {preferred_username_claims, [<<"mail">>]}]}}]}].)");
  EXPECT_EQ(*make_protection_settings(with("auth_backends.1 = oauth2\n")).oauth, tokens);
}

}  // namespace
}  // namespace warren::config
