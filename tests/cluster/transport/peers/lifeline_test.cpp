#include "cluster/transport/peers/lifeline.h"

#include <gtest/gtest.h>
#include <poll.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <string>

namespace warren::transport {
namespace {

class LifelineTest : public ::testing::Test {
 protected:
  using Tcp = boost::asio::ip::tcp;

  LifelineTest() {
    Tcp::acceptor acceptor(io_, {boost::asio::ip::address_v4::loopback(), 0});
    sender_.connect(acceptor.local_endpoint());
    acceptor.accept(receiver_);
    watched_.hold(receiver_.native_handle());
  }

  void await_end() {
    pollfd asked{receiver_.native_handle(), POLLRDHUP, 0};
    for (int round = 0; round < 2'000 && ::poll(&asked, 1, 10) == 0; ++round)
      watched_.discard_input();
    ASSERT_NE(asked.revents, 0);
  }

  boost::asio::io_context io_;
  Tcp::socket sender_{io_}, receiver_{io_};
  Lifeline watched_;
};

TEST_F(LifelineTest, TheConnectionEndsOnlyWithTheSendersLifeline) {
  Lifeline held;
  held.hold(sender_.native_handle());
  sender_.close();
  EXPECT_FALSE(watched_.is_closed_by_peer());
  held.release();
  await_end();
  EXPECT_TRUE(watched_.is_closed_by_peer());
  watched_.release();
  EXPECT_FALSE(watched_.is_closed_by_peer());
}

TEST_F(LifelineTest, TheEndIsSeenBehindAFullConnection) {
  const std::string bytes(65'536, 'x');
  sender_.non_blocking(true);
  for (boost::system::error_code full; !full;) sender_.write_some(boost::asio::buffer(bytes), full);
  sender_.close();
  await_end();
  EXPECT_TRUE(watched_.is_closed_by_peer());
}

TEST_F(LifelineTest, AResetProvesNothingEvenAfterItsErrorWasRead) {
  sender_.set_option(Tcp::socket::linger(true, 0));
  sender_.close();
  await_end();
  EXPECT_FALSE(watched_.is_closed_by_peer());
  watched_.discard_input();
  EXPECT_FALSE(watched_.is_closed_by_peer());
}

}  // namespace
}  // namespace warren::transport
