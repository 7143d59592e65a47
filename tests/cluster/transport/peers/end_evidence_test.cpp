#include "cluster/transport/peers/end_evidence.h"

#include <gtest/gtest.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <boost/asio/io_context.hpp>

#include "base/error_cause.h"
#include "cluster/transport/sockets/send_backlog.h"

namespace warren::transport {
namespace {

/// The stream has no direct connection, and the sender's port refuses connections.
class IdleLifelineTest : public ::testing::Test {
 protected:
  using Tcp = boost::asio::ip::tcp;
  static constexpr const char* kHost = "127.0.0.1";

  void SetUp() override {
    port_ = sender_.on_opening(kHost, acceptor_.local_endpoint().port());
    ASSERT_NE(port_, 0);
    observer_.on_peer_called(kHost, port_);
    sender_.on_peer_reached(false);
    acceptor_.accept(accepted_);
    ASSERT_TRUE(observer_.on_accepted(accepted_.native_handle(), kHost,
                                      accepted_.remote_endpoint().port()));
    observer_.on_dial_failed(make_error(Errc::unavailable, "refused", Cause::port_closed));
  }

  void close_sender() {
    sender_.close();
    pollfd asked{accepted_.native_handle(), POLLRDHUP, 0};
    ASSERT_EQ(::poll(&asked, 1, 20'000), 1);
  }

  boost::asio::io_context io_;
  Tcp::acceptor acceptor_{io_, {boost::asio::ip::address_v4::loopback(), 0}};
  Tcp::socket accepted_{io_};
  EndEvidence sender_, observer_;
  std::uint16_t port_{0};
};

TEST_F(IdleLifelineTest, ItOutlivesThePairAndEndsWithTheSender) {
  sender_.tick(0, false);
  sender_.on_opening(kHost, acceptor_.local_endpoint().port());
  EXPECT_FALSE(observer_.is_conclusive());
  close_sender();
  observer_.tick(0, true);
  observer_.tick(60'000, false);
  EXPECT_TRUE(observer_.is_conclusive());
}

TEST_F(IdleLifelineTest, ACloseThatThePairSurvivesProvesNothing) {
  close_sender();
  observer_.tick(0, true);
  observer_.tick(1'000, true);
  EXPECT_FALSE(observer_.is_conclusive());
}

TEST_F(IdleLifelineTest, AnotherConnectionIsNotMistakenForIt) {
  EXPECT_FALSE(observer_.on_accepted(accepted_.native_handle(), "127.0.0.2", port_));
  EXPECT_FALSE(observer_.on_accepted(accepted_.native_handle(), kHost, 1));
  observer_.on_not_idle(kHost, port_);
  close_sender();
  EXPECT_FALSE(observer_.is_conclusive());
}

TEST(EndEvidenceTest, TheDirectConnectionLosesItsTimeLimitWhenThePairFalls) {
  boost::asio::io_context io;
  boost::asio::ip::tcp::socket socket(io, boost::asio::ip::tcp::v4());
  send_promptly(socket.native_handle());
  EndEvidence sender;
  sender.on_sending_over(socket.native_handle());
  for (const bool is_up : {true, false}) {
    sender.tick(0, is_up);
    int limit_ms = 0;
    socklen_t size = sizeof limit_ms;
    ASSERT_EQ(::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, &size),
              0);
    EXPECT_EQ(limit_ms != 0, is_up);
  }
}

}  // namespace
}  // namespace warren::transport
