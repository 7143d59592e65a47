#pragma once
// gRPC's credentials for TLS between nodes, made from node_certificate.h. Private to
// cluster/transport.

#include <memory>

#include "base/result.h"
#include "cluster/transport/auth/encryption_policy.h"
#include "cluster/transport/sockets/certificate_pin.h"

namespace grpc {
class AuthContext;
class CallbackServerContext;
class ChannelCredentials;
class ServerCredentials;
}  // namespace grpc

namespace warren::transport {

/// With TLS, the channel connects only to servers that `pin` accepts.
std::shared_ptr<grpc::ChannelCredentials> channel_credentials(Wire wire, std::shared_ptr<CertificatePin> pin);
std::shared_ptr<grpc::ServerCredentials> server_credentials(Wire wire);
/// The kind of connection on which a call has arrived.
Wire wire_of(const grpc::AuthContext* context);
/// Errors: unsupported if the revocation lists refuse the caller, or if it has resumed a TLS session.
/// gRPC's own check knows no lists that change, and a session outlasts its connection, so each call
/// is checked.
Result<> check_revocation(const grpc::CallbackServerContext& call);

}  // namespace warren::transport
