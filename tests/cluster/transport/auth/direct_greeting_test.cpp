#include "cluster/transport/auth/direct_greeting.h"

#include <gtest/gtest.h>

#include "cluster/transport/auth/handshake.h"

namespace warren::transport {
namespace {

DirectGreeting some() {
  return {std::string(kSessionIdBytes, 's'), 7, 3, std::string(kProofBytes, 'p')};
}

TEST(DirectGreeting, IsReadAsItWasWritten) {
  const DirectGreeting got = read_greeting(greeting_bytes(some()));
  EXPECT_EQ(got.session_id, some().session_id);
  EXPECT_EQ(got.number, 7u);
  EXPECT_EQ(got.stream, 3u);
  EXPECT_EQ(got.proof, some().proof);
}

TEST(DirectGreeting, IsKnownFromTheFirstByteThatDiffers) {
  const std::string whole = greeting_bytes(some());
  ASSERT_EQ(whole.size(), kDirectGreetingBytes);
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(greets(whole.substr(0, size)), Greets::unclear) << size;
  EXPECT_EQ(greets(whole), Greets::directly);
  for (const char* other : {"P", "PRI * HTTP/2.0", "\x16\x03\x01", "WARREN2\n", "GET / HTTP/1.1"})
    EXPECT_EQ(greets(other), Greets::otherwise) << other;
}

}  // namespace
}  // namespace warren::transport
