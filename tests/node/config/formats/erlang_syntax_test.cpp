// The syntax of Erlang's terms and arguments, and the files of deployment tools that use it.

#include <boost/json/parse.hpp>
#include <map>
#include <utility>

#include "node/config/discovery.h"
#include "node/config/formats/encrypted.h"
#include "node/config/formats/erlang_terms.h"
#include "node/config/listing.h"
#include "node/config/protection_settings.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using ErlangSyntaxTest = ConfigFixture;
using TextPairs = std::vector<std::pair<std::string, std::string>>;
constexpr const char* kAdvancedPath = "/etc/rabbitmq/advanced.config";

std::vector<std::string> places_of(const std::vector<Listener>& listeners) {
  std::vector<std::string> out;
  out.reserve(listeners.size());
  for (const Listener& one : listeners) out.push_back(one.address + " " + std::to_string(one.port));
  return out;
}

TEST(TermSyntaxTest, EveryFormHasItsValue) {
  const TextPairs forms{
      {"16#7f", "127"},
      {"-2#1_01", "-5"},
      {"36#Zz", "1295"},
      {"16#FFFFFFFFFFFFFFFFFF", "4722366482869645213695"},
      {"1_000_000", "1000000"},
      {"+ 3", "3"},
      {"(4)", "4"},
      {"1.5e+3", "1.5e+3"},
      {"[$a, $\\n, $ , $%, $\\x41, $\xC3\xA9]", "[97,10,32,37,65,233]"},
      {R"("a" % note
          "b")",
       R"("ab")"},
      {R"("\101\x42\x{43}\s\^J\r\x{e9}")", "\"ABC \n\r\xC3\xA9\""},
      {"\"\"\"\n  a \"b\"\n   \\c\n  \"\"\"", "\"a \\\"b\\\"\n \\\\c\""},
      {R"(~"a\tb")", "<<\"a\tb\">>"},
      {R"(~S(a\b))", R"("a\\b")"},
      {R"(<<"a", 98, $c, "d"/utf8, 16#6566:16, 16#6867:16/little>>)", R"(<<"abcdefgh">>)"},
      {"<<233/utf8>>", "<<\"\xC3\xA9\">>"},
      {"<< >>", R"(<<"">>)"},
      {"<<1:3>>", "<<...>>"},
      {R"(#{a => 1, <<"b">> => #{}})", R"(#{a => 1,<<"b">> => #{}})"},
      {"[a | [b | []]]", "[a,b]"},
      {"[a | b]", "[a|b]"},
      {"fun lists:sort/1", "fun lists:sort/1"},
      {"caf\xC3\xA9", "'caf\xC3\xA9'"},
  };
  for (const auto& [text, shown] : forms) {
    const auto term = parse_term(text + ".", "f");
    ASSERT_TRUE(term) << text << ": " << term.error().text;
    EXPECT_EQ(show_term(*term), shown) << text;
  }
}

TEST(TermSyntaxTest, FaultsNameTheLine) {
  for (const std::string text : {"1#0", "37#1", "16#", "2#12", "#{a}", "#{a := 1}", "#a", "[a |]",
                                 "[a | b, c]", "<<a>>", "<<1 2>>", R"("\xZ")", R"("\x{110000}")",
                                 "~x\"a\"", "\"\"\" a\n\"\"\"", "60 * 1000", "fun a:b", "(1"}) {
    const auto term = parse_term("\n" + text + ".", "f");
    ASSERT_FALSE(term) << text;
    EXPECT_TRUE(term.error().text.starts_with("f:2: ")) << term.error().text;
  }
}

TEST(TermSyntaxTest, AMapCanBeEncrypted) {
  Encryption how;
  how.passphrase = "p";
  const auto sealed = encrypt_term(*parse_term("#{a => [1]}.", "f"), how);
  EXPECT_EQ(show_term(*decrypt_term(*sealed, how)), "#{a => [1]}");
}

TEST(SizeUnitsTest, KubernetesUnitsCountIn1024s) {
  int shift = 0;
  for (const std::string unit : {"Ki", "Mi", "Gi", "Ti", "Pi"})
    EXPECT_EQ(parse_size("3" + unit).value(), std::int64_t{3} << (shift += 10)) << unit;
}

