// The version that a pipe's hello offers.

#include <gtest/gtest.h>

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {
namespace {

TEST(HelloTest, EachVersionIsReadAsItWasOffered) {
  for (const std::uint8_t version : {1, 2, 3, 6, 7, 8, 200})
    EXPECT_EQ(decode_frame(encode_frame({.version = version}))->version, version);
}

TEST(HelloTest, ALaterVersionSetsAllFlagsOfEarlierReleasesAndHasNoPayload) {
  const std::string later = encode_frame({.version = 9});
  EXPECT_EQ(later[2], '\xfc');
  EXPECT_EQ(later.size(), encode_frame({.version = 7}).size());
  EXPECT_EQ(encode_frame({.version = 3})[2], '\x0c');
}

}  // namespace
}  // namespace warren::broker::pipe
