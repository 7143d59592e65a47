// advanced.config: terms, and their names in rabbitmq.conf.

#include "node/config/advanced.h"

#include <gtest/gtest.h>

#include "node/config/formats/encrypted.h"
#include "node/config/formats/erlang_terms.h"
#include "node/config/settings.h"

namespace warren::config {
namespace {

Settings settings_of(const std::string& advanced, const std::string& conf = "") {
  MemoryFiles files;
  files.add("/etc/rabbitmq/advanced.config", advanced);
  if (!conf.empty()) files.add("/etc/rabbitmq/rabbitmq.conf", conf);
  HostInfo host;
  host.short_name = "h";
  host.home = "/home/k";
  auto node = resolve_node_env({}, files, host);
  EXPECT_TRUE(node.has_value());
  auto config = load_config({}, files, node.value());
  EXPECT_TRUE(config.has_value()) << (config ? "" : config.error().text);
  return make_settings(config ? config.value() : Config{});
}

std::string refusal(const std::string& text) {
  auto parsed = parse_advanced(text, "a.config");
  EXPECT_FALSE(parsed.has_value()) << text;
  return parsed ? "" : parsed.error().text;
}

/// Both values were made by `rabbitmqctl encode` of RabbitMQ 3.10.8 with the passphrase "pass".
TEST(EncryptedTest, ReadsWhatRabbitMQEncrypted) {
  const std::string mild = R"({encrypted, <<"0YfC0Fts7l7qQXF1K6zUCF6yifSvt1+ny7MJ1MxTxukOFU7kM4ckOSl17TTV/uUe">>})";
  const std::string strong = R"({encrypted, <<"qXaT/tQkXvEbXr2bdMcCM4Z2dIFzvPYJmClDsmc6bDT37jUOQ2m05f8a58oEFqX7">>})";
  EXPECT_EQ(settings_of("[{rabbit, [{default_pass, " + mild + R"(}, {config_entry_decoder, [{passphrase, <<"pass">>}]}]}].)")
                .access.default_pass,
            "secret");
  EXPECT_EQ(settings_of("[{rabbit, [{config_entry_decoder, [{passphrase, <<\"pass\">>}, {cipher, aes_256_cbc}, {hash, sha512}, "
                        "{iterations, 1000}]}, {default_pass, " + strong + "}]}].")
                .access.default_pass,
            "secret");
  EXPECT_NE(refusal("[{rabbit, [{default_pass, " + mild + "}]}].").find("config_entry_decoder"), std::string::npos);
  EXPECT_NE(refusal("[{rabbit, [{default_pass, " + mild + R"(}, {config_entry_decoder, [{passphrase, <<"no">>}]}]}].)")
                .find("passphrase correct"),
            std::string::npos);
  const std::string typo = refusal("[{rabbit, [{default_password, " + mild + R"(}, {config_entry_decoder, [{passphrase, <<"pass">>}]}]}].)");
  EXPECT_EQ(typo.find("secret"), std::string::npos) << typo;
}

TEST(EncryptedTest, EveryTermComesBack) {
  Encryption how;
  how.passphrase = "p";
  for (const std::string text : {"atom", "'an atom'", "<<\"bytes\">>", "\"text\"", "[]", "-7", "4000", "5000000000", "-9000000000000", "[{a,1},{b,[<<>>]}]"}) {
    for (const std::string& cipher : encryption_ciphers()) {
      how.cipher = cipher;
      const auto term = parse_term(text + ".", "t");
      const auto sealed = encrypt_term(term.value(), how);
      ASSERT_TRUE(sealed.has_value()) << text;
      const auto plain = decrypt_term(*sealed, how);
      ASSERT_TRUE(plain.has_value()) << text;
      EXPECT_EQ(show_term(*plain), show_term(term.value()));
      EXPECT_FALSE(decrypt_term(sealed->substr(4), how).has_value());
    }
  }
  how.cipher = "rot13";
  EXPECT_FALSE(encrypt_term(Term{}, how).has_value());
}

TEST(SetEnvTest, ChangesWhatMayChangeWhileTheNodeRuns) {
  const auto set = [](Config from, const char* key, const char* value) {
    auto changed = with_env(std::move(from), key, value);
    EXPECT_TRUE(changed.has_value()) << changed.error().text;
    return changed ? std::move(changed.value()) : Config{};
  };
  Config config = set(Config{}, "consumer_timeout", "36000000");
  EXPECT_EQ(make_settings(config).queues.consumer_timeout_ms, 36'000'000);
  EXPECT_EQ(make_settings(set(config, "consumer_timeout", "undefined")).queues.consumer_timeout_ms, kInfinity);
  config = set(config, "loopback_users", "[]");
  EXPECT_TRUE(make_settings(config).access.loopback_users.empty());
  config = set(config, "loopback_users", "[<<\"guest\">>, <<\"a.b\">>]");
  EXPECT_EQ(make_settings(config).access.loopback_users, (std::vector<std::string>{"a.b", "guest"}));
  EXPECT_EQ(make_settings(set(config, "queue_master_locator", "'min-masters'")).queues.leader_locator, "min-masters");
}

TEST(SetEnvTest, SaysWhatElseToDo) {
  const auto refusal = [](const char* key, const char* value) {
    const auto changed = with_env(Config{}, key, value);
    return changed ? "" : changed.error().text;
  };
  EXPECT_NE(refusal("tcp_listeners", "[5673]").find("restart"), std::string::npos);
  EXPECT_NE(refusal("disk_free_limit", "1000").find("rabbitmqctl set_disk_free_limit"), std::string::npos);
  EXPECT_NE(refusal("hipe_compile", "true").find("no effect"), std::string::npos);
  EXPECT_NE(refusal("channel_max", "70000").find("65535"), std::string::npos);
  EXPECT_NE(refusal("chanel_max", "7"), "");
  EXPECT_NE(refusal("channel_max", "7}, {frame_max"), "") << "one setting, not a file of them";
}

TEST(ErlangTermsTest, ReadsEveryKindAndShowsItAgain) {
  const std::string text = R"([{a,'B c',"d\"e",<<"f">>},-12,1.5e3,[],{}])";
  auto term = parse_term(" % comment\n" + text + " . % end\n", "f");
  ASSERT_TRUE(term.has_value()) << term.error().text;
  EXPECT_EQ(show_term(term.value()), R"([{a,'B c',"d\"e",<<"f">>},-12,1.5e3,[],{}])");
  EXPECT_EQ(term.value().items[0].line, 2);
}

