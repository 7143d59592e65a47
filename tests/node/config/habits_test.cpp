// Variables and files in the forms that container images, guides and other tools produce.

#include "node/config/erl_args.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using HabitsTest = ConfigFixture;

TEST_F(HabitsTest, SettingsOfErlangsCommandLineAreTheStrongest) {
  env["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] =
      "-rabbit consumer_timeout 7200000 channel_max 64 +S 4:4 +A 8 -kernel shell_history enabled "
      "-rabbit default_user '<<\"kevin\">>' -setcookie secret";
  files.add("/etc/rabbitmq/advanced.config", "[{rabbit, [{channel_max, 5}]}].");
  const auto config = with("channel_max = 100\nheartbeat = 33\n");
  const auto s = make_settings(config);
  EXPECT_EQ(s.queues.consumer_timeout_ms, 7200000);
  EXPECT_EQ(s.connections.channel_max, 64);
  EXPECT_EQ(s.connections.heartbeat_s, 33);
  EXPECT_EQ(s.access.default_user, "kevin");
  ASSERT_EQ(config.warnings().size(), 4u);
  for (const auto& line : config.warnings()) EXPECT_FALSE(contains(line, "secret")) << line;
  for (const char* bad : {"-rabbit channel_max", "-rabbit channel_max many", "-rabbit hearbeat 1",
                          "-rabbit channel_max '1", "-rabbit", "-rabbit channel_max [1"}) {
    env["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] = bad;
    EXPECT_TRUE(contains(refused(), "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS")) << bad;
  }
}

TEST_F(HabitsTest, AListenerOfTheFileCountsBeforeTheVariable) {
  env["RABBITMQ_NODE_PORT"] = "5680";
  EXPECT_EQ(make_settings(with("")).listeners.at(0).port, 5680);
  const auto config = with("listeners.tcp.default = 5690\n");
  ASSERT_EQ(make_settings(config).listeners.size(), 1u);
  EXPECT_EQ(make_settings(config).listeners[0].port, 5690);
  ASSERT_EQ(config.warnings().size(), 1u);
  EXPECT_TRUE(contains(config.warnings()[0], "listeners.tcp.default"));
  EXPECT_TRUE(make_settings(with("listeners.tcp = none\n")).listeners.empty());
}

TEST_F(HabitsTest, VariablesOfOldImagesMeanWhatTheyMeant) {
  files.add("/run/secrets/pass", "s3cret\n");
  env["RABBITMQ_DEFAULT_PASS_FILE"] = "/run/secrets/pass";
  env["RABBITMQ_SSL_CERTFILE"] = "/tls/cert.pem";
  env["RABBITMQ_SSL_KEYFILE"] = "/tls/key.pem";
  env["RABBITMQ_SSL_CACERTFILE"] = "/tls/ca.pem";
  env["RABBITMQ_SSL_VERIFY"] = "verify_peer";
  env["RABBITMQ_SSL_FAIL_IF_NO_PEER_CERT"] = "true";
  for (const auto& [value, relative] :
       std::vector<std::pair<std::string, double>>{{"0.3", 0.3}, {"30%", 0.3}}) {
    env["RABBITMQ_VM_MEMORY_HIGH_WATERMARK"] = value;
    const auto config = loaded();
    const auto s = make_settings(config);
    EXPECT_EQ(s.access.default_pass, "s3cret");
    EXPECT_EQ(s.listeners.size(), 2u);
    EXPECT_EQ(s.tls.cert_file, "/tls/cert.pem");
    EXPECT_TRUE(s.tls.verify_peer && s.tls.fail_if_no_peer_cert);
    EXPECT_DOUBLE_EQ(s.alarms.memory_relative, relative);
    EXPECT_TRUE(config.warnings().empty()) << config.warnings()[0];
  }
  env["RABBITMQ_VM_MEMORY_HIGH_WATERMARK"] = "512MiB";
  EXPECT_EQ(make_settings(loaded()).alarms.memory_absolute, 512 << 20);
  env["RABBITMQ_DEFAULT_PASS_FILE"] = "/run/secrets/none";
  EXPECT_TRUE(contains(refused(), "RABBITMQ_DEFAULT_PASS_FILE"));
}

/// From templates of Chef, Puppet, OpenStack and old guides; 3.10.8 starts with each.
TEST_F(HabitsTest, OldFilesOfTermsStartTheNode) {
  const std::string file = "/etc/rabbitmq/advanced.config";
  for (const char* setting :
       {("{tcp_listen_options, [binary, {packet, raw}, {reuseaddr, true}, {backlog, 128}, "
         "{nodelay, true}, {exit_on_close, false}]}"),
        "{error_logger, tty}", "{sasl_error_logger, false}", "{channel_operation_timeout, 15000}",
        "{mnesia_table_loading_timeout, 30000}",
        "{cluster_partition_handling, {pause_if_all_down, ['rabbit@localhost'], autoheal}}",
        "{frame_max, 0}",
        "{cluster_formation, [{peer_discovery_backend, rabbit_peer_discovery_classic_config}]}",
        "{ssl_apps, [asn1, crypto, public_key, ssl]}", "{msg_store_shutdown_timeout, 600000}",
        "{track_auth_attempt_source, true}", "{collect_statistics_interval, 0}",
        "{some_setting_of_a_plugin, [{a, 1}]}"}) {
    files.add(file, std::string("[{rabbit, [") + setting + "]}].");
    EXPECT_TRUE(load()) << setting << ": " << load().error().text;
  }
  files.add(file, "[{rabbit, [{zzz_unheard_of, 5}]}].");
  EXPECT_TRUE(contains(loaded().warnings().back(), "zzz_unheard_of is not known here"));
  files.add(file, "[{rabbit, [{log_root, \"/logs\"}]}].");
  EXPECT_EQ(loaded().get_string("log.dir"), "/logs");
  files.add(file, "[{rabbit, [{frame_max, 0}]}].");
  EXPECT_EQ(make_settings(loaded()).connections.frame_max, 128u << 20);
  files.add(file,
            "[{rabbitmq_management, [{listener, [{port, 15999}, {ip, \"127.0.0.1\"}, "
            "{cowboy_opts, [{idle_timeout, 120000}]}]}]}].");
  EXPECT_EQ(make_settings(loaded()).http.port, 15999);
  files.add(file,
            "[{rabbitmq_management, [{listener, [{port, 15671}, {ssl, true}, {ssl_opts, "
            "[{certfile, \"/c\"}, "
            "{keyfile, \"/k\"}]}]}]}].");
  const auto s = make_settings(loaded());
  EXPECT_EQ(s.http.tls_port, 15671);
  EXPECT_FALSE(s.http.port) << "no port in the clear beside it";
  EXPECT_EQ(s.http.tls.cert_file, "/c");
}

/// As Chef's and OpenStack's templates write them: firewalls are open for these ports.
TEST_F(HabitsTest, NodesMeetWhereOldFilesSay) {
  const std::string file = "/etc/rabbitmq/rabbitmq.config";
  files.add(
      file,
      "[{kernel, [{inet_dist_listen_min, 41055}, {inet_dist_listen_max, 41055}, {net_ticktime, "
      "10},\n"
      "{inet_dist_use_interface, {127,0,0,1}}]},\n"
      "{rabbit, [{log, [{categories, [{connection, [{level, error}]}]}]}, {cluster_formation,\n"
      "[{peer_discovery_backend, rabbit_peer_discovery_dns}, {peer_discovery_dns, [{hostname, "
      "\"seed\"}]}]}]}].");
  const auto s = make_settings(loaded());
  EXPECT_EQ(s.cluster.dist_port, 41055);
  EXPECT_EQ(s.cluster.dist_address, "127.0.0.1");
  EXPECT_EQ(s.cluster.net_ticktime_ms, 10'000);
  EXPECT_EQ(s.cluster.dns_hostname, "seed");
  EXPECT_EQ(s.logs.areas[static_cast<std::size_t>(LogArea::connection)], LogLevel::error);
  env["RABBITMQ_SERVER_ERL_ARGS"] = "-kernel inet_dist_listen_min 41060";
  EXPECT_EQ(make_settings(loaded()).cluster.dist_port, 41060);
}

TEST_F(HabitsTest, TheManagementPortTakesTheServersCertificate) {
  files.add("/etc/rabbitmq/rabbitmq.config",
            "[{rabbitmq_management, [{listener, [{port, 15671}, {ssl, true}]}]},\n"
            " {rabbit, [{ssl_options, [{cacertfile, \"/a\"}, {certfile, \"/b\"}, {keyfile, "
            "\"/c\"}]}]}].");
  const auto s = make_settings(loaded());
  EXPECT_EQ(s.http.tls_port, 15671);
  EXPECT_EQ(s.http.tls.cert_file, "/b");
  EXPECT_EQ(s.http.tls.key_file, "/c");
}

TEST_F(HabitsTest, KeysOfAllReleasesStartTheNode) {
  for (const char* line :
       {"ssl_options = none", "tcp_listen_options = none", "ssl_options.crl_check = false",
        "ssl_options.fail_if_no_peer_cert = true", "tcp_listen_options.backlog = 100000",
        "collect_statistics_interval = 0", "log.exchange.formatter.time_format = rfc3339_T",
        "log.syslog.formatter.single_line = on", "definitions.import_backend = local",
        "cluster_formation.peer_discovery_backend = classic",
        "amqp_client.ssl_options.verify = verify_peer",
        "message_interceptors.outgoing.timestamp.enabled = true"})
    EXPECT_TRUE(contains(refusal(std::string(line) + "\nno.such.key = 1\n"), "no.such.key"))
        << line;
  EXPECT_TRUE(contains(refusal("ssl_options.crl_check = peer\n"), "crl_check"))
      << "certificates that are revoked would be let in";
}

TEST_F(HabitsTest, ANumberOutOfRangeBecomesTheNearestOneWithAWarning) {
  const Config config = with("ssl_handshake_timeout = 1h\nframe_max = 100\nchannel_max = 65536\n");
  EXPECT_EQ(config.get_int("ssl_handshake_timeout"), 600'000);
  EXPECT_EQ(config.get_int("frame_max"), 4'096);
  EXPECT_EQ(config.get_int("channel_max"), 65'535);
  ASSERT_EQ(config.warnings().size(), 3U);
  EXPECT_TRUE(
      contains(config.warnings()[0],
               "conf:1: ssl_handshake_timeout = 1h is out of range, so the node uses 600000 ms"));
}

TEST_F(HabitsTest, AnAddressOrAProtectionIsNotReplaced) {
  for (const char* line :
       {"management.tcp.port = 65536", "stream.advertised_port = 0", "ssl_options.depth = 256",
        "credential_validator.min_length = 2000", "mqtt.ssl_cert_login_san_index = 256",
        "net_ticktime = 0", "disk_free_limit.relative = 101", "warren.suspect_min = 0"})
    EXPECT_TRUE(contains(refusal(line), "out of range")) << line;
}

TEST_F(HabitsTest, RareSettingsOfRabbitMqStartTheNode) {
  const Config config = with(
      "mqtt.prefetch = 0\nlog.syslog.facility = clock\nstomp.tcp_listen_options.buffer = 4096\n"
      "credentials_obfuscation.hash = sha512\n");
  EXPECT_EQ(config.get_int("mqtt.prefetch"), 0);
  EXPECT_EQ(config.get_string("log.syslog.facility"), "clock");
  EXPECT_TRUE(contains(refusal("stomp.tcp_listen_options.recbuff = 4096"), "did you mean"));
}

}  // namespace
}  // namespace warren::config
