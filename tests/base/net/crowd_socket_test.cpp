#include "base/net/crowd_socket.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <boost/asio/post.hpp>
#include <string>

namespace warren::net {
namespace {

class CrowdSocketTest : public testing::Test {
 protected:
  struct Ends {
    std::unique_ptr<CrowdSocket> own;
    Socket remote;

    void remote_sends() { ASSERT_EQ(::write(remote.native_handle(), "x", 1), 1); }
    void fill() const {
      const std::string bytes(4'096, 'x');
      while (::write(own->descriptor(), bytes.data(), bytes.size()) > 0) continue;
    }
    /// Returns true at the end of the connection.
    bool drain() {
      std::array<char, 4'096> bytes{};
      ssize_t count = 1;
      while (count > 0) count = ::read(remote.native_handle(), bytes.data(), bytes.size());
      return count == 0;
    }
  };

  Ends connect() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    Socket own(io_), remote(io_);
    EXPECT_TRUE(adopt(own, ends[0]) && adopt(remote, ends[1]));
    return {CrowdSocket::take(own), std::move(remote)};
  }
  std::function<void()> note(char event) {
    return [this, event] { events_ += event; };
  }
  std::string run() {
    io_.restart();
    io_.poll();
    return std::exchange(events_, {});
  }

  boost::asio::io_context io_{1};
  std::string events_;
};

TEST_F(CrowdSocketTest, EachDirectionWaitsForItsOwnEvent) {
  Ends ends = connect();
  ends.fill();
  ends.own->when_readable(note('r'));
  ends.own->when_writable(note('w'));
  EXPECT_EQ(run(), "");
  ends.remote_sends();
  EXPECT_EQ(run(), "r");
  ends.drain();
  EXPECT_EQ(run(), "w");
}

TEST_F(CrowdSocketTest, AnEndThatNobodyAwaitedIsReportedToLaterWaits) {
  Ends ends = connect();
  ends.remote.close();
  EXPECT_EQ(run(), "");
  ends.own->when_readable(note('r'));
  ends.own->when_writable(note('w'));
  EXPECT_EQ(run(), "wr");
}

TEST_F(CrowdSocketTest, PostedWorkPrecedesTheNextRead) {
  Ends ends = connect();
  ends.remote_sends();
  ends.own->when_readable([&] {
    ends.own->when_readable(note('r'));
    boost::asio::post(io_, note('p'));
  });
  EXPECT_EQ(run(), "pr");
}

TEST_F(CrowdSocketTest, ACallbackMayDestroyReadySocketsAndAddAnother) {
  Ends first = connect(), second = connect();
  first.remote_sends();
  first.own->when_readable(note('1'));
  first.own->when_writable([&] {
    first.own.reset();
    second.own.reset();
    second = connect();
    second.own->when_writable(note('n'));
  });
  second.own->when_writable(note('2'));
  EXPECT_EQ(run(), "n");
}

TEST_F(CrowdSocketTest, TheLoopHasNoWorkAfterTheLastSocket) {
  connect();
  Ends ends = connect();
  ends.own->when_writable(note('w'));
  EXPECT_EQ(run(), "w");
  ends.own.reset();
  EXPECT_TRUE(ends.drain());
  run();
  EXPECT_TRUE(io_.stopped());
}

}  // namespace
}  // namespace warren::net
