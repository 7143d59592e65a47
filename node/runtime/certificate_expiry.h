#pragma once
// Finds out when the certificates that the node uses expire. Owner: one thread at a time, which may
// wait for the disc.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/net/certificates_in_use.h"

namespace warren::server {

struct CertificateExpiry {
  std::string path, subject;
  Millis wall_ms{0};
  /// The warning begins 30 days before the expiry, but not before the last quarter of the validity.
  /// Automatic renewals usually happen when a third is left.
  Millis warn_from_ms{0};
  std::string ldap_name{};  ///< the subject in the form of RFC 2253
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated comparison uses a literal 0.
  auto operator<=>(const CertificateExpiry&) const = default;
};

class ExpiryReader {
 public:
  /// A file without contents is read for this long after it was last named, so that a warning lasts
  /// between the attempts of an outgoing connection.
  static constexpr Millis kRememberMs = 300'000;

  /// Reads these files and those of the inter-node port. An unreadable file gives no result.
  std::set<CertificateExpiry> read(std::set<net::CertificateFile> files, Millis steady_ms);
  bool remembers_files() const { return !named_at_.empty(); }

 private:
  struct Certificate {
    std::string subject, issuer;
    bool is_authority{false};
    Millis start_ms{0}, end_ms{0};
    std::string ldap_name;
  };

  static std::vector<Certificate> parse(const std::string& pem);
  void add_remembered(std::set<net::CertificateFile>& files, Millis steady_ms);
  void add_inter_node(std::set<net::CertificateFile>& files);

  std::map<std::string, Millis> named_at_;
  /// The last usable contents, which the inter-node port keeps after a faulty renewal.
  std::set<net::CertificateFile> inter_node_;
  /// The files of the last call, because a large bundle takes many milliseconds to parse.
  std::map<net::CertificateFile, std::vector<Certificate>> parsed_;
};

}  // namespace warren::server
