#include "node/net/tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/net/revocation_store.h"

namespace warren::server {

namespace {

std::string name_text(const X509_NAME* name, unsigned long flags) {
  BIO* out = BIO_new(BIO_s_mem());
  X509_NAME_print_ex(out, name, 0, flags);
  char* data = nullptr;
  const long size = BIO_get_mem_data(out, &data);
  std::string text(data, static_cast<std::size_t>(size));
  BIO_free(out);
  return text;
}

std::string time_text(const ASN1_TIME* time) {
  BIO* out = BIO_new(BIO_s_mem());
  ASN1_TIME_print(out, time);
  char* data = nullptr;
  const long size = BIO_get_mem_data(out, &data);
  std::string text(data, static_cast<std::size_t>(size));
  BIO_free(out);
  return text;
}

net::RevocationCheck revocation_check_of(std::string_view word) {
  using enum net::RevocationCheck;
  if (word.empty()) return none;
  return word == "best_effort" ? best_effort : word == "peer" ? peer : chain;
}

}  // namespace

net::TlsOptions listener_tls_options(const config::TlsSettings& settings) {
  return {.role = net::TlsRole::server,
          .setting_prefix = "ssl_options.",
          .ca_file = settings.ca_file,
          .cert_file = settings.cert_file,
          .key_file = settings.key_file,
          .key_password = settings.key_password,
          .verify_peer = settings.verify_peer,
          .requires_certificate = settings.fail_if_no_peer_cert,
          .depth = settings.depth,
          .versions = settings.versions,
          .ciphers = settings.ciphers,
          .honor_cipher_order = settings.honor_cipher_order,
          .many_connections = true,
          .revocation = revocation_check_of(settings.crl_check),
          .revocation_lists = &net::RevocationStore::of_process()};
}

TlsFacts connection_facts(const TlsFilter& tls) {
  const SSL* ssl = tls.session();
  X509* cert = SSL_get_peer_certificate(ssl);
  TlsFacts facts = certificate_facts(cert);
  X509_free(cert);
  facts.verified = cert != nullptr && SSL_get_verify_result(ssl) == X509_V_OK &&
                   (SSL_get_verify_mode(ssl) & SSL_VERIFY_PEER) != 0;
  facts.protocol = SSL_get_version(ssl);
  const SSL_CIPHER* cipher = SSL_get_current_cipher(ssl);
  if (cipher != nullptr) facts.cipher = SSL_CIPHER_get_name(cipher);
  return facts;
}

namespace {

/// "" when a NUL is inside: a name that others read to there only must not be taken for theirs.
std::string text_of(const ASN1_STRING* text) {
  unsigned char* data = nullptr;
  const int size = ASN1_STRING_to_UTF8(&data, text);
  if (size < 0) return {};
  std::string out(reinterpret_cast<char*>(data), static_cast<std::size_t>(size));
  OPENSSL_free(data);
  return out.find('\0') == std::string::npos ? out : std::string();
}

std::string common_name_of(const X509_NAME* name) {
  const int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
  return at < 0 ? std::string() : text_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
}

std::string address_of(const ASN1_OCTET_STRING* bytes) {
  const int size = ASN1_STRING_length(bytes);
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (size == 4 || size == 16)
    ::inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(bytes), text.data(),
                text.size());
  return text.data();
}

std::pair<std::string, std::string> alternative_name_of(const GENERAL_NAME& name) {
  switch (name.type) {
    case GEN_DNS: return {"dns", text_of(name.d.dNSName)};
    case GEN_EMAIL: return {"email", text_of(name.d.rfc822Name)};
    case GEN_URI: return {"uri", text_of(name.d.uniformResourceIdentifier)};
    case GEN_IPADD: return {"ip", address_of(name.d.iPAddress)};
    case GEN_OTHERNAME: {
      const ASN1_TYPE* value = name.d.otherName->value;
      return {"other_name",
              value->type == V_ASN1_UTF8STRING ? text_of(value->value.utf8string) : std::string()};
    }
    default: return {};
  }
}

}  // namespace

TlsFacts certificate_facts(X509* cert) {
  TlsFacts facts;
  if (cert == nullptr) return facts;
  facts.subject = name_text(X509_get_subject_name(cert), XN_FLAG_RFC2253);
  facts.issuer = name_text(X509_get_issuer_name(cert), XN_FLAG_RFC2253);
  facts.validity =
      time_text(X509_get0_notBefore(cert)) + " - " + time_text(X509_get0_notAfter(cert));
  facts.distinguished_name = facts.subject;
  facts.common_name = common_name_of(X509_get_subject_name(cert));
  auto* names =
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(cert, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i)
    facts.alternative_names.push_back(alternative_name_of(*sk_GENERAL_NAME_value(names, i)));
  GENERAL_NAMES_free(names);
  return facts;
}

std::vector<std::string> known_tls_versions() {
  std::vector<std::string> out;
  for (const char* name : {"tlsv1.3", "tlsv1.2", "tlsv1.1", "tlsv1"}) {
    SSL_CTX* context = SSL_CTX_new(TLS_server_method());
    const int version = net::tls_version_number(name);
    if (SSL_CTX_set_min_proto_version(context, version) == 1 &&
        SSL_CTX_set_max_proto_version(context, version) == 1)
      out.emplace_back(name);
    SSL_CTX_free(context);
  }
  ERR_clear_error();
  return out;
}

std::vector<std::string> known_cipher_suites(bool all) {
  SSL_CTX* context = SSL_CTX_new(TLS_server_method());
  if (all) SSL_CTX_set_cipher_list(context, "ALL");
  const STACK_OF(SSL_CIPHER)* suites = SSL_CTX_get_ciphers(context);
  std::vector<std::string> out;
  for (int i = 0; i < sk_SSL_CIPHER_num(suites); ++i)
    out.emplace_back(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(suites, i)));
  SSL_CTX_free(context);
  ERR_clear_error();
  return out;
}

std::string login_of(const TlsFacts& facts, const CertLogin& wanted) {
  if (!facts.verified) return {};
  if (wanted.from == CertLogin::From::distinguished_name) return facts.distinguished_name;
  if (wanted.from == CertLogin::From::common_name) return facts.common_name;
  std::size_t at = 0;
  for (const auto& [kind, text] : facts.alternative_names)
    if (kind == wanted.kind && at++ == wanted.index) return text;
  return {};
}

}  // namespace warren::server
