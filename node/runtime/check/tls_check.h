#pragma once
// Loads certificates, keys and revocation lists as the ports and the outgoing connections would.

#include <set>
#include <string>

#include "base/net/certificates_in_use.h"
#include "node/config/client_tls.h"
#include "node/config/config.h"
#include "node/runtime/check/findings.h"

namespace warren::server {

class TlsCheck {
 public:
  /// Reads the files of the inter-node port and the revocation lists.
  TlsCheck(const config::Config& config, CheckFindings& findings);

  /// `prefix` begins the keys of the settings, such as `management.ssl.`.
  void add_port(const std::string& prefix);
  void add_client(const std::string& prefix, const config::ClientTls& tls);
  /// Warns about the certificates that have expired or expire soon. Call it last.
  void check_expiry();

 private:
  void load(const net::TlsOptions& options);
  bool can_make(const net::TlsOptions& options);

  const config::Config& config_;
  CheckFindings& findings_;
  std::set<net::CertificateFile> files_;
};

}  // namespace warren::server
