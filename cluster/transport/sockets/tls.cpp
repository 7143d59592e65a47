#include "cluster/transport/sockets/tls.h"

#include <grpc/grpc_security.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include "base/net/revocation_store.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/node_certificate.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

namespace tls = grpc::experimental;

bool checks_revocation_lists() {
  return net::RevocationStore::of_process().is_on() && encryption_policy().verifies_certificates;
}

/// Returns why the revocation lists refuse the certificate of `whom`, or an empty text.
std::string refusal_by_lists(std::string_view whom, const std::string& pem_chain) {
  if (!checks_revocation_lists()) return {};
  const std::string_view why = net::RevocationStore::of_process().judge_node(pem_chain, std::time(nullptr));
  return why.empty() ? "" : std::string(whom) + "'s TLS certificate " + std::string(why);
}

class PinVerifier final : public tls::ExternalCertificateVerifier {
 public:
  explicit PinVerifier(std::shared_ptr<CertificatePin> pin) : pin_(std::move(pin)) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* verdict) override {
    const grpc::string_ref pem = request->peer_cert();
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const std::string refusal =
        refusal_by_lists("the node", std::string(pem.begin(), pem.end()) + std::string(chain.begin(), chain.end()));
    if (!refusal.empty())
      *verdict = {grpc::StatusCode::UNAUTHENTICATED, refusal};
    else if (!pin_->accept(certificate_digest(std::string_view(pem.data(), pem.size()))))
      *verdict = {grpc::StatusCode::UNAUTHENTICATED, "the node's TLS certificate has changed"};
    return true;  // the verdict is complete
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  const std::shared_ptr<CertificatePin> pin_;
};

/// Asks node_certificate() before each handshake. With gRPC's own file watcher, the node would not
/// know which certificates it has shown. Requires: this object outlives the server's connections.
class RenewingCredentials final : public grpc::ServerCredentials {
 public:
  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {}

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    const auto demand = encryption_policy().verifies_certificates
                            ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
                            : GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE;
    grpc_server_credentials* const credentials = grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(demand, fetch, this));
    const int port = grpc_server_add_http2_port(server, address.c_str(), credentials);
    grpc_server_credentials_release(credentials);
    return port;
  }

  static grpc_ssl_certificate_config_reload_status fetch(void* self, grpc_ssl_server_certificate_config** config) {
    const auto current = node_certificate();
    if (std::exchange(static_cast<RenewingCredentials*>(self)->loaded_, current) == current)
      return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    const grpc_ssl_pem_key_cert_pair pair{current->key.c_str(), current->chain.c_str()};
    *config = grpc_ssl_server_certificate_config_create(current->authorities.c_str(), &pair, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  std::shared_ptr<const NodeCertificate> loaded_;  // by the thread that accepts connections
};

}  // namespace

std::shared_ptr<grpc::ChannelCredentials> channel_credentials(Wire wire, std::shared_ptr<CertificatePin> pin) {
  if (wire == Wire::clear) return grpc::InsecureChannelCredentials();
  const auto own = node_certificate();
  tls::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      own->authorities, std::vector<tls::IdentityKeyCertPair>{{own->key, own->chain}}));
  options.watch_root_certs();  // otherwise gRPC loads the system's authorities, which is slow
  if (!tls_in_use().empty()) options.watch_identity_key_cert_pairs();
  options.set_verify_server_certs(encryption_policy().verifies_certificates);
  options.set_check_call_host(false);
  options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<PinVerifier>(std::move(pin)));
  return tls::TlsCredentials(options);
}

std::shared_ptr<grpc::ServerCredentials> server_credentials(Wire wire) {
  if (wire == Wire::clear) return grpc::InsecureServerCredentials();
  return std::make_shared<RenewingCredentials>();
}

Wire wire_of(const grpc::AuthContext* context) {
  if (context == nullptr) return Wire::clear;
  const auto kinds = context->FindPropertyValues(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME);
  return !kinds.empty() && kinds.front() == GRPC_SSL_TRANSPORT_SECURITY_TYPE ? Wire::tls : Wire::clear;
}

Result<> check_revocation(const grpc::CallbackServerContext& call) {
  if (!encryption_policy().verifies_certificates) return {};
  const auto context = call.auth_context();
  if (context == nullptr) return {};
  // Nodes and tools never resume a session, in which gRPC would accept an expired certificate.
  if (const auto reused = context->FindPropertyValues(GRPC_SSL_SESSION_REUSED_PROPERTY);
      !reused.empty() && reused.front() == "true")
    return make_error(Errc::unsupported, "the inter-node port takes no resumed TLS session");
  if (!checks_revocation_lists()) return {};
  std::string chain;
  for (const char* part : {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME})
    for (const grpc::string_ref& pem : context->FindPropertyValues(part)) chain.append(pem.data(), pem.size());
  if (chain.empty()) return {};  // The caller checks whether the connection may be without TLS.
  const std::string refusal = refusal_by_lists("the caller", chain);
  if (refusal.empty()) return {};
  return make_error(Errc::unsupported, refusal);
}

}  // namespace warren::transport