TEST(ErlangTermsTest, RefusesWhatIsNoTerm) {
  for (const char* bad : {"", "[", "[a", "[a,]", "[a] ", "[a]. [b].", "{a b}.", "\"abc.", "Var.",
                          "<<1,>>.", "-.", "a,b."}) {
    EXPECT_FALSE(parse_term(bad, "f").has_value()) << bad;
  }
  EXPECT_FALSE(parse_term(std::string(100000, '['), "f").has_value());
}

TEST(AdvancedTest, CommonSettings) {
  const auto s = settings_of(R"(
    %% an example
    [{rabbit, [{tcp_listeners, [5673, {"127.0.0.1", 5674}]},
               {heartbeat, 30},
               {default_user, <<"kevin">>},
               {default_permissions, [<<"a">>, <<"b">>, <<"c">>]},
               {default_user_tags, [monitoring]},
               {loopback_users, []},
               {vm_memory_high_watermark, {absolute, "2GB"}},
               {disk_free_limit, {mem_relative, 1.5}},
               {connection_max, infinity},
               {consumer_timeout, undefined},
               {auth_mechanisms, ['PLAIN', 'EXTERNAL']},
               {cluster_nodes, {['rabbit@a', 'rabbit@b'], ram}},
               {tcp_listen_options, [binary, {backlog, 256}, {nodelay, false}, {linger, {true, 0}}]},
               {log_levels, [{connection, error}]},
               {default_consumer_prefetch, {false, 3}},
               {queue_master_locator, <<"min-masters">>},
               {channel_tick_interval, 300}]},
     {rabbitmq_management, [{listener, [{port, 15999}]}]},
     {kernel, [{net_ticktime, 60}]}].)");
  ASSERT_EQ(s.listeners.size(), 2u);
  EXPECT_EQ(s.listeners[1].address, "127.0.0.1");
  EXPECT_EQ(s.listeners[1].port, 5674);
  EXPECT_EQ(s.connections.heartbeat_s, 30);
  EXPECT_EQ(s.access.default_user, "kevin");
  EXPECT_EQ(s.access.default_write, "b");
  EXPECT_EQ(s.access.default_user_tags, std::vector<std::string>{"monitoring"});
  EXPECT_TRUE(s.access.loopback_users.empty());
  EXPECT_EQ(s.alarms.memory_absolute, 2'000'000'000);
  EXPECT_EQ(s.alarms.disk_relative, 1.5);
  EXPECT_EQ(s.queues.consumer_timeout_ms, kInfinity);
  EXPECT_EQ(s.access.mechanisms, (std::vector<std::string>{"PLAIN", "EXTERNAL"}));
  EXPECT_EQ(s.cluster.peers, (std::vector<std::string>{"rabbit@a", "rabbit@b"}));
  EXPECT_TRUE(s.cluster.ram_node);
  EXPECT_EQ(s.sockets.backlog, 256);
  EXPECT_FALSE(s.sockets.nodelay);
  EXPECT_EQ(s.logs.areas[static_cast<std::size_t>(LogArea::connection)], LogLevel::error);
  EXPECT_EQ(s.queues.default_consumer_prefetch, 3);
  EXPECT_EQ(s.queues.leader_locator, "min-masters");
  EXPECT_EQ(s.http.port, 15999);
}

TEST(AdvancedTest, StandsAboveRabbitmqConfAndReplacesLists) {
  const auto s = settings_of("[{rabbit,[{tcp_listeners,[5673]},{heartbeat,10}]}].",
                             "listeners.tcp.default = 5690\nheartbeat = 20\nchannel_max = 5\n");
  ASSERT_EQ(s.listeners.size(), 1u);
  EXPECT_EQ(s.listeners[0].port, 5673);
  EXPECT_EQ(s.connections.heartbeat_s, 10);
  EXPECT_EQ(s.connections.channel_max, 5);
}

TEST(AdvancedTest, RefusalsNameFileAndLine) {
  EXPECT_NE(refusal("[{rabbit,\n[{hearbeat, 5}]}].").find("a.config:2"), std::string::npos);
  EXPECT_NE(refusal("[{rabbit,[{hearbeat, 5}]}].").find("heartbeat"), std::string::npos);
  EXPECT_NE(refusal("[{rabbit,[{heartbeat,{a,b}}]}].").find("heartbeat"), std::string::npos);
  EXPECT_NE(refusal("{rabbit,[]}.").find("list of applications"), std::string::npos);
  EXPECT_NE(refusal("[{rabbit,[{auth_backends,[{a,[b,c]}]}]}].").find("a.config:1"), std::string::npos);
}

}  // namespace
}  // namespace warren::config
