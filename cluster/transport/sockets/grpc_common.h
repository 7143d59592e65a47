#pragma once
// Conversions between our types and gRPC's. Private to the .cpp files of cluster/transport.

#include <grpcpp/grpcpp.h>

#include <string>

#include "base/result.h"
#include "cluster/transport/auth/hello.h"

namespace warren::transport {

inline constexpr char kOpenKey[] = "warren-open-bin";
/// HTTP/2 frames of this size instead of 16 KiB: large messages cost less.
inline constexpr int kHttp2FrameBytes = 256 << 10;
/// What a stream may have on the way that its reader has not asked for.
inline constexpr int kStreamWindowBytes = 1 << 20;

/// How soon a connection that says nothing is given up.
struct ChannelPatience {
  int ping_every_ms;
  int ping_timeout_ms;
};
inline constexpr ChannelPatience kPatientChannel{10'000, 10'000};
inline constexpr ChannelPatience kPeerChannel{2'000, 3'000};
/// Where the node itself listens for signs of life: on a slow cable a ping waits behind what is under way.
inline constexpr ChannelPatience kSlowPeerChannel{5'000, 30'000};

/// A connection of its own to a numeric address.
std::shared_ptr<grpc::Channel> open_channel(const std::string& address, std::uint16_t port,
                                            ChannelPatience patience,
                                            const std::shared_ptr<grpc::ChannelCredentials>& credentials);

/// Adds session, number and proof of a call to its metadata.
void sign_call(grpc::ClientContext& context, const ClientSession& session, std::uint64_t number,
               const std::string& method, const std::string& request);

grpc::Status to_status(const Error& error);
/// Requires: !status.ok().
Error from_status(const grpc::Status& status);

/// "ipv4:10.0.0.1:999" as "10.0.0.1".
std::string peer_address(const std::string& peer);

/// Keeps the threads of asynchronous calls for the life of the process. Without it gRPC ends them
/// with the last channel, and when that channel is let go of on one of them it joins itself.
void keep_callback_threads();

/// Keeps gRPC's own lines off stderr, unless GRPC_VERBOSITY asks for them, and turns off its search for
/// deadlocks. Once per process.
void quiet_grpc();

}  // namespace warren::transport