TEST_F(ErlangSyntaxTest, AddressesAreTuples) {
  files.add(kAdvancedPath, R"([{kernel, [{inet_dist_use_interface, {16#fd00,0,0,0,0,0,0,16#1a}}]},
      {rabbit, [{tcp_listeners, [{{127,0,0,1}, 5673}, {"::1", 5674, inet6}, {auto, 5675}]},
                {default_user, [97, 98]}]},
      {rabbitmq_management, [{listener, [{ip, {10,0,0,1}}]}]}].)");
  const auto s = make_settings(loaded());
  EXPECT_EQ(s.cluster.dist_address, "fd00:0:0:0:0:0:0:1a");
  EXPECT_EQ(places_of(s.listeners),
            (std::vector<std::string>{"127.0.0.1 5673", "::1 5674", " 5675"}));
  EXPECT_EQ(s.http.address, "10.0.0.1");
  EXPECT_EQ(s.access.default_user, "ab");
  files.add(kAdvancedPath, "[{kernel, [{inet_dist_listen_options, [{ip, {10,0,0,2}}]}]}].");
  EXPECT_EQ(make_settings(loaded()).cluster.dist_address, "10.0.0.2");
  files.add(kAdvancedPath, "[{kernel, [{inet_dist_use_interface, {127,0,1}}]}].");
  EXPECT_TRUE(contains(refused(), "not an IP address"));
}

TEST_F(ErlangSyntaxTest, QuotesOfArgumentsBelongToTheTerm) {
  env["RABBITMQ_SERVER_START_ARGS"] =
      R"(-rabbitmq_management path_prefix "/mq" -rabbit tcp_listeners [{"127.0.0.1", 5673}] )"
      R"(default_user <<"1">> auth_mechanisms ['PLAIN'] default_vhost \"/a\" heartbeat "7" )"
      R"(cluster_name 'A b' load_definitions /etc/d.json -extra -rabbit x)";
  const auto s = make_settings(loaded());
  EXPECT_EQ(s.http.path_prefix, "/mq");
  EXPECT_EQ(places_of(s.listeners), std::vector<std::string>{"127.0.0.1 5673"});
  EXPECT_EQ(s.access.default_user, "1");
  EXPECT_EQ(s.access.mechanisms, std::vector<std::string>{"PLAIN"});
  EXPECT_EQ(s.access.default_vhost, "/a");
  EXPECT_EQ(s.connections.heartbeat_s, 7);
  EXPECT_EQ(s.cluster.name, "A b");
  EXPECT_EQ(s.definitions, std::vector<std::string>{"/etc/d.json"});
}

