#pragma once
// The calling side of the cookie handshake as a pure machine: what to send, what to make of the
// answers, and the text of each failure. No sockets, no clock. Private to cluster/transport.

#include <string>

#include "base/result.h"
#include "cluster/transport/auth/cookie.h"
#include "cluster/transport/auth/encryption_policy.h"
#include "cluster/transport/auth/handshake.h"

namespace warren::transport {

/// A session as the calling side holds it.
struct ClientSession {
  PeerIdentity server;
  std::string session_id;
  std::string key;
  std::uint32_t version{0};
  Wire wire{Wire::clear};

  SessionTerms terms() const { return {version, wire}; }
};

/// One handshake. Order: on_hello, then on_prove or on_refused.
class ClientHandshake {
 public:
  /// Shape: `self` with the clock's time filled in; `where` names host and port in messages.
  ClientHandshake(Cookie cookie, PeerIdentity self, std::string where);
  ~ClientHandshake();

  const PeerIdentity& self() const { return transcript_.client; }
  const std::string& nonce() const { return transcript_.client_nonce; }
  /// Requires: on_hello() has succeeded.
  SessionTerms terms() const { return {transcript_.version, wire_}; }

  /// Checks what the server said; answers the proof to send. `certificate` is the digest of the
  /// server's TLS certificate, and empty on a connection in clear text.
  /// Errors: invalid_argument and corruption (malformed), unsupported (versions), conflict (cluster).
  Result<std::string> on_hello(const HelloAnswer& answer, const std::string& certificate = {});
  /// Checks the server's proof. Errors: unauthenticated.
  Result<ClientSession> on_prove(const std::string& server_proof) const;
  /// The server did not accept our proof: the text names this side's fingerprint, file, owner and mode.
  Error on_refused() const;

 private:
  Cookie cookie_;
  std::string where_;
  std::string proof_;
  Transcript transcript_;
  Wire wire_{Wire::clear};
};

}  // namespace warren::transport
