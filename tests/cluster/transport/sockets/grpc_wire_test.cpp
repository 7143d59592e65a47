// gRPC calls on one connection, against a scripted server.
#include "cluster/transport/sockets/grpc_wire.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/prng.h"

namespace warren::transport {
namespace {

/// What the client wrote, and what it reads next.
struct Line {
  std::string sent, to_come;
  std::size_t at_once{SIZE_MAX};
};

class Script final : public SocketStream {
 public:
  explicit Script(std::shared_ptr<Line> line) : line_(std::move(line)) {}
  Result<> read(std::string& into, Clock::time_point) override {
    if (line_->to_come.empty()) return make_error(Errc::unavailable, "Socket closed");
    const std::size_t size = std::min(line_->at_once, line_->to_come.size());
    into += line_->to_come.substr(0, size);
    line_->to_come.erase(0, size);
    return {};
  }
  Result<> write(std::string_view bytes, Clock::time_point) override {
    line_->sent += bytes;
    return {};
  }

 private:
  std::shared_ptr<Line> line_;
};

std::string frame(int type, int flags, std::uint32_t stream, std::string_view payload) {
  std::string out;
  ByteWriter to(out);
  to.u8(0);
  to.u16(static_cast<std::uint16_t>(payload.size()));
  to.u8(static_cast<std::uint8_t>(type));
  to.u8(static_cast<std::uint8_t>(flags));
  to.u32(stream);
  to.bytes(payload);
  return out;
}

std::string message(std::string_view text) {
  std::string out(1, '\0');
  ByteWriter(out).str32(text);
  return out;
}

std::string header(std::string_view name, std::string_view value) {
  std::string out("\0", 1);
  ByteWriter(out).str8(name);
  ByteWriter(out).str8(value);
  return out;
}

/// What every server says first, and the head of an answer.
const std::string kHello = frame(4, 0, 0, "");
const std::string kHead = frame(1, 4, 1, "\x88");

std::string end(std::string_view status, std::string_view text = "") {
  return frame(1, 5, 1, header("grpc-status", status) + header("grpc-message", text));
}

std::string window(std::uint32_t stream, std::uint32_t more) {
  std::string payload;
  ByteWriter(payload).u32(more);
  return frame(8, 0, stream, payload);
}

class GrpcWireTest : public ::testing::Test {
 protected:
  Result<std::string> ask(std::string answer, std::string_view request = "question") {
    line->to_come = std::move(answer);
    GrpcWire wire(std::make_unique<Script>(line), "host:1");
    return wire.ask("/some.Service/Method", request,
                    SocketStream::Clock::now() + std::chrono::hours(1));
  }
  std::shared_ptr<Line> line = std::make_shared<Line>();
};

TEST_F(GrpcWireTest, AnAnswerComesInAnyPieces) {
  const std::string answer = kHello + kHead + frame(0, 0, 1, message("yes").substr(0, 3)) +
                             frame(6, 0, 0, "12345678") +
                             frame(0, 8, 1, "\x02" + message("yes").substr(3) + "xx") + end("0");
  for (line->at_once = 1; line->at_once < answer.size(); line->at_once += 7) {
    const auto got = ask(answer);
    ASSERT_TRUE(got) << got.error().text;
    EXPECT_EQ(*got, "yes");
    EXPECT_NE(line->sent.find(frame(6, 1, 0, "12345678")), std::string::npos)
        << "a ping is answered";
  }
}

TEST_F(GrpcWireTest, ARefusalIsTold) {
  const auto got =
      ask(kHello + frame(1, 5, 1,
                         "\x88" + header("grpc-status", "8") +
                             header("grpc-message", "64 calls %E2%80%93 try again, 5%")));
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error().code, Errc::exhausted);
  EXPECT_EQ(got.error().text, "64 calls – try again, 5%");
}

TEST_F(GrpcWireTest, ALongQuestionWaitsForRoom) {
  const std::string question(100'000, 'q');
  EXPECT_FALSE(ask("", question));
  EXPECT_LT(line->sent.size(), 66'500U) << "as much as HTTP/2 allows at first";
  line->sent.clear();
  ASSERT_TRUE(ask(kHello + window(0, 50'000) + window(1, 20'000) + window(1, 20'000) + kHead +
                      frame(0, 0, 1, message("yes")) + end("0"),
                  question));
  EXPECT_EQ(std::count(line->sent.begin(), line->sent.end(), 'q'), 100'000);
}

TEST_F(GrpcWireTest, ABrokenConnectionIsNoAnswer) {
  for (const std::string& answer :
       {std::string(), kHead + frame(0, 0, 1, message("yes").substr(0, 6)),
        frame(3, 0, 1, std::string_view("\0\0\0\1", 4)), kHead + frame(0, 1, 1, message("yes"))}) {
    const auto got = ask(kHello + answer);
    ASSERT_FALSE(got);
    EXPECT_EQ(got.error().code, Errc::unavailable);
  }
}

TEST_F(GrpcWireTest, WhatIsNotGrpcEndsInAnError) {
  EXPECT_EQ(ask("HTTP/1.1 400 Bad Request\r\n\r\n").error().code, Errc::corruption);
  constexpr std::uint64_t kSeed = 5;
  Prng random(kSeed);
  const std::string good = kHello + kHead + frame(0, 0, 1, message("yes")) + end("0", "text");
  for (int i = 0; i < 20'000; ++i) {
    std::string bad = good;
    for (int n = 0; n < 3; ++n)
      bad[random.below(bad.size())] = static_cast<char>(random.below(256));
    (void)ask(bad);  // the call must end, whatever the bytes are
  }
}

}  // namespace
}  // namespace warren::transport
