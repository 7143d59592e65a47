#include "base/net/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <system_error>

#include "base/assert.h"
#include "base/net/authorities.h"
#include "base/net/peer_check.h"
#include "base/regular_file.h"

namespace warren::net {

namespace {

Error unusable(const TlsOptions& options, const char* name, const std::string& value,
               const std::string& reason = tls_failure_reason()) {
  return make_error(Errc::invalid_argument,
                    options.setting_prefix + name + " '" + value + "' cannot be used: " + reason);
}

const unsigned char* octets(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

/// OpenSSL reads a file to its end, which a FIFO or a device may not have.
Result<void> check_files(const TlsOptions& options) {
  for (const auto& [name, path] : {std::pair{"certfile", &options.cert_file},
                                   {"keyfile", &options.key_file},
                                   {"cacertfile", &options.ca_file}}) {
    // A client without a certificate does not read its key.
    if (path->empty() || (path == &options.key_file && options.cert_file.empty())) continue;
    if (const auto regular = check_regular_file(*path); !regular)
      return unusable(options, name, *path, regular.error().text);
  }
  return {};
}

Result<void> load_own_certificate(SSL_CTX* context, const TlsOptions& options) {
  if (options.cert_file.empty() && options.role == TlsRole::client) return {};
  if (SSL_CTX_use_certificate_chain_file(context, options.cert_file.c_str()) != 1)
    return unusable(options, "certfile", options.cert_file);
  // Without this callback, OpenSSL would ask for a password on the terminal.
  SSL_CTX_set_default_passwd_cb(context, [](char* into, int size, int, void* password) {
    if (password == nullptr) return 0;
    return static_cast<int>(
        static_cast<std::string*>(password)->copy(into, static_cast<std::size_t>(size)));
  });
  std::string password = options.key_password;
  const std::string& key_file = options.key_file.empty() ? options.cert_file : options.key_file;
  SSL_CTX_set_default_passwd_cb_userdata(context, &password);
  const int loaded = SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (loaded != 1) return unusable(options, "keyfile", key_file);
  return {};
}

Result<void> load_authorities(SSL_CTX* context, const TlsOptions& options) {
  const bool serves = options.role == TlsRole::server;
  if (options.ca_file.empty() && (serves || !options.verify_peer)) return {};
  if (!serves) {
    if (const auto done = trust_authorities(context, options.ca_file); !done)
      return unusable(options, "cacertfile", options.ca_file, done.error().text);
  } else if (SSL_CTX_load_verify_file(context, options.ca_file.c_str()) != 1) {
    return unusable(options, "cacertfile", options.ca_file);
  }
  if (serves) SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(options.ca_file.c_str()));
  if (options.trusts_intermediates)
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

Result<void> limit_versions_and_ciphers(SSL_CTX* context, const TlsOptions& options) {
  std::vector<int> versions;
  for (const std::string& name : options.versions) versions.push_back(tls_version_number(name));
  if (versions.empty()) versions = {TLS1_2_VERSION, TLS1_3_VERSION};
  int lowest = std::ranges::min(versions), highest = std::ranges::max(versions);
  if (lowest == 0)
    return make_error(Errc::invalid_argument,
                      "a version of TLS is tlsv1.3, tlsv1.2, tlsv1.1 or tlsv1");
  std::string of_tls13, older;  // OpenSSL keeps two lists
  for (const std::string& name : options.ciphers) {
    std::string& list = name.starts_with("TLS_") ? of_tls13 : older;
    list += (list.empty() ? "" : ":") + name;
  }
  if (!of_tls13.empty() && SSL_CTX_set_ciphersuites(context, of_tls13.c_str()) != 1)
    return unusable(options, "ciphers", of_tls13);
  if (!older.empty() && SSL_CTX_set_cipher_list(context, older.c_str()) != 1)
    return unusable(options, "ciphers", older);
  if (options.only_named_ciphers && !options.ciphers.empty()) {
    if (older.empty()) lowest = std::max(lowest, TLS1_3_VERSION);
    if (of_tls13.empty()) highest = std::min(highest, TLS1_2_VERSION);
  }
  SSL_CTX_set_min_proto_version(context, lowest);
  SSL_CTX_set_max_proto_version(context, highest);
  return {};
}

const PresharedKey& key_of(const SSL* session) {
  return *static_cast<const PresharedKey*>(SSL_get_app_data(session));
}

unsigned copy_secret(const PresharedKey& key, unsigned char* into, unsigned room) {
  if (key.secret.size() > room) return 0;
  std::ranges::copy(key.secret, into);
  return static_cast<unsigned>(key.secret.size());
}

void use_preshared_keys(SSL_CTX* context) {
  SSL_CTX_set_psk_server_callback(
      context, [](SSL* session, const char* identity, unsigned char* into, unsigned room) {
        const PresharedKey& key = key_of(session);
        return identity != nullptr && identity == key.identity ? copy_secret(key, into, room) : 0U;
      });
  SSL_CTX_set_psk_client_callback(context, [](SSL* session, const char*, char* identity,
                                              unsigned most, unsigned char* into, unsigned room) {
    const PresharedKey& key = key_of(session);
    if (most <= key.identity.size()) return 0U;
    *std::ranges::copy(key.identity, identity).out = '\0';
    return copy_secret(key, into, room);
  });
}

void set_rules(SSL_CTX* context, const TlsOptions& options) {
  int verify = options.verify_peer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
  if (options.verify_peer && options.requires_certificate)
    verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context, verify, nullptr);
  if (options.depth) SSL_CTX_set_verify_depth(context, *options.depth);
  if (options.honor_cipher_order) SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  if (options.many_connections) {
    constexpr std::string_view kSessionContext = "warren";
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_session_id_context(context, octets(kSessionContext), kSessionContext.size());
  } else {
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  }
  if (const std::string& name = options.application_protocol; !name.empty()) {
    const std::string list = static_cast<char>(name.size()) + name;
    SSL_CTX_set_alpn_protos(context, octets(list), static_cast<unsigned>(list.size()));
  }
}

}  // namespace

Result<std::shared_ptr<TlsContext>> TlsContext::make(const TlsOptions& options) {
  ERR_clear_error();
  SSL_CTX* raw =
      SSL_CTX_new(options.role == TlsRole::server ? TLS_server_method() : TLS_client_method());
  if (raw == nullptr) return make_error(Errc::internal, "TLS: " + tls_failure_reason());
  std::shared_ptr<TlsContext> context(new TlsContext(raw, options.role));
  if (options.preshared) {
    use_preshared_keys(raw);
  } else {
    if (auto done = check_files(options); !done) return done.error();
    if (auto done = load_own_certificate(raw, options); !done) return done.error();
    if (auto done = load_authorities(raw, options); !done) return done.error();
  }
  if (auto done = limit_versions_and_ciphers(raw, options); !done) return done.error();
  set_rules(raw, options);
  if (options.role == TlsRole::server && options.verify_peer) check_peers(raw, options);
  return context;
}

TlsContext::~TlsContext() { SSL_CTX_free(context_); }

void FreeTlsSession::operator()(ssl_st* session) const { SSL_free(session); }

TlsSession TlsContext::open(const std::string& server_name) const {
  TlsSession session(SSL_new(context_));
  SSL* ssl = session.get();
  WARREN_ASSERT(ssl != nullptr);
  role_ == TlsRole::server ? SSL_set_accept_state(ssl) : SSL_set_connect_state(ssl);
  if (server_name.empty()) return session;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), server_name.c_str()) != 1) {
    SSL_set_tlsext_host_name(ssl, server_name.c_str());
    SSL_set1_host(ssl, server_name.c_str());
  }
  ERR_clear_error();
  return session;
}

TlsSession TlsContext::open(const PresharedKey& key) const {
  TlsSession session = open();
  SSL_set_app_data(session.get(), const_cast<PresharedKey*>(&key));
  return session;
}

void omit_server_name(ssl_st* session) { SSL_set_tlsext_host_name(session, nullptr); }

int tls_version_number(std::string_view name) {
  if (name == "tlsv1.3") return TLS1_3_VERSION;
  if (name == "tlsv1.2") return TLS1_2_VERSION;
  if (name == "tlsv1.1") return TLS1_1_VERSION;
  return name == "tlsv1" ? TLS1_VERSION : 0;
}

std::string tls_failure_reason(const ssl_st* session) {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return std::generic_category().message(ERR_GET_REASON(code));
  const char* known = ERR_reason_error_string(code);
  std::string reason = known == nullptr ? "unknown reason" : known;
  if (session == nullptr || SSL_get_verify_mode(session) == SSL_VERIFY_NONE) return reason;
  if (const long verdict = SSL_get_verify_result(session); verdict != X509_V_OK)
    reason += std::string(" (") + X509_verify_cert_error_string(verdict) + ")";
  return reason;
}

}  // namespace warren::net