TEST_F(ErlangSyntaxTest, SetcookieIsTheCookieAndIsNotListed) {
  env["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] = "+S 1:1 -setcookie SE[CRET";
  EXPECT_EQ(make_settings(loaded()).cookie, "SE[CRET");
  env["RABBITMQ_CTL_ERL_ARGS"] = "-setcookie CRETE";
  const Config config = loaded();
  EXPECT_EQ(look_up(env, config.env(), "RABBITMQ_ERLANG_COOKIE"), "CRETE");
  for (const auto& row : list_settings(config))
    EXPECT_FALSE(contains(row.value, "CRET")) << row.key;
  env["RABBITMQ_ERLANG_COOKIE"] = "stronger";
  EXPECT_EQ(make_settings(loaded()).cookie, "stronger");
}

TEST_F(ErlangSyntaxTest, TheSettingsOfKollaAnsibleStartTheNode) {
  files.add("/etc/rabbitmq/rabbitmq-env.conf",
            "RABBITMQ_DIST_PORT=25672\nRABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=\"-proto_dist inet6_tcp "
            "-kernel inetrc '/etc/rabbitmq/erl_inetrc' +S 2:2 +sbwt none\"\n"
            "RABBITMQ_CTL_ERL_ARGS=\"-proto_dist inet6_tcp\"\n\nexport ERL_EPMD_PORT=4369\n"
            "export ERL_INETRC=/etc/rabbitmq/erl_inetrc\n");
  files.add(kAdvancedPath,
            "[{kernel, [{inet_dist_use_interface, {16#fd00,0,0,0,0,0,0,16#5}},\n"
            "{inet_dist_listen_min, 25672}, {inet_dist_listen_max, 25672}]}].");
  const auto s = make_settings(
      with("listeners.tcp.1 = fd00::5:5672\ncluster_partition_handling = pause_minority\n"
           "management.listener.ip = fd00::5\nmanagement.listener.port = 15673\n"
           "cluster_formation.classic_config.nodes.0 = rabbit@h\nprometheus.tcp.ip = fd00::5\n"));
  EXPECT_EQ(places_of(s.listeners), std::vector<std::string>{"fd00::5 5672"});
  EXPECT_EQ(s.http.address, "fd00::5");
  EXPECT_EQ(s.http.port, 15673);
}

TEST_F(ErlangSyntaxTest, StaticShovelsInBothForms) {
  files.add(kAdvancedPath, R"([{rabbitmq_shovel, [{topology, [{predeclared, true}]},
    {defaults, [{prefetch_count, 7}]}, {shovels, [
    {'a.b', [{source, [{protocol, amqp091}, {uris, ["amqp://"]}, {queue, <<"q">>},
                       {declarations, [{'queue.declare', [{queue, <<"q">>}, durable,
                           {arguments, [{<<"x-max-length">>, long, 5}]}]}]}]},
             {destination, [{uris, ["amqp://h"]}, {add_forward_headers, true},
                            {publish_fields, [{exchange, <<>>}, {routing_key, <<"r">>}]}]},
             {ack_mode, on_publish}, {reconnect_delay, 2.5}]},
    {old, [{sources, [{broker, "amqp://"}, {declarations, ['queue.declare']}]}, {queue, <<>>},
           {destinations, [{brokers, ["amqp://h"]}]}, {prefetch_count, 9},
           {publish_properties, [{delivery_mode, 2}]}]}]}]}].)");
  const Config config = loaded();
  const ShovelSettings s = make_protection_settings(config).shovels;
  EXPECT_TRUE(s.predeclared);
  EXPECT_EQ(boost::json::parse(s.static_shovels.at("a.b")), boost::json::parse(R"({
    "src-protocol":"amqp091","src-uri":["amqp://"],"src-queue":"q","src-prefetch-count":7,
    "src-declarations":[{"method":"queue.declare","queue":"q","durable":true,
                         "arguments":{"x-max-length":5}}],
    "dest-uri":["amqp://h"],"dest-add-forward-headers":true,"dest-queue":"r",
    "ack-mode":"on-publish","reconnect-delay":3,"src-predeclared":true,"dest-predeclared":true})"));
  EXPECT_EQ(boost::json::parse(s.static_shovels.at("old")), boost::json::parse(R"({
    "src-uri":"amqp://","src-queue":"","src-prefetch-count":9,"dest-uri":["amqp://h"],
    "src-declarations":[{"method":"queue.declare"}],"dest-publish-properties":{"delivery_mode":2},
    "src-predeclared":true,"dest-predeclared":true})"));
  EXPECT_TRUE(contains(config.warnings().back(), "rabbitmq_shovel is enabled"));
  for (const auto& row : list_settings(config)) EXPECT_FALSE(contains(row.value, "amqp://h"));
  files.add(kAdvancedPath, "[{rabbitmq_shovel, [{shovels, [{a, []}, {a, []}]}]}].");
  EXPECT_TRUE(contains(refused(), "two shovels named 'a'"));
}

TEST_F(ErlangSyntaxTest, TheNodesOwnNameGivesTheAddressType) {
  const auto kubernetes = [&](const std::string& name) {
    env["RABBITMQ_NODENAME"] = name;
    const Config config = with(
        "cluster_formation.peer_discovery_backend = k8s\n"
        "cluster_formation.target_cluster_size_hint = 3\n");
    EXPECT_EQ(make_settings(config).cluster.discovery, "k8s") << name;
    return kubernetes_settings(config);
  };
  const auto address = kubernetes("rabbit@10.1.2.3");
  EXPECT_TRUE(address.by_ip && !address.dashed && address.hostname_suffix.empty());
  const auto dashed = kubernetes("rabbit@10-1-2-3.shop.pod.cluster.local");
  EXPECT_TRUE(dashed.by_ip && dashed.dashed);
  EXPECT_EQ(dashed.hostname_suffix, ".shop.pod.cluster.local");
  const auto pod = kubernetes("rabbit@mq-5d8f7-x2k9b");
  EXPECT_TRUE(!pod.by_ip && pod.by_pod_name);
}

}  // namespace
}  // namespace warren::config
