#pragma once
// One connection to one LDAP server, through OpenLDAP's library.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/net/tls_context.h"
#include "node/config/client_tls.h"
#include "node/logins/ldap/directory.h"

struct ldap;

namespace warren::logins::ldap {

using TlsContext = std::shared_ptr<net::TlsContext>;

/// Reads the certificates and the key. Errors: invalid_argument; the text names the setting.
Result<TlsContext> make_tls_context(const config::ClientTls& tls);

/// The most that a server may send in answer to one operation.
inline constexpr std::size_t kAnswerBytesMax = std::size_t{2} << 20;

/// Owner: one worker thread. The errors are those of Directory. After `unavailable`, `timeout` or
/// `cancelled`, the connection must not be used again.
class ServerConnection {
 public:
  ServerConnection(const config::LdapSettings& settings, int cancel_fd);
  ~ServerConnection();
  ServerConnection(const ServerConnection&) = delete;
  ServerConnection& operator=(const ServerConnection&) = delete;

  /// `limit_ms` is the time for the TCP handshake, and again for that of TLS.
  Result<void> open(const std::string& host, const TlsContext& tls,
                    std::optional<std::int64_t> limit_ms);
  Result<void> bind(const Account& account);
  Result<std::vector<Entry>> search(const Search& search);

  /// The library reads and writes through this object.
  struct Transport;

 private:
  void begin_operation(std::optional<std::int64_t> limit_ms);
  Error failure(std::string_view operation, int code) const;

  const config::LdapSettings& settings_;
  std::unique_ptr<Transport> transport_;
  ::ldap* handle_{nullptr};
};

}  // namespace warren::logins::ldap
