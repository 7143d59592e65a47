#pragma once
// The certificate that this process shows on the inter-node port. It is the operator's, or else a
// self-signed one whose key exists only in memory. Private to cluster/transport.

#include <memory>
#include <string>
#include <string_view>

struct x509_st;

namespace warren::transport {

/// The texts are in PEM form.
struct NodeCertificate {
  std::string authorities, chain, key;
  bool operator==(const NodeCertificate&) const = default;
};

/// Returns the certificate for a new connection. The operator's files are read at each call, and
/// changed files that cannot be used leave the certificate as it is. Owner: any thread but the
/// loop.
std::shared_ptr<const NodeCertificate> node_certificate();
/// Whether node_certificate() has lately returned the certificate with this digest.
bool is_own_certificate(const std::string& digest);

/// Makes a key and a self-signed certificate for it.
NodeCertificate make_certificate();
/// Returns the SHA-256 of the first certificate's DER form, or "" if there is none.
std::string certificate_digest(std::string_view pem);
std::string certificate_digest(const x509_st* certificate);

}  // namespace warren::transport
