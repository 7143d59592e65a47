// Real gRPC on a loopback port the system chooses.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <condition_variable>
#include <thread>

#include "base/error_cause.h"
#include "cluster/transport/calls/control_client.h"
#include "cluster/transport/calls/control_server.h"
#include "cluster/transport/sockets/encryption.h"
#include "tests/cluster/transport/peers/peer_proxy.h"
#include "tests/cluster/transport/support.h"

namespace warren::transport {
namespace {

namespace json = boost::json;

constexpr char kSecret[] = "RIGHTRIGHTRIGHTRIGHT";

/// Answers a few methods; `hang` keeps its sink until the test lets go of it.
class FakeHandler final : public Handler {
 public:
  void call(std::string method, json::object args, std::shared_ptr<CallSink> sink) override {
    if (method == "echo") return sink->done(args);
    if (method == "fail") return sink->fail(Errc::already_exists, "User \"u\" already exists");
    if (method == "cause") return sink->fail(Errc::conflict, "busy", Cause::in_use);
    if (method == "no_cause") return sink->fail(Errc::conflict, "the port is in use");
    if (method == "drop") return;
    if (method == "who") return sink->done(json::value(sink->peer().node_name));
    if (method == "rows") {
      for (std::int64_t i = 0; i < args.at("count").as_int64(); ++i) {
        if (!sink->row({{"name", "q" + std::to_string(i)}, {"messages", i}, {"other", "x"}})) break;
      }
      return sink->done(json::object{});
    }
    if (method == "big") return sink->done(json::value(std::string(3'000'000, 'b')));
    if (method == "hang") {
      const std::lock_guard guard(lock_);
      held_ = std::move(sink);
      came_.notify_all();
      return;
    }
    sink->fail(Errc::unsupported, "unknown method " + method);
  }

  std::shared_ptr<CallSink> held() {
    std::unique_lock guard(lock_);
    came_.wait(guard, [this] { return held_ != nullptr; });
    return std::move(held_);
  }

 private:
  std::mutex lock_;
  std::condition_variable came_;
  std::shared_ptr<CallSink> held_;
};

class ControlTest : public ::testing::Test {
 protected:
  void SetUp() override { start({}); }

  void start(ControlServerOptions options) {
    options.address = "127.0.0.1";
    options.cookies = {cookie_of(kSecret)};
    options.identity = identity("rabbit@here");
    options.identity.version_max = node_versions_;
    server_ = std::make_unique<ControlServer>(handler_, clock_, log_);
    const auto port = server_->start(options);
    ASSERT_TRUE(port) << port.error().text;
    port_ = *port;
  }

  Result<std::unique_ptr<ControlClient>> connect(const std::string& secret = kSecret,
                                                 const std::string& expected = "rabbit@here") {
    return ControlClient::connect({"127.0.0.1", port_, expected}, cookie_of(secret),
                                  identity("ctl-1@here", "ctl"), 10'000);
  }

  /// For bytes of the test's own.
  int connection() const {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port_);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
    return fd;
  }

