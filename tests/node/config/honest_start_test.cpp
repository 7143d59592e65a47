// An unsupported setting is refused or reported at startup, and never silently treated differently.

#include <fmt/format.h>

#include <algorithm>

#include "node/config/discovery.h"
#include "node/config/listing.h"
#include "node/config/options/options.h"
#include "node/config/plugins.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using HonestStartTest = ConfigFixture;
using Names = std::vector<std::string>;

TEST_F(HonestStartTest, AnUnknownPeerDiscoveryStopsTheStart) {
  const std::string key = "cluster_formation.peer_discovery_backend = ";
  for (const char* name : {"foo", "consul", "rabbit_peer_discovery_etcd", "aws", "dns2"}) {
    const std::string text = refusal(key + name + "\n");
    EXPECT_TRUE(contains(text, name) && contains(text, "classic_config, dns, k8s and program") &&
                contains(text, "programs for AWS and Consul") && contains(text, "rabbitmq.conf:1"))
        << text;
  }
  EXPECT_TRUE(contains(refusal(key + "program\n"), "needs cluster_formation.program.command"));
  files.add("/etc/rabbitmq/advanced.config",
            "[{rabbit, [{cluster_formation, [{peer_discovery_backend, foo}]}]}].");
  conf("");
  EXPECT_TRUE(contains(refused(), "foo"));
}

TEST_F(HonestStartTest, PeerDiscoveryByAnyOfItsNames) {
  env["RABBITMQ_NODENAME"] = "rabbit@w-1";
  const auto discovery = [&](const std::string& name) {
    return make_settings(with("cluster_formation.peer_discovery_backend = " + name + "\n")).cluster;
  };
  EXPECT_EQ(make_settings(with("")).cluster.discovery, "classic_config");
  EXPECT_EQ(discovery("rabbit_peer_discovery_classic_config").discovery, "classic_config");
  EXPECT_EQ(discovery("rabbit_peer_discovery_dns").discovery, "dns");
  EXPECT_EQ(discovery("dns").discovery_retry_limit, 10);
  for (const char* name : {"k8s", "kubernetes", "rabbit_peer_discovery_k8s"}) {
    EXPECT_EQ(discovery(name).peers, (Names{"rabbit@w-0", "rabbit@w-1", "rabbit@w-2"}));
    EXPECT_EQ(discovery(name).discovery_retry_limit, kInfinity)
        << "pods wait for each other as long as it takes";
  }
  EXPECT_EQ(discovery("k8s\ncluster_formation.discovery_retry_limit = 3").discovery_retry_limit, 3);
}

/// The first pod of the list founds the cluster, and it is the same pod in every node's list.
TEST_F(HonestStartTest, PodsAreKnownByTheirNumbers) {
  const auto peers = [&](const std::string& self, const std::string& more) {
    env["RABBITMQ_NODENAME"] = self;
    return make_settings(with("cluster_formation.peer_discovery_backend = k8s\n" + more))
        .cluster.peers;
  };
  const std::string five = "cluster_formation.target_cluster_size_hint = 5\n";
  EXPECT_EQ(peers("rabbit@w-4", five),
            (Names{"rabbit@w-0", "rabbit@w-1", "rabbit@w-2", "rabbit@w-3", "rabbit@w-4"}));
  EXPECT_EQ(peers("rabbit@w-1.w.ns.svc.cluster.local",
                  "cluster_formation.target_cluster_size_hint = 1\n"),
            Names{"rabbit@w-0.w.ns.svc.cluster.local"});
  for (const char* self : {"rabbit@w-9", "rabbit@w-10", "rabbit@w-11"})
    EXPECT_EQ(peers(self, "cluster_formation.k8s.ordinal_start = 9\n"),
              (Names{"rabbit@w-9", "rabbit@w-10", "rabbit@w-11"}))
        << self;
  const std::string seed = "cluster_formation.k8s.seed_node = ";
  EXPECT_EQ(peers("rabbit@a.b.c", seed + "x\n"), Names{"rabbit@x.b.c"});
  EXPECT_EQ(peers("rabbit@w-1", seed + "rabbit@w-1\n"),
            (Names{"rabbit@w-1", "rabbit@w-0", "rabbit@w-2"}));
  for (const char* self :
       {"rabbit@host", "rabbit@web7f9c", "rabbit@10.0.0.1", "rabbit@-1", "rabbit@w-"}) {
    env["RABBITMQ_NODENAME"] = self;
    EXPECT_TRUE(contains(refusal("cluster_formation.peer_discovery_backend = k8s\n"), "seed_node"))
        << self;
  }
}

