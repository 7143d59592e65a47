#include "cluster/transport/sockets/tls.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

namespace tls = grpc::experimental;

constexpr unsigned kLookAgainS = 60;

/// The provider is leaked on purpose: it owns a thread that must not be joined at process exit.
std::shared_ptr<tls::CertificateProviderInterface> provider() {
  static const auto* const held = new std::shared_ptr<tls::CertificateProviderInterface>(
      std::make_shared<tls::FileWatcherCertificateProvider>(
          tls_in_use().key, tls_in_use().certificate, tls_in_use().ca, kLookAgainS));
  return *held;
}

}  // namespace

std::shared_ptr<grpc::ChannelCredentials> channel_credentials() {
  if (tls_in_use().empty()) return grpc::InsecureChannelCredentials();
  tls::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(provider());
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_verify_server_certs(true);
  options.set_check_call_host(false);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  return tls::TlsCredentials(options);
}

std::shared_ptr<grpc::ServerCredentials> server_credentials() {
  if (tls_in_use().empty()) return grpc::InsecureServerCredentials();
  tls::TlsServerCredentialsOptions options(provider());
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  return tls::TlsServerCredentials(options);
}

}  // namespace warren::transport