  FakeHandler handler_;
  ManualClock clock_;
  MemoryLogger log_;
  std::unique_ptr<ControlServer> server_;
  std::uint16_t port_{0};
  std::uint32_t node_versions_{kEncryptedVersion};
};

TEST_F(ControlTest, CallsAreAnswered) {
  const auto client = connect();
  ASSERT_TRUE(client) << client.error().text;
  EXPECT_EQ((*client)->server().node_name, "rabbit@here");
  const auto echoed = (*client)->call("echo", {{"vhost", "/"}, {"bytes", "\xff\xfe"}}, {}, 5'000);
  ASSERT_TRUE(echoed) << echoed.error().text;
  EXPECT_EQ(echoed->at("vhost"), "/");
  EXPECT_EQ(echoed->at("bytes").as_string(), "\xff\xfe") << "names need not be UTF-8";
  EXPECT_EQ(*(*client)->call("who", {}, {}, 5'000), json::value("ctl-1@here"));
}

TEST_F(ControlTest, AnOldToolIsAnsweredAndAnOldNodeIsToldTheUpgradeStep) {
  const auto connect_earlier = [this](const std::string& role) {
    PeerIdentity self = identity("earlier@here", role);
    self.version_max = kEncryptedVersion - 1;
    self.product_version = "0.3.0";
    return ControlClient::connect({"127.0.0.1", port_, ""}, cookie_of(kSecret), self, 10'000);
  };
  const auto node = connect_earlier("node"), local_tool = connect_earlier("ctl");
  ASSERT_TRUE(local_tool) << local_tool.error().text;
  EXPECT_TRUE((*local_tool)->call("who", {}, {}, 30'000));
  ASSERT_FALSE(node);
  EXPECT_NE(node.error().text.find("upgrade through 0.8.0"), std::string::npos) << node.error().text;
}

TEST_F(ControlTest, ErrorsKeepTheirCodeAndText) {
  const auto client = connect();
  const auto failed = (*client)->call("fail", {}, {}, 5'000);
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().code, Errc::already_exists);
  EXPECT_EQ(failed.error().text, "User \"u\" already exists");
  EXPECT_EQ((*client)->call("drop", {}, {}, 5'000).error().code, Errc::internal);
  EXPECT_EQ((*client)->call("nonsense", {}, {}, 5'000).error().code, Errc::unsupported);
}

TEST_F(ControlTest, TheCauseOfAnErrorDoesNotDependOnItsText) {
  const auto client = connect();
  EXPECT_EQ((*client)->call("cause", {}, {}, 5'000).error().cause, Cause::in_use);
  EXPECT_EQ((*client)->call("no_cause", {}, {}, 5'000).error().cause, Cause::unspecified);
}

TEST_F(ControlTest, RowsComeInOrderAndOnlyWithTheColumnsAsked) {
  const auto client = connect();
  std::vector<json::object> rows;
  const auto done = (*client)->call(
      "rows", {{"count", 20'000}, {"columns", {"name", "messages"}}},
      [&](json::object row) { rows.push_back(std::move(row)); }, 30'000);
  ASSERT_TRUE(done) << done.error().text;
  ASSERT_EQ(rows.size(), 20'000u);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    ASSERT_EQ(rows[i], (json::object{{"name", "q" + std::to_string(i)}, {"messages", i}}));
  }
}

TEST_F(ControlTest, LargeResultsArriveWhole) {
  const auto client = connect();
  const auto big = (*client)->call("big", {}, {}, 10'000);
  ASSERT_TRUE(big) << big.error().text;
  EXPECT_EQ(big->as_string().size(), 3'000'000u);
}

/// A tool and a node, each of this release or of the first one, and somebody on the path between them.
TEST_F(ControlTest, WhoListensOnThePathReadsNeitherArgumentsNorAnswers) {
  for (const std::uint32_t tool : {1u, 2u, 3u}) {
    for (const std::uint32_t node : {1u, 2u, 3u}) {
      server_->stop();
      ControlServerOptions options;
      node_versions_ = node;
      start(options);
      const TcpProxy path(port_);
      PeerIdentity self = identity("ctl-1@here", "ctl");
      self.version_max = tool;
      const auto client = ControlClient::connect({"127.0.0.1", path.port(), "rabbit@here"}, cookie_of(kSecret), self, 10'000);
      ASSERT_TRUE(client) << client.error().text;
      const auto echoed = (*client)->call("echo", {{"password", "S3cret-of-dora"}}, {}, 5'000);
      ASSERT_TRUE(echoed) << echoed.error().text;
      EXPECT_EQ(echoed->at("password"), "S3cret-of-dora");
      EXPECT_EQ((*client)->call("rows", {{"count", 3'000}}, {}, 5'000).has_value(), true);
      const bool readable = path.seen().find("S3cret") != std::string::npos;
      EXPECT_EQ(readable, tool == 1 || node == 1) << "tool " << tool << ", node " << node;
      EXPECT_EQ(path.seen().find("q2999") != std::string::npos, readable);
      EXPECT_EQ(path.seen().find("ctl-1@here") == std::string::npos, tool == 3 && node == 3) << "only TLS hides the names";
    }
  }
}

TEST_F(ControlTest, NoSideShowsItsFingerprintBeforeTheProof) {
  server_->stop();
  node_versions_ = 2;  // in clear text, so that the relay can look
  ControlServerOptions options;
  start(options);
  const TcpProxy path(port_);
  for (const char* secret : {kSecret, "WRONGWRONGWRONGWRONG"}) {
    (void)ControlClient::connect({"127.0.0.1", path.port(), "rabbit@here"}, cookie_of(secret),
                                 identity("ctl-1@here", "ctl"), 10'000);
    EXPECT_EQ(path.seen().find(cookie_of(secret).fingerprint()), std::string::npos);
    EXPECT_EQ(path.seen().find(cookie_of(kSecret).fingerprint()), std::string::npos);
  }
  EXPECT_NE(path.seen().find("ctl-1@here"), std::string::npos);
}

TEST_F(ControlTest, AWrongCookieFailsAndEachSideShowsItsOwnFingerprint) {
  const auto client = connect("WRONGWRONGWRONGWRONG");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, Errc::unauthenticated);
  const std::string there = cookie_of(kSecret).fingerprint(), here = cookie_of("WRONGWRONGWRONGWRONG").fingerprint();
  EXPECT_NE(client.error().text.find(here), std::string::npos);
  EXPECT_EQ(client.error().text.find(there), std::string::npos);
  EXPECT_NE(log_.lines().find(there), std::string::npos);
  EXPECT_EQ(log_.lines().find(here), std::string::npos);
  for (const char* secret : {kSecret, "WRONGWRONGWRONGWRONG"})
    EXPECT_EQ(client.error().text.find(secret), std::string::npos);
  EXPECT_NE(log_.lines().find("disallowed node: peer=ctl-1@here"), std::string::npos);
}

TEST_F(ControlTest, AnotherNodeAtThePortIsNotedOnlyAfterTheProof) {
  const auto client = connect(kSecret, "rabbit@there");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, Errc::conflict);
  EXPECT_NE(client.error().text.find("is node rabbit@here, not rabbit@there"), std::string::npos);
}

TEST_F(ControlTest, ADeadlineEndsTheCallAndTellsTheHandler) {
  const auto client = connect();
  const auto late = (*client)->call("hang", {}, {}, 50);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Errc::timeout);
  const auto sink = handler_.held();
  EXPECT_EQ(sink->deadline_ms(), 50);
  while (!sink->closed()) std::this_thread::yield();
  EXPECT_FALSE(sink->row({}));
}

TEST_F(ControlTest, AnswersMayComeFromAnotherThreadLater) {
  const auto client = connect();
  std::thread later([this] {
    const auto sink = handler_.held();
    sink->row({{"a", 1}});
    sink->done(json::value("late"));
  });
  int rows = 0;
  const auto answer = (*client)->call(
      "hang", {}, [&](const json::object&) { ++rows; }, 10'000);
  later.join();
  ASSERT_TRUE(answer) << answer.error().text;
  EXPECT_EQ(rows, 1);
}

TEST_F(ControlTest, StopEndsCallsUnderWay) {
  const auto client = connect();
  std::thread stopper([this] {
    const auto sink = handler_.held();
    server_->stop(0);
    sink->done(json::object{});  // must be harmless
  });
  const auto answer = (*client)->call("hang", {}, {}, 10'000);
  stopper.join();
  ASSERT_FALSE(answer);
}

TEST_F(ControlTest, OversizeRequestsAreRefusedAndTheServerLives) {
  start([] {
    ControlServerOptions options;
    options.message_max_bytes = 100'000;
    return options;
  }());
  const auto client = connect();
  const auto big = (*client)->call("echo", {{"x", std::string(200'000, 'x')}}, {}, 5'000);
  ASSERT_FALSE(big);
  EXPECT_EQ(big.error().code, Errc::exhausted);
  EXPECT_TRUE((*client)->call("echo", {}, {}, 5'000));
}

TEST_F(ControlTest, AFullBacklogFailsTheCallInsteadOfGrowing) {
  start([] {
    ControlServerOptions options;
    options.call_backlog_max_bytes = 1'000;
    return options;
  }());
  const auto client = connect();
  const auto rows = (*client)->call("rows", {{"count", 1'000'000}}, {}, 20'000);
  ASSERT_FALSE(rows);
  EXPECT_EQ(rows.error().code, Errc::exhausted);
}

TEST_F(ControlTest, TooManyFailuresAreNotHeardAnyMore) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(connect("WRONG").error().code, Errc::unauthenticated);
  EXPECT_EQ(connect().error().code, Errc::exhausted);
  clock_.advance(500);
  EXPECT_TRUE(connect());
}

TEST_F(ControlTest, TwoServersCannotShareAPort) {
  ControlServerOptions options;
  options.address = "127.0.0.1";
  options.port = port_;
  options.cookies = {cookie_of(kSecret)};
  options.identity = identity("rabbit@second");
  ControlServer second(handler_, clock_, log_);
  const auto port = second.start(options);
  ASSERT_FALSE(port);
  EXPECT_EQ(port.error().code, Errc::io);
  EXPECT_NE(port.error().text.find(std::to_string(port_)), std::string::npos);
}

TEST_F(ControlTest, NobodyListeningAndUnknownHostsAreToldApart) {
  server_->stop(0);
  EXPECT_EQ(connect().error().code, Errc::unavailable);
  const auto nowhere = ControlClient::connect({"no-such-host.invalid", 1, ""}, cookie_of(kSecret),
                                              identity("c", "ctl"), 5'000);
  ASSERT_FALSE(nowhere);
  EXPECT_EQ(nowhere.error().code, Errc::not_found);
  EXPECT_NE(nowhere.error().text.find("no-such-host.invalid"), std::string::npos);
}

/// Garbage on the port must not hurt anybody else.
TEST_F(ControlTest, LargeRequestsArriveWholeOnceTheCookieIsProved) {
  const auto client = connect();
  const std::string text(3'000'000, 'x');
  const auto echoed = (*client)->call("echo", {{"text", text}}, {}, 10'000);
  ASSERT_TRUE(echoed) << echoed.error().text;
  EXPECT_TRUE(echoed->at("text").as_string() == text);
}

TEST_F(ControlTest, WhoProvesNothingCannotFillTheMemory) {
  const int fd = connection();
  // HTTP/2 with frames of a type that nobody knows, which must be taken and ignored.
  constexpr std::size_t kFrame = 16'384;
  const std::string settings("\0\0\0\4\0\0\0\0\0", 9), strange("\0\x40\0\x77\0\0\0\0\0", 9);
  std::string bytes = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings;
  std::size_t sent = 0;
  constexpr std::size_t kMuch = 256 << 20;
  while (sent < kMuch) {
    const ssize_t n = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n < 0) break;
    sent += static_cast<std::size_t>(n);
    bytes.erase(0, static_cast<std::size_t>(n));
    if (bytes.empty()) bytes = strange + std::string(kFrame, 'x');
  }
  ::close(fd);
  EXPECT_LT(sent, kMuch) << "all of it was taken";
  EXPECT_TRUE(connect()) << "others come in";
}

/// gRPC's server speaks first; who waits for it gets it, too.
TEST_F(ControlTest, WhoSaysNothingFirstIsStillServed) {
  const int fd = connection();
  char head[9]{};
  ASSERT_EQ(::recv(fd, head, sizeof head, MSG_WAITALL), ssize_t{sizeof head});
  EXPECT_EQ(head[3], 4) << "HTTP/2's settings";
  ::close(fd);
}

TEST_F(ControlTest, GarbageBytesAreDropped) {
  for (const std::string& junk :
       {std::string("AMQP\0\0\x09\x01", 8), std::string("GET / HTTP/1.1\r\n\r\n"),
        std::string(5'000, '\xff'),
        std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\xff\xff\xff\xff\xff\xff\xff\xff\xff")}) {
    const int fd = connection();
    ASSERT_EQ(::send(fd, junk.data(), junk.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(junk.size()));
    ::close(fd);
  }
  const auto client = connect();
  ASSERT_TRUE(client) << client.error().text;
  EXPECT_TRUE((*client)->call("echo", {}, {}, 5'000));
}

}  // namespace
}  // namespace warren::transport
