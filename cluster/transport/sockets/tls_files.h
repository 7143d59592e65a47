#pragma once
// The operator's certificates for TLS between nodes, if they are set.

#include <functional>
#include <string>

#include "base/result.h"

namespace warren::transport {

/// PEM files. Each side shows its certificate and wants one of the other that `ca` signed. The name
/// in it is not compared: which node it is, the cookie's handshake proves, so `ca` is to sign for
/// this cluster alone.
struct TlsFiles {
  std::string ca, certificate, key;
  bool empty() const { return ca.empty() && certificate.empty() && key.empty(); }
};

/// As nodes and tools set them. Shape: `value_of` gets a variable's whole name; "" = it is not set.
TlsFiles tls_files(const std::function<std::string(const std::string&)>& value_of);

/// From now on every connection of this process uses these files. Empty: does nothing. Requires:
/// called before the first connection, once. Errors: invalid_argument naming the file and what is
/// wrong with it.
Result<void> use_tls(const TlsFiles& files);

// ---- for cluster/transport
/// Empty: the operator has set no certificates.
const TlsFiles& tls_in_use();
/// Errors: as use_tls().
Result<void> check_tls_files(const TlsFiles& files);

}  // namespace warren::transport
