// The listener and the dialler, on loopback ports that the system chooses.

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <vector>

#include "base/net/blocking_socket.h"
#include "base/net/dialler.h"
#include "base/net/first_to_accept.h"
#include "base/net/listener.h"
#include "tests/base/net/fake_names.h"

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
    dialler.dial(io.get_executor(), {host, port, name_wait, proves_identity, book},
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
  /// Returns the address that was reached, or the name of the error.
  std::string reach(const std::string& host) {
    dialled.reset();
    dial(host, listener.port());
    if (!run_until([this] { return dialled.has_value(); })) return "no callback";
    return *dialled ? (*dialled)->remote_endpoint().address().to_string()
                    : errc_name(dialled->error().code);
  }

  FakeNames names;
  boost::asio::io_context io;
  std::shared_ptr<AddressBook> book{std::make_shared<AddressBook>()};
  std::chrono::milliseconds name_wait{std::chrono::minutes(10)};
  bool proves_identity{false};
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
  book = names.book();
  for (std::size_t i = 0; i < AddressBook::kParallelLookUpsMax; ++i)
    book->look_up("slow" + std::to_string(i), {}, {});
  names.answer("broker", {"127.0.0.1"});
  dial("broker", listener.port());
  names.fail("slow0", Errc::unavailable);
  ASSERT_TRUE(run_until([this] { return dialled.has_value(); }));
  EXPECT_TRUE(*dialled);
}

TEST_F(ConnectionsTest, AnAddressThatDropsPacketsDoesNotHideTheNextOne) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  const SilentPort silent("127.0.0.2", listener.port());
  book = names.book();
  names.answer("broker", {"127.0.0.2", "127.0.0.3", "127.0.0.1"});
  EXPECT_EQ(reach("broker"), "127.0.0.1");
  const std::uint16_t port = listener.port();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  EXPECT_EQ(
      first_to_accept({{"127.0.0.2", port}, {"127.0.0.3", port}, {"127.0.0.1", port}}, deadline),
      2U);
  EXPECT_FALSE(first_to_accept({{"127.0.0.3", port}}, deadline));
}

TEST_F(ConnectionsTest, TheLastGoodAddressIsUsedWhileTheNameServerIsSilentOrFails) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  book = names.book();
  book->note_reached("broker:" + std::to_string(listener.port()), {"127.0.0.1", listener.port()});
  name_wait = std::chrono::milliseconds(1);
  EXPECT_EQ(reach("broker"), "127.0.0.1");
  name_wait = std::chrono::minutes(10);
  names.fail("broker", Errc::unavailable);
  EXPECT_EQ(reach("broker"), "127.0.0.1");
}

TEST_F(ConnectionsTest, AChangedNameIsFollowedAlthoughTheOldAddressWorks) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  book = names.book();
  names.answer("broker", {"127.0.0.1"});
  ASSERT_EQ(reach("broker"), "127.0.0.1");
  names.answer("broker", {"127.0.0.3"});
  EXPECT_EQ(reach("broker"), "unavailable");
}

TEST_F(ConnectionsTest, OnlyAProtocolThatProvesIdentityDialsADeletedName) {
  ASSERT_TRUE(listen(listener, "127.0.0.1"));
  book = names.book();
  names.answer("broker", {"127.0.0.1"});
  ASSERT_EQ(reach("broker"), "127.0.0.1");
  names.fail("broker", Errc::not_found);
  proves_identity = true;
  EXPECT_EQ(reach("broker"), "127.0.0.1");
  proves_identity = false;
  EXPECT_EQ(reach("broker"), "not_found");
  names.fail("broker", Errc::unavailable);
  EXPECT_EQ(reach("broker"), "not_found");
}

}  // namespace
}  // namespace warren::net
