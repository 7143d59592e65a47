#pragma once
// Applies a node's settings for the encryption of its inter-node port. Owner: the node's start.

#include "base/log.h"
#include "base/result.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/tls_files.h"
#include "node/config/node_env.h"

namespace warren::server {

/// Errors: as transport::configure_encryption().
inline Result<void> set_up_link_encryption(const config::NodeEnv& node, Logger& log) {
  const auto environment = config::process_environment();
  const auto value_of = [&](const std::string& name) {
    return config::look_up(environment, node, name).value_or("");
  };
  if (auto configured = transport::configure_encryption(value_of); !configured) return configured;
  const transport::EncryptionPolicy policy = transport::encryption_policy();
  if (policy.verifies_certificates)
    log.info(LogArea::cluster,
             "connections of other nodes and of the tools must use TLS, certificate {}",
             transport::tls_in_use().certificate);
  else if (!transport::tls_in_use().empty())
    log.warning(LogArea::cluster,
                "other nodes and the tools need no certificate (RABBITMQ_CLUSTER_TLS_VERIFY)");
  else if (policy.mode == transport::EncryptionMode::off)
    log.info(LogArea::cluster, "encryption between nodes is off (RABBITMQ_CLUSTER_ENCRYPTION)");
  return {};
}

}  // namespace warren::server
