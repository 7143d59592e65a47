// A session belongs to the TLS certificate with which it began.
#include "cluster/transport/sockets/certificate_pin.h"

#include "cluster/transport/sockets/grpc_common.h"
#include "cluster/transport/sockets/node_certificate.h"
#include "cluster/transport/sockets/socket_stream.h"
#include "cluster/transport/sockets/tls.h"
#include "tests/cluster/transport/peers/peer_world.h"

namespace warren::transport {
namespace {

/// The parameter says whether the caller has seen the node's own certificate, or another one.
class CertificateBinding : public PeerWorld, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(pin->accept(GetParam() ? own : certificate_digest(make_certificate().chain)));
  }

  const std::string own = certificate_digest(node_certificate()->chain);
  const std::shared_ptr<CertificatePin> pin = std::make_shared<CertificatePin>();
  const std::unique_ptr<TestNode> server = node({.name = "a@localhost"});
};

INSTANTIATE_TEST_SUITE_P(Own, CertificateBinding, testing::Bool());

TEST_P(CertificateBinding, AToolReconnectsOnlyToTheSameCertificate) {
  const auto deadline = SocketStream::Clock::now() + std::chrono::minutes(1);
  EXPECT_EQ(SocketStream::open("127.0.0.1", server->port, Wire::tls, *pin, deadline).has_value(),
            GetParam());
}

TEST_P(CertificateBinding, ANodeReconnectsOnlyToTheSameCertificate) {
  const auto channel =
      open_channel("127.0.0.1", server->port, kPatientChannel, channel_credentials(Wire::tls, pin));
  const auto deadline = std::chrono::system_clock::now() + std::chrono::minutes(1);
  auto state = channel->GetState(true);
  while (state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING) {
    ASSERT_TRUE(channel->WaitForStateChange(state, deadline));
    state = channel->GetState(false);
  }
  EXPECT_EQ(state == GRPC_CHANNEL_READY, GetParam());
}

TEST_P(CertificateBinding, AProofDoesNotSurviveARelayThatRewritesTheDigest) {
  SessionTable table(server->setup.cookies, server->self, server->clock, server->log);
  ClientHandshake client(server->setup.cookies.front(), identity("b@h"), "here");
  const auto answer = table.hello("10.0.0.1", client.self(), client.nonce(), Wire::tls);
  ASSERT_TRUE(answer);
  const auto proof = client.on_hello(*answer, pin->digest());
  ASSERT_TRUE(proof);
  EXPECT_EQ(table.prove("10.0.0.1", answer->session_id, *proof, own).has_value(), GetParam());
}

}  // namespace
}  // namespace warren::transport
