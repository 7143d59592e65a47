#pragma once
// TLS as a filter over bytes: ciphertext in, plain bytes out, and back. OpenSSL works on memory, so
// that the socket's driver stays the same with and without TLS.

#include "base/output_buffer.h"
#include "base/result.h"
#include "node/config/settings.h"

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

struct ssl_st;
struct ssl_ctx_st;
struct x509_st;

namespace warren::server {

/// How this node connects to others as a client. Files are PEM; "" = none.
struct TlsClientSettings {
  std::string ca_file;  ///< "" = the authorities that the system knows
  std::string cert_file, key_file, key_password;
  std::string server_name;  ///< asked for, and to be in a certificate that is verified
  bool verify_peer{false};
  int depth{10};
  std::vector<std::string> versions, ciphers;  ///< as in config::TlsSettings
};

/// Certificates and rules of a TLS listener; shared by its connections.
class TlsContext {
 public:
  /// Errors: invalid_argument naming the file or option that OpenSSL refused.
  static Result<std::shared_ptr<TlsContext>> make(const config::TlsSettings& settings);
  static Result<std::shared_ptr<TlsContext>> make_client(const TlsClientSettings& settings);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;
  ssl_ctx_st* get() const { return context_; }

 private:
  explicit TlsContext(ssl_ctx_st* context) : context_(context) {}
  Result<void> limit_to(const std::vector<std::string>& versions, const std::vector<std::string>& cipher_names);
  ssl_ctx_st* context_;
};

/// What the peer's certificate and the handshake said.
struct TlsFacts {
  std::string protocol, cipher, key_exchange, hash;
  std::string subject, issuer, validity;  ///< "" without a client certificate
  std::string common_name, distinguished_name;
  /// Subject alternative names in their order: dns, ip, email, uri or other_name, and what it says.
  std::vector<std::pair<std::string, std::string>> alternative_names;
  bool verified{false};
};

/// Which part of a client's certificate is the user (ssl_cert_login_*).
struct CertLogin {
  enum class From : std::uint8_t { distinguished_name, common_name, alternative_name };
  From from{From::distinguished_name};
  std::string kind{"dns"};  ///< of alternative names
  std::size_t index{0};     ///< of that kind
};
/// The user, "" when the certificate was not verified or has no such part.
std::string login_of(const TlsFacts& facts, const CertLogin& wanted);
/// The same facts of a certificate alone.
TlsFacts certificate_facts(x509_st* certificate);

/// The certificates of a PEM file that have ended or will within `days`, a line each.
/// Errors: io when the file has no readable certificate.
Result<std::vector<std::string>> ending_certificates(const std::string& file, int days);

/// The protocol versions that the library can speak, the newest first, as ssl_options.versions names them.
std::vector<std::string> known_tls_versions();
/// OpenSSL's names of the suites that are on by default, or of all; the preferred first.
std::vector<std::string> known_cipher_suites(bool all);

/// The ciphertext on both sides of a TlsFilter. OpenSSL reads and writes it in place.
struct TlsPipe {
  std::string_view incoming;  ///< only during a call
  std::string outgoing;
};

/// One connection's TLS state. Owner: the connection.
class TlsFilter {
 public:
  explicit TlsFilter(const TlsContext& context);
  /// The client's side; it speaks first: decrypt() nothing.
  TlsFilter(const TlsContext& context, const std::string& server_name);
  ~TlsFilter();
  TlsFilter(const TlsFilter&) = delete;
  TlsFilter& operator=(const TlsFilter&) = delete;

  /// Takes ciphertext, appends what it decrypts to.
  /// Errors: invalid_argument when the peer breaks the protocol; cancelled when it closed cleanly.
  Result<void> decrypt(std::string_view ciphertext, std::string& plain);
  /// Decrypts until `into` is full or `ciphertext` is used up, which it takes from the front. Gives how many bytes
  /// it has put there; 0 = more ciphertext is needed. Requires: established(). Errors: as decrypt().
  Result<std::size_t> read(std::string_view& ciphertext, std::span<char> into);
  /// Encrypts and takes up to `most` bytes of the output. Small pieces share a record.
  void encrypt(OutputBuffer& output, std::size_t most);
  /// Encrypts and queues. Requires: established().
  void encrypt(std::string_view plain);
  /// Ciphertext to be sent (also of the handshake); the caller removes what it sent.
  std::string& outgoing() { return pipe_.outgoing; }
  bool established() const { return established_; }
  TlsFacts facts() const;

 private:
  void attach();

  ssl_st* ssl_;
  TlsPipe pipe_;
  std::optional<Error> failure_;  // came behind bytes that read() had to give first
  bool established_{false};
};

}  // namespace warren::server