TEST_F(HonestStartTest, PodsWithoutNumbersAreAskedFor) {
  env["RABBITMQ_NODENAME"] = "rabbit@10.1.2.3";
  const auto config = with(
      "cluster_formation.peer_discovery_backend = k8s\ncluster_formation.target_cluster_size_hint "
      "= 3\n"
      "cluster_formation.k8s.address_type = ip\ncluster_formation.k8s.scheme = http\n"
      "cluster_formation.k8s.port = 8080\n");
  const auto cluster = make_settings(config).cluster;
  EXPECT_EQ(cluster.discovery, "k8s");
  EXPECT_EQ(cluster.discovery_retry_limit, kInfinity);
  EXPECT_TRUE(cluster.peers.empty());
  const auto kubernetes = kubernetes_settings(config);
  EXPECT_TRUE(kubernetes.by_ip && !kubernetes.tls);
  EXPECT_EQ(kubernetes.port, 8080);
  EXPECT_EQ(kubernetes.service, "rabbitmq");
}

TEST_F(HonestStartTest, TheClusterOperatorsKeysAreTaken) {
  env["RABBITMQ_NODENAME"] = "rabbit@w-3";
  const auto config = with(
      "cluster_formation.peer_discovery_backend = rabbit_peer_discovery_k8s\n"
      "cluster_formation.k8s.host = kubernetes.default\ncluster_formation.k8s.address_type = "
      "hostname\n"
      "cluster_formation.k8s.ordinal_start = 2\ncluster_formation.target_cluster_size_hint = 3\n");
  EXPECT_EQ(make_settings(config).cluster.peers, (Names{"rabbit@w-2", "rabbit@w-3", "rabbit@w-4"}));
  EXPECT_TRUE(config.warnings().empty()) << config.warnings()[0];
  EXPECT_TRUE(contains(refusal("cluster_formation.k8s.ordinal_strat = 2\n"), "did you mean"));
}

TEST_F(HonestStartTest, ABrokenListOfPluginsStopsTheStart) {
  const std::string file = "/etc/rabbitmq/enabled_plugins";
  for (const char* bad :
       {"[rabbitmq_management]", "rabbitmq_management.", "[rabbitmq_management,rabbitmq_shovel",
        "[rabbitmq_management rabbitmq_shovel].", "[\"rabbitmq_management\"]."}) {
    files.add(file, bad);
    EXPECT_TRUE(contains(refused(), file + ": ")) << bad;
  }
  for (const char* good :
       {"", "[].", "[rabbitmq_management].\r\n", "\xEF\xBB\xBF[rabbitmq_management]."}) {
    files.add(file, good);
    EXPECT_TRUE(load()) << good;
  }
  files.add(file, "broken");
  env["RABBITMQ_ENABLED_PLUGINS"] = "rabbitmq_management";
  EXPECT_TRUE(load()) << "the variable stands for the file";
}

TEST_F(HonestStartTest, SettingsWithoutEffectAreInOnePlace) {
  files.add("/etc/rabbitmq/enabled_plugins", "[rabbitmq_management,rabbitmq_top,my_plugin].");
  files.add("/etc/rabbitmq/advanced.config", "[{kernel, [{dist_nodelay, true}]}].");
  env["RABBITMQ_IO_THREAD_POOL_SIZE"] = "64";
  const auto config = with("num_acceptors.tcp = 20\ntracing.y = 5\ntracing.x = 1\n");
  const auto& lines = config.warnings();
  ASSERT_EQ(lines.size(), 7u);
  EXPECT_TRUE(contains(lines[0], "6 of the settings have no effect here:"));
  for (const char* part : {"IO_THREAD_POOL_SIZE: ", "num_acceptors.tcp", "tracing.*", "kernel",
                           "plugin my_plugin", "plugin rabbitmq_top"}) {
    EXPECT_TRUE(std::any_of(lines.begin(), lines.end(), [&](const auto& line) {
      return contains(line, part);
    })) << part;
  }
}

