// The hosts of the nodes in an Endpoints object.

#include "node/runtime/kubernetes.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

TEST(KubernetesEndpoints, ThePodsOfADeploymentHaveNoHostName) {
  constexpr const char* kEndpoints = R"({"subsets":[{"notReadyAddresses":[
      {"ip":"10.1.2.3","targetRef":{"kind":"Pod","name":"mq-5d8f7-x2k9b"}}]}]})";
  const auto host = [&](const config::KubernetesSettings& settings) {
    const auto hosts = hosts_of_endpoints(kEndpoints, settings);
    return hosts ? hosts->at(0) : "(refused)";
  };
  config::KubernetesSettings settings;
  EXPECT_EQ(host(settings), "(refused)");
  settings.by_pod_name = true;
  EXPECT_EQ(host(settings), "mq-5d8f7-x2k9b");
  settings.by_ip = true;
  EXPECT_EQ(host(settings), "10.1.2.3");
  settings.dashed = true;
  settings.hostname_suffix = ".shop.pod.cluster.local";
  EXPECT_EQ(host(settings), "10-1-2-3.shop.pod.cluster.local");
}

}  // namespace
}  // namespace warren::server
