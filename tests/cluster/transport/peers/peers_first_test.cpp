// The order in which the event loop serves a peer, a timer and many ready clients. No input is ever
// read, so a socket is ready as soon as the test waits for it.

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/steady_timer.hpp>
#include <thread>
#include <vector>

#include "base/net/crowd_socket.h"
#include "base/net/socket_round.h"
#include "base/net/threads/io_threads.h"
#include "cluster/transport/peers/direct_socket.h"

namespace warren::transport {
namespace {

/// The parameter is the number of I/O threads.
class PeersFirstTest : public testing::TestWithParam<int> {
 protected:
  static constexpr std::size_t kClients = 400;

  void SetUp() override {
    ASSERT_TRUE(net::IoThreads::start(io_, static_cast<std::size_t>(GetParam())));
    peer_.socket() = socket_with_input();
    peer_.establish(nullptr);
    for (std::size_t i = 0; i < kClients; ++i) {
      net::Socket socket = socket_with_input();
      if (net::IoThreads* threads = net::IoThreads::of(io_))
        threaded_.push_back(
            std::make_unique<net::ThreadedSocket>(*threads, socket, nullptr, nullptr));
      else
        crowd_.push_back(net::CrowdSocket::take(socket));
    }
    bool has_frame = false;
    peer_.when_readable([&] { has_frame = true; });
    serve_clients([] {});
    while (!has_frame) ASSERT_EQ(io_.run_one_for(std::chrono::minutes(1)), 1U);
  }

  net::Socket socket_with_input() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    EXPECT_EQ(::write(ends[1], "x", 1), 1);
    ::close(ends[1]);
    net::Socket socket(io_);
    EXPECT_TRUE(net::adopt(socket, ends[0]));
    return socket;
  }

  /// Makes all clients ready, and runs the loop until each has done `work`.
  void serve_clients(const std::function<void()>& work) {
    served_ = 0;
    const auto serve = [&] {
      work();
      ++served_;
    };
    for (const auto& client : threaded_) client->when_readable(4'096, serve);
    for (const auto& client : crowd_) client->when_readable(serve);
    while (served_ < kClients) ASSERT_EQ(io_.run_one_for(std::chrono::minutes(1)), 1U);
  }

  void keep_peer_busy() {
    peer_.when_readable([this] {
      std::this_thread::sleep_for(net::SocketRound::kTimeMax);
      keep_peer_busy();
    });
  }

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<net::Executor> keeps_running_{io_.get_executor()};
  DirectSocket peer_{io_};
  std::vector<std::unique_ptr<net::ThreadedSocket>> threaded_;
  std::vector<std::unique_ptr<net::CrowdSocket>> crowd_;
  std::size_t served_{0};
};

TEST_P(PeersFirstTest, AFrameWaitsForAtMostTwoRoundsOfClients) {
  std::size_t before_frame = kClients;
  serve_clients([&] {
    if (served_ == 0) peer_.when_readable([&] { before_frame = served_; });
  });
  EXPECT_LE(before_frame, 2 * net::SocketRound::kSocketsMax);
}

TEST_P(PeersFirstTest, FewCostlyClientsPrecedeAFrameAndATimer) {
  std::size_t before_frame = kClients, before_timer = kClients;
  boost::asio::steady_timer timer(io_, std::chrono::seconds(0));
  serve_clients([&] {
    if (served_ == 0) {
      peer_.when_readable([&] { before_frame = served_; });
      timer.async_wait([&](boost::system::error_code) { before_timer = served_; });
    }
    if (served_ % net::SocketRound::kSocketsMin == 0)
      std::this_thread::sleep_for(net::SocketRound::kTimeMax);
  });
  EXPECT_LE(before_frame, 2 * net::SocketRound::kSocketsMin);
  // The kernel may report the timer a little late.
  EXPECT_LT(before_timer, kClients);
}

TEST_P(PeersFirstTest, ABusyPeerDoesNotStarveTheClients) {
  keep_peer_busy();
  serve_clients([] {});
  EXPECT_EQ(served_, kClients);
}

INSTANTIATE_TEST_SUITE_P(IoThreads, PeersFirstTest, testing::Values(0, 1));

}  // namespace
}  // namespace warren::transport
