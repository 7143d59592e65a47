#include "cluster/transport/auth/hello.h"

namespace warren::transport {

PeerIdentity from_proto(const control::v1::PeerIdentity& from) {
  PeerIdentity to;
  to.node_name = from.node_name();
  to.node_id = from.node_id();
  to.cluster_id = from.cluster_id();
  to.role = from.role();
  to.version_min = from.version_min();
  to.version_max = from.version_max();
  to.product_version = from.product_version();
  to.wall_clock_ms = from.wall_clock_ms();
  return to;
}

void to_proto(const PeerIdentity& from, control::v1::PeerIdentity& to) {
  to.set_node_name(from.node_name);
  to.set_node_id(from.node_id);
  to.set_cluster_id(from.cluster_id);
  to.set_role(from.role);
  to.set_version_min(from.version_min);
  to.set_version_max(from.version_max);
  to.set_product_version(from.product_version);
  to.set_wall_clock_ms(from.wall_clock_ms);
}

control::v1::HelloRequest hello_request(const ClientHandshake& machine) {
  control::v1::HelloRequest request;
  to_proto(machine.self(), *request.mutable_client());
  request.set_nonce(machine.nonce());
  return request;
}

HelloAnswer hello_answer(const control::v1::HelloReply& reply) {
  return {from_proto(reply.server()), reply.nonce(), reply.session_id(), reply.version()};
}

std::vector<std::pair<std::string, std::string>> signature(const ClientSession& session,
                                                           std::uint64_t number,
                                                           const std::string& method,
                                                           const std::string& request) {
  return {{kSessionKey, session.session_id},
          {kCounterKey, std::to_string(number)},
          {kProofKey, call_proof(session.key, session.session_id, number, method, request)}};
}

}  // namespace warren::transport
