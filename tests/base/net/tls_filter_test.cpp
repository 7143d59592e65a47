// A TlsFilter that takes its records directly from a socket.

#include "base/net/tls_filter.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>
#include <utility>

#include "base/net/socket_input.h"

namespace warren::net {
namespace {

class TlsFromSocketTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    for (int flight = 0; flight < 2; ++flight) {
      ASSERT_TRUE(sender.decrypt(std::exchange(receiver.outgoing(), {}), text));
      ASSERT_TRUE(receiver.decrypt(std::exchange(sender.outgoing(), {}), text));
    }
    ASSERT_TRUE(receiver.established());
  }
  void TearDown() override {
    for (const int end : ends) ::close(end);
  }

  TlsSession open(TlsRole role) const {
    const auto context =
        TlsContext::make({.role = role, .ciphers = {"TLS_AES_128_GCM_SHA256"}, .preshared = true});
    return (*context)->open(key);
  }
  void send_ciphertext() {
    const std::string bytes = std::exchange(sender.outgoing(), {});
    ASSERT_EQ(::send(ends[0], bytes.data(), bytes.size(), 0), std::ssize(bytes));
  }
  Result<> read_all(SocketInput& input) {
    std::array<char, 3000> buffer;
    for (;;) {
      const auto size = receiver.read(input, buffer);
      if (!size) return size.error();
      if (*size == 0) return {};
      text.append(buffer.data(), *size);
    }
  }

  const PresharedKey key{"test", std::string(32, 'k')};
  TlsFilter sender{open(TlsRole::client)}, receiver{open(TlsRole::server)};
  std::array<int, 2> ends{-1, -1};
  std::string text;
};

TEST_F(TlsFromSocketTest, ATurnKeepsItsLimitAndLeavesNoWholeRecordUnread) {
  for (const std::size_t limit : {3U, 1000U, 16'406U, 20'000U, 1U << 20}) {
    std::string sent;
    for (const std::size_t size : {1U, 40'000U, 7U, 16'384U, 2U, 3U}) {
      const std::string part(size, static_cast<char>(size));
      ASSERT_TRUE(sender.encrypt(part));
      sent += part;
    }
    std::size_t left = sender.outgoing().size();
    send_ciphertext();
    while (left > 0) {
      SocketInput input(ends[1], limit);
      ASSERT_TRUE(read_all(input));
      ASSERT_EQ(input.received(), std::min(left, limit));
      left -= input.received();
    }
    EXPECT_TRUE(std::exchange(text, {}) == sent) << limit;
  }
}

TEST_F(TlsFromSocketTest, ThePiecesOfARopeArriveInTheFewestRecords) {
  constexpr std::size_t kRecord = TlsFilter::kRecordMax, kRecordOverhead = 22;
  std::string body(40'000, '\0');
  for (std::size_t i = 0; i < body.size(); ++i) body[i] = static_cast<char>(i % 251);
  for (const std::size_t head : {0U, 9U, 16'384U})
    for (const std::size_t size : {1U, 16'375U, 16'384U, 40'000U})
      for (const std::size_t tail : {0U, 5U}) {
        Rope rope(std::string(head, 'h'));
        rope.share(std::string_view(body).substr(0, size), nullptr);
        rope.text().append(tail, 't');
        ASSERT_TRUE(sender.encrypt(rope));
        const std::size_t records = (rope.size() + kRecord - 1) / kRecord;
        EXPECT_EQ(sender.outgoing().size(), rope.size() + records * kRecordOverhead);
        ASSERT_TRUE(receiver.decrypt(std::exchange(sender.outgoing(), {}), text));
        EXPECT_TRUE(std::exchange(text, {}) == std::move(rope).flat()) << head << ' ' << size;
      }
}

TEST_F(TlsFromSocketTest, AnEmptySocketDiffersFromAClosedOne) {
  SocketInput empty(ends[1], 100), closed(ends[1], 100);
  EXPECT_TRUE(read_all(empty));
  EXPECT_FALSE(empty.end());
  ::shutdown(ends[0], SHUT_WR);
  EXPECT_TRUE(read_all(closed));
  EXPECT_TRUE(closed.end());
}

TEST_F(TlsFromSocketTest, AChangedRecordIsRefusedAfterTheIntactOnes) {
  ASSERT_TRUE(sender.encrypt("intact") && sender.encrypt("changed"));
  sender.outgoing().back() ^= 1;
  send_ciphertext();
  SocketInput input(ends[1], 1000);
  EXPECT_FALSE(read_all(input));
  EXPECT_EQ(text, "intact");
}

}  // namespace
}  // namespace warren::net
