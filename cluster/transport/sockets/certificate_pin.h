#pragma once
// The certificate that the server of a session showed first. The proofs of the cookie cover only
// that one, so a later connection of the session must find it again. Private to cluster/transport.

#include <mutex>
#include <string>

namespace warren::transport {

/// Owner: any thread.
class CertificatePin {
 public:
  /// Returns whether a connection whose server has the certificate with this digest may be used.
  bool accept(const std::string& digest) {
    const std::lock_guard guard(lock_);
    if (digest_.empty()) digest_ = digest;
    return !digest.empty() && digest == digest_;
  }
  /// Returns "" before the first TLS handshake.
  std::string digest() const {
    const std::lock_guard guard(lock_);
    return digest_;
  }

 private:
  mutable std::mutex lock_;
  std::string digest_;
};

}  // namespace warren::transport
