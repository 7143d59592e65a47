#pragma once
// The wire form of the handshake and of call authentication. Private to cluster/transport; does not
// depend on gRPC.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/transport/auth/client_handshake.h"
#include "cluster/transport/auth/handshake.h"
#include "proto/control.pb.h"

namespace warren::transport {

inline constexpr char kSessionKey[] = "warren-session-bin";
inline constexpr char kCounterKey[] = "warren-counter";
inline constexpr char kProofKey[] = "warren-proof-bin";

PeerIdentity from_proto(const control::v1::PeerIdentity& from);
void to_proto(const PeerIdentity& from, control::v1::PeerIdentity& to);

control::v1::HelloRequest hello_request(const ClientHandshake& machine);
HelloAnswer hello_answer(const control::v1::HelloReply& reply);

/// Returns a call's session id, number and proof as gRPC metadata.
std::vector<std::pair<std::string, std::string>> signature(const ClientSession& session,
                                                           std::uint64_t number,
                                                           const std::string& method,
                                                           const std::string& request);

}  // namespace warren::transport
