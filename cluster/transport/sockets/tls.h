#pragma once
// gRPC's part of TLS between nodes: tls_files.h says whether it is on. The files are looked at
// again every minute. Private to cluster/transport.

#include <memory>

namespace grpc {
class ChannelCredentials;
class ServerCredentials;
}  // namespace grpc

namespace warren::transport {

std::shared_ptr<grpc::ChannelCredentials> channel_credentials();
std::shared_ptr<grpc::ServerCredentials> server_credentials();

}  // namespace warren::transport
