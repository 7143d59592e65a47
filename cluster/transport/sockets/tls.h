#pragma once
// gRPC credentials for TLS between nodes. tls_files.h decides whether TLS is enabled. The files are
// reloaded every minute. Private to cluster/transport.

#include <memory>

namespace grpc {
class ChannelCredentials;
class ServerCredentials;
}  // namespace grpc

namespace warren::transport {

std::shared_ptr<grpc::ChannelCredentials> channel_credentials();
std::shared_ptr<grpc::ServerCredentials> server_credentials();

}  // namespace warren::transport
