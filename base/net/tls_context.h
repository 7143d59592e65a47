#pragma once
// The certificates and rules of TLS connections, for servers and for clients. Owner: any thread,
// since a context does not change after it has been made.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct ssl_st;
struct ssl_ctx_st;

namespace warren::net {

class RevocationStore;

enum class TlsRole : std::uint8_t { client, server };

enum class RevocationCheck : std::uint8_t {
  none,
  best_effort,  ///< a certificate that a list names is refused, and no list needs to be current
  peer,         ///< the peer's own certificate needs a current list that does not name it
  chain,        ///< so does each authority between it and the root
};

/// The files are in PEM form, and an empty name means that there is none.
struct TlsOptions {
  TlsRole role{TlsRole::client};
  std::string setting_prefix;  ///< precedes the name of an option in an error
  /// Without this file, a client trusts the system's authorities, and a server trusts nobody.
  std::string ca_file;
  std::string cert_file, key_file, key_password;  ///< the key may be in `cert_file`
  bool verify_peer{false};
  bool requires_certificate{false};   ///< a verifying server refuses a client without one
  bool trusts_intermediates{false};   ///< a certificate of `ca_file` need not be a root
  std::optional<int> depth;           ///< the most intermediate certificates in the peer's chain
  std::vector<std::string> versions;  ///< such as "tlsv1.3"; empty: 1.2 and 1.3
  std::vector<std::string> ciphers;   ///< by OpenSSL's names; empty: its default
  /// A version for which `ciphers` names nothing is not used. Otherwise it has the default ciphers.
  bool only_named_ciphers{true};
  bool honor_cipher_order{false};
  /// Idle connections hold no buffers, and clients may resume sessions.
  bool many_connections{false};
  std::string application_protocol;  ///< offered by a client with ALPN
  /// Both sides prove a PresharedKey, and no certificate is trusted or offered.
  bool preshared{false};
  RevocationCheck revocation{RevocationCheck::none};  ///< of a server with `verify_peer`
  RevocationStore* revocation_lists{nullptr};  ///< must outlive the context and its connections
};

struct PresharedKey {
  std::string identity, secret;
};

struct FreeTlsSession {
  void operator()(ssl_st* session) const;
};
using TlsSession = std::unique_ptr<ssl_st, FreeTlsSession>;

class TlsContext {
 public:
  /// Reads the files, which takes milliseconds. Errors: invalid_argument, naming the option.
  static Result<std::shared_ptr<TlsContext>> make(const TlsOptions& options);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  /// Returns the state of a new connection, which may outlive this object. A client asks for
  /// `server_name`, and a verified certificate must have that name, unless it is empty.
  TlsSession open(const std::string& server_name = {}) const;
  /// Requires: TlsOptions::preshared; `key` outlives the session.
  TlsSession open(const PresharedKey& key) const;
  ssl_ctx_st* get() const { return context_; }

 private:
  TlsContext(ssl_ctx_st* context, TlsRole role) : context_(context), role_(role) {}

  ssl_ctx_st* const context_;
  const TlsRole role_;
};

/// Keeps a client from sending the server's name. A verified certificate must still have it.
void omit_server_name(ssl_st* session);
/// Returns OpenSSL's number for a name such as "tlsv1.2", or 0 if the name is unknown.
int tls_version_number(std::string_view name);
/// Returns the reason for this thread's last failure in OpenSSL, and clears its errors. With
/// `session`, the text also says why the peer's certificate was refused.
std::string tls_failure_reason(const ssl_st* session = nullptr);

}  // namespace warren::net
