// What rabbitmq-diagnostics says of a node's host, compared with what RabbitMQ 3.10.8 printed.
#include "tests/node/ctl/harness.h"

namespace warren::ctl {
namespace {

class HostTest : public CtlTest {
 protected:
  Printed ask(const std::vector<std::string>& args) { return run(args, kDiagnostics); }
  void answer(const std::string& method, const char* text) { node_.on(method, {{}, json::parse(text), {}}); }
};

TEST_F(HostTest, ResolveHostname) {
  answer("resolve_hostname", R"({"hostname": "db", "addresses": ["10.0.0.1", "10.0.0.2"]})");
  const Printed printed = ask({"resolve_hostname", "db"});
  EXPECT_EQ(printed.out,
            "Asking node rabbit@localhost to resolve hostname db to IPv4 addresses...\n10.0.0.1\n10.0.0.2\n");
  EXPECT_EQ(node_.args_of("resolve_hostname").at("family"), "ipv4");
  EXPECT_TRUE(ask({"resolve_hostname", "db", "--address-family", "IPv6"}).out.find("to IPv6 addresses") !=
              std::string::npos);
  EXPECT_EQ(node_.args_of("resolve_hostname").at("family"), "ipv6");
  EXPECT_EQ(json::parse(ask({"resolve_hostname", "db", "--formatter", "json"}).out),
            json::parse(R"({"result": "ok", "node": "rabbit@localhost", "hostname": "db", "address_family": "IPv4",
                            "addresses": ["10.0.0.1", "10.0.0.2"]})"));
}

TEST_F(HostTest, ResolveHostnameWithoutANode) {
  const Printed printed = ask({"resolve_hostname", "127.0.0.1", "--offline"});
  EXPECT_EQ(printed.exit, 0) << printed.err;
  EXPECT_EQ(printed.out, "Resolving hostname 127.0.0.1 to IPv4 addresses...\n127.0.0.1\n");
  EXPECT_EQ(ask({"resolve_hostname", "127.0.0.1", "--offline", "-a", "ipv6"}).exit, 65);
  const Printed refused = ask({"resolve_hostname", "db", "--address-family", "any"});
  EXPECT_EQ(refused.exit, 65);
  EXPECT_TRUE(refused.err.starts_with("Error (argument validation): Bad argument: "
                                      "unsupported IP address family any. "
                                      "Valid values are: ipv4, ipv6\n"))
      << refused.err;
  EXPECT_EQ(node_.call_count(), 0u);
}

TEST_F(HostTest, Interfaces) {
  answer("list_network_interfaces", R"({"interfaces": {"eth0": {"flags": "up, running", "hwaddr": "2:FC:0:0:0:1",
      "addresses": [{"addr": "192.0.2.2", "netmask": "255.255.255.0", "broadaddr": "192.0.2.255"},
                    {"addr": "fd00::2", "netmask": "ffff::"}]},
      "ifb0": {"flags": "", "hwaddr": "", "addresses": []}}})");
  EXPECT_EQ(ask({"list_network_interfaces", "-q"}).out,
            "Interface eth0\n\nhwaddr: 2:FC:0:0:0:1\nnetmask: ffff::\naddr: fd00::2\nbroadaddr: 192.0.2.255\n"
            "netmask: 255.255.255.0\naddr: 192.0.2.2\nflags: up, running\n\n\nInterface ifb0\n\nflags: \n\n\n");
}

TEST_F(HostTest, Certificates) {
  answer("certificates", R"({"certificates": [{"node": "rabbit@localhost", "interface": "[::]", "port": 5671,
      "protocol": "amqp/ssl", "purpose": "AMQP over TLS", "certfile": "C\n", "cacertfile": "A\n"}]})");
  EXPECT_EQ(ask({"certificates", "-q"}).out,
            "[#{cacertfile => <<\"A\\n\">>,certfile => <<\"C\\n\">>,interface => <<\"[::]\">>,\n"
            "   node => rabbit@localhost,port => 5671,protocol => 'amqp/ssl',\n"
            "   purpose => <<\"AMQP over TLS\">>}]\n");
  answer("certificates", R"({"certificates": []})");
  EXPECT_EQ(ask({"certificates", "-q"}).out, "#{}\n");
}

TEST_F(HostTest, CipherSuitesAreOpenSsls) {
  answer("cipher_suites", R"({"lines": ["TLS_AES_256_GCM_SHA384"]})");
  EXPECT_EQ(ask({"cipher_suites", "--format", "OpenSSL"}).out,
            "Listing available cipher suites in OpenSSL format\nTLS_AES_256_GCM_SHA384\n");
  EXPECT_EQ(ask({"cipher_suites", "--format", "erlang"}).exit, 64);
  EXPECT_EQ(ask({"cipher_suites", "--format", "x"}).exit, 65);
}

TEST_F(HostTest, LoginAttempts) {
  node_.on("list_node_auth_attempt_stats");
  EXPECT_EQ(ask({"list_node_auth_attempt_stats", "-q"}).out,
            "Node rabbit@localhost reported no authentication attempt stats\n");
  const json::object row{{"remote_address", "127.0.0.1"}, {"username", "guest"},    {"protocol", "amqp091"},
                         {"auth_attempts", 3},            {"auth_attempts_failed", 2}, {"auth_attempts_succeeded", 1}};
  node_.on("list_node_auth_attempt_stats", {{row}});
  EXPECT_EQ(ask({"list_node_auth_attempt_stats", "-q"}).out,
            "protocol\tauth_attempts\tauth_attempts_failed\tauth_attempts_succeeded\namqp091\t3\t2\t1\n");
  EXPECT_EQ(ask({"list_node_auth_attempt_stats", "--by-source", "-s"}).out, "127.0.0.1\tguest\tamqp091\t3\t2\t1\n");
  EXPECT_EQ(json::parse(ask({"list_node_auth_attempt_stats", "--by-source", "--formatter", "json"}).out),
            (json::value{{"result", "ok"}, {"node", "rabbit@localhost"}, {"attempts", json::array{row}}}));
}

/// As RabbitMQ: one flat object a line, fields of tables as the text of their terms, no banner.
TEST_F(HostTest, OBS10_Events) {
  const json::value created = json::parse(R"({"event": "queue.created", "name": "q", "durable": false, "tags": ["a"],
      "arguments": [["x-max-length", "signedint", 5]], "timestamp_in_ms": 7})");
  node_.on("consume_event_stream", {{{{"event", created}}}});
  EXPECT_EQ(ask({"consume_event_stream", "-d", "3", "--pattern", "^queue"}).out,
            R"({"event":"queue.created","name":"q","durable":false,"tags":["a"],)"
            R"("arguments":["{<<\"x-max-length\">>,signedint,5}"],"timestamp_in_ms":7})" "\n");
  const json::object args = node_.args_of("consume_event_stream");
  EXPECT_EQ(args.at("duration_s"), 3);
  EXPECT_EQ(args.at("pattern"), "^queue");
}

TEST_F(HostTest, OBS10_LogLines) {
  node_.on("log_tail_stream", {{{{"line", "one"}}, {{"line", ""}}, {{"line", "two"}}}});
  EXPECT_EQ(ask({"log_tail_stream", "-d", "2"}).out,
            "Streaming logs from node rabbit@localhost for 2 seconds ...\none\n\ntwo\n");
  EXPECT_EQ(ask({"log_tail_stream"}).out, "Streaming logs from node rabbit@localhost ...\none\n\ntwo\n");
}

}  // namespace
}  // namespace warren::ctl
