#pragma once
// Decides which connections of the inter-node port must use TLS. Pure.
//
// Both proofs of the cookie cover the protocol versions that the two sides speak. A relay therefore
// cannot make a current program look like an earlier one, and the rules may depend on the version.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/transport/auth/handshake.h"

namespace warren::transport {

/// From this protocol version on, TLS needs no certificate of the operator, and the proofs of the
/// cookie cover the certificate that the server has shown.
inline constexpr std::uint32_t kEncryptedVersion = 3;

enum class Wire : std::uint8_t { clear, tls };

/// The protocol version and the kind of connection with which a session was made.
struct SessionTerms {
  std::uint32_t version{0};
  Wire wire{Wire::clear};

  /// Whether the proofs of the cookie cover the server's certificate.
  bool is_bound() const { return wire == Wire::tls && version >= kEncryptedVersion; }
};

/// The values of RABBITMQ_CLUSTER_ENCRYPTION.
enum class EncryptionMode : std::uint8_t {
  off,       ///< clear text, unless the other side wants TLS
  optional,  ///< as `on`, but tools of earlier releases may always connect
  on,        ///< TLS; tools of earlier releases may use clear text on the node's own host
  required   ///< TLS without exception
};

struct EncryptionPolicy {
  EncryptionMode mode{EncryptionMode::on};
  bool verifies_certificates{false};  ///< the other side needs a certificate of the operator's CA
  /// Whether a caller whose TLS fails looks for a release before 0.4.0. A tool always does. A node
  /// does while it may meet one, because only the handshake can tell it to upgrade.
  bool expects_earlier_nodes{true};

  /// The kinds of connection that a caller tries, in order. `own_version` is its highest one.
  std::vector<Wire> wires(std::uint32_t own_version) const;
  /// Whether a caller may prove the cookie to `server`. Errors: unavailable.
  Result<> check_server(const PeerIdentity& server, SessionTerms terms) const;
  /// Whether the node `self` answers `client`. `is_local` says that both are on one host.
  /// Errors: unavailable if the client should connect again with TLS; unsupported if it cannot.
  Result<> check_client(const std::string& self, const PeerIdentity& client, SessionTerms terms,
                        bool is_local) const;

 private:
  bool calls_earlier_nodes() const;
};

}  // namespace warren::transport
