#pragma once
// Finds out when the certificates that the node uses expire. Owner: one thread at a time, which may
// wait for the disc.

#include <set>
#include <string>

#include "base/clock.h"
#include "base/net/certificates_in_use.h"

namespace warren::server {

struct CertificateExpiry {
  std::string path, subject;
  Millis wall_ms{0};
  auto operator<=>(const CertificateExpiry&) const = default;
};

class ExpiryReader {
 public:
  /// Reads these files and those of the inter-node port. An unreadable file gives no result.
  std::set<CertificateExpiry> read(std::set<net::CertificateFile> files);

 private:
  /// The last usable contents, which the inter-node port keeps after a faulty renewal.
  std::set<net::CertificateFile> inter_node_;
};

}  // namespace warren::server