TEST_F(HonestStartTest, OurOwnSettingsWithoutEffectAreTakenAndTold) {
  const std::string page = configuration_page();
  std::size_t idle = 0;
  for (const auto& spec : warren_options()) {
    const bool accepted = spec.state == OptionState::accepted;
    EXPECT_EQ(contains(page, "`" + std::string(spec.key) + "`"), !accepted) << spec.key;
    if (!accepted) continue;
    ++idle;
    const auto config = with(fmt::format("{} = {}\n", spec.key, spec.default_text));
    ASSERT_EQ(config.warnings().size(), 2u) << spec.key;
    EXPECT_TRUE(contains(config.warnings()[0], "have no effect here"));
    EXPECT_TRUE(contains(config.warnings()[1], spec.key));
  }
  EXPECT_GT(idle, 0u);
}

TEST_F(HonestStartTest, AWeakerConfirmIsSaidToMeanAMajoritysDiscs) {
  for (const char* weak : {"leader", "majority-memory"}) {
    const auto lines = with(fmt::format("warren.confirm_after = {}\n", weak)).warnings();
    ASSERT_EQ(lines.size(), 2u);
    EXPECT_TRUE(contains(lines[1], "means majority-disc"));
  }
  for (const char* kept : {"majority-disc", "all-disc"})
    EXPECT_TRUE(with(fmt::format("warren.confirm_after = {}\n", kept)).warnings().empty());
}

TEST_F(HonestStartTest, AddressesOfKubernetesServicesAreNoSettings) {
  for (const auto& [name, value] :
       std::vector<std::pair<std::string, std::string>>{{"SERVICE_HOST", "10.0.0.1"},
                                                        {"SERVICE_PORT", "5672"},
                                                        {"SERVICE_PORT_AMQP", "5672"},
                                                        {"PORT", "tcp://10.0.0.1:5672"},
                                                        {"PORT_5672_TCP", "tcp://10.0.0.1:5672"},
                                                        {"PORT_5672_TCP_PROTO", "tcp"},
                                                        {"PORT_5672_TCP_PORT", "5672"},
                                                        {"PORT_5672_TCP_ADDR", "10.0.0.1"},
                                                        {"NODE_PORT", "tcp://10.0.0.1:25672"},
                                                        {"DIST_PORT", "tcp://10.0.0.1:25672"}}) {
    env["RABBITMQ_" + name] = value;
  }
  const auto config = loaded();
  ASSERT_EQ(config.warnings().size(), 1u);
  EXPECT_TRUE(contains(config.warnings()[0], "RABBITMQ_PORT_5672_TCP_ADDR"));
  EXPECT_EQ(make_settings(config).listeners.at(0).port, 5672);
}

TEST_F(HonestStartTest, FilesOfOtherSystemsAreRead) {
  std::string wide = "\xFF\xFE";
  for (const char c : std::string("heartbeat = 5\r\nchannel_max = 7\r\n")) wide += {c, '\0'};
  EXPECT_EQ(with(wide).get_int("channel_max"), 7);
  EXPECT_EQ(with("heartbeat = 5\rchannel_max = 8\r").get_int("channel_max"), 8);
  EXPECT_TRUE(contains(refusal(std::string("heartbeat = 5\n\0\0", 16)), "rabbitmq.conf"));
}

TEST(PluginsTest, EachPluginSaysWhatIsMissing) {
  EXPECT_TRUE(plugins_without_effect({"rabbitmq_management", "rabbitmq_event_exchange"}).empty());
  const auto lines = plugins_without_effect({"rabbitmq_top", "rabbitmq_managment"});
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_TRUE(contains(lines[0], "rabbitmq_managment: this server does not know"));
  EXPECT_TRUE(contains(lines[1], "rabbitmq_top: there are no Erlang processes"));
}

}  // namespace
}  // namespace warren::config
