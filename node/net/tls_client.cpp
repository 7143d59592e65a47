// TLS as a client of other brokers.

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>

#include "node/net/tls.h"

namespace warren::server {

namespace {

Error unusable(const std::string& what) {
  std::array<char, 256> text{};
  ERR_error_string_n(ERR_get_error(), text.data(), text.size());
  ERR_clear_error();
  return make_error(Errc::invalid_argument, what + ": " + text.data());
}

bool is_address(const std::string& name) {
  ASN1_OCTET_STRING* address = a2i_IPADDRESS(name.c_str());
  ASN1_OCTET_STRING_free(address);
  ERR_clear_error();
  return address != nullptr;
}

}  // namespace

Result<std::shared_ptr<TlsContext>> TlsContext::make_client(const TlsClientSettings& settings) {
  SSL_CTX* raw = SSL_CTX_new(TLS_client_method());
  std::shared_ptr<TlsContext> context(new TlsContext(raw));
  if (auto limited = context->limit_to(settings.versions, settings.ciphers); !limited)
    return limited.error();
  SSL_CTX_set_mode(raw, SSL_MODE_RELEASE_BUFFERS);
  if (!settings.ca_file.empty()) {
    if (SSL_CTX_load_verify_locations(raw, settings.ca_file.c_str(), nullptr) != 1)
      return unusable("cacertfile '" + settings.ca_file + "' cannot be used");
  } else if (settings.verify_peer) {
    SSL_CTX_set_default_verify_paths(raw);
  }
  if (!settings.cert_file.empty()) {
    const std::string& key = settings.key_file.empty() ? settings.cert_file : settings.key_file;
    SSL_CTX_set_default_passwd_cb_userdata(raw, const_cast<char*>(settings.key_password.c_str()));
    if (SSL_CTX_use_certificate_chain_file(raw, settings.cert_file.c_str()) != 1)
      return unusable("certfile '" + settings.cert_file + "' cannot be used");
    if (SSL_CTX_use_PrivateKey_file(raw, key.c_str(), SSL_FILETYPE_PEM) != 1)
      return unusable("keyfile '" + key + "' cannot be used");
    SSL_CTX_set_default_passwd_cb_userdata(raw, nullptr);
  }
  SSL_CTX_set_verify(raw, settings.verify_peer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  SSL_CTX_set_verify_depth(raw, settings.depth + 1);
  return context;
}

TlsFilter::TlsFilter(const TlsContext& context, const std::string& server_name)
    : ssl_(SSL_new(context.get())) {
  attach();
  SSL_set_connect_state(ssl_);
  if (server_name.empty()) return;
  if (is_address(server_name)) {
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), server_name.c_str());
    return;
  }
  SSL_set_tlsext_host_name(ssl_, server_name.c_str());
  SSL_set1_host(ssl_, server_name.c_str());
}

}  // namespace warren::server
