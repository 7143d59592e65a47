// The listener and the dialler, on loopback ports that the system chooses.

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <optional>
#include <vector>

#include "base/net/blocking_socket.h"
#include "base/net/dialler.h"
#include "base/net/listener.h"

namespace warren::net {
namespace {

class ConnectionsTest : public testing::Test {
 protected:
  Result<void> listen(Listener& on, const std::string& address, std::uint16_t port = 0) {
    return on.open(io, address, port, 64, [this](Socket socket) {
      accepted.push_back(std::move(socket));
      return true;
    });
  }
  void dial(const std::string& host, std::uint16_t port) {
    dialler.dial(io.get_executor(), workers, host, port,
                 [this](Result<Socket> socket) { dialled.emplace(std::move(socket)); });
  }
  template <class Done>
  bool run_until(const Done& done) {
    const auto busy =
        boost::asio::require(io.get_executor(), boost::asio::execution::outstanding_work.tracked);
    io.restart();
    while (!done() && io.run_one_for(std::chrono::minutes(1)) != 0) continue;
    return done();
  }

  boost::asio::io_context io;
  Workers workers;
  Listener listener;
  Dialler dialler;
  std::vector<Socket> accepted;
  std::optional<Result<Socket>> dialled;
};

TEST_F(ConnectionsTest, ANameIsResolvedAndItsAddressesAreTried) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  dial("localhost", listener.port());
  ASSERT_TRUE(run_until([this] { return dialled && !accepted.empty(); }));
  ASSERT_TRUE(*dialled) << dialled->error().text;
  EXPECT_EQ((*dialled)->local_endpoint(), accepted[0].remote_endpoint());
  EXPECT_TRUE((*dialled)->non_blocking());
  EXPECT_TRUE(accepted[0].non_blocking());
}

TEST_F(ConnectionsTest, EveryConnectionOfABurstIsAccepted) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  std::vector<BlockingSocket> clients(30);
  for (BlockingSocket& client : clients) ASSERT_TRUE(client.connect("127.0.0.1", listener.port()));
  EXPECT_TRUE(run_until([&] { return accepted.size() == clients.size(); }));
}

TEST_F(ConnectionsTest, AClosedPortRefuses) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  listener.close();
  dial("127.0.0.1", listener.port());
  ASSERT_TRUE(run_until([this] { return dialled.has_value(); }));
  ASSERT_FALSE(*dialled);
  EXPECT_EQ(dialled->error().code, Errc::unavailable);
}

TEST_F(ConnectionsTest, ATakenPortAndAWrongAddressHaveTheirOwnErrors) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  Listener second;
  EXPECT_EQ(listen(second, "127.0.0.1", listener.port()).error().code, Errc::already_exists);
  EXPECT_EQ(listen(second, "localhost").error().code, Errc::invalid_argument);
  EXPECT_FALSE(second.is_open());
}

TEST_F(ConnectionsTest, ACancelledAttemptMakesNoCallback) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  dial("127.0.0.1", listener.port());
  dialler.cancel();
  listener.close();
  io.run();
  EXPECT_FALSE(dialled);
  EXPECT_TRUE(accepted.empty());
}

TEST_F(ConnectionsTest, ALookUpWaitsWhileTheWorkersAreFull) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  std::promise<void> go;
  const std::shared_future<void> released = go.get_future();
  while (workers.run([released] { released.wait(); })) continue;
  dial("localhost", listener.port());
  go.set_value();
  ASSERT_TRUE(run_until([this] { return dialled.has_value(); }));
  EXPECT_TRUE(*dialled);
}

}  // namespace
}  // namespace warren::net
