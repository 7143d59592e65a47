#pragma once
// The TLS of connections between nodes and tools that gRPC does not carry. Private to
// cluster/transport.

#include "base/net/tls_context.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {

/// Requires, for a server: tls_in_use() is not empty.
inline net::TlsOptions inter_node_tls_options(net::TlsRole role) {
  const TlsFiles& files = tls_in_use();
  return {.role = role,
          .ca_file = files.ca,
          .cert_file = files.certificate,
          .key_file = files.key,
          .verify_peer = encryption_policy().verifies_certificates,
          .requires_certificate = true,
          .trusts_intermediates = true,
          .versions = {"tlsv1.3"}};
}

}  // namespace warren::transport
