#include "cluster/transport/calls/packed_text.h"

#include <gtest/gtest.h>

namespace warren::transport {
namespace {

TEST(PackedTextTest, WhatWasPackedComesBack) {
  std::string text;
  for (int i = 0; i < 100'000; ++i) text += std::to_string(i);
  for (const std::size_t size :
       {std::size_t{0}, std::size_t{1}, std::size_t{2}, std::size_t{3}, text.size()}) {
    const std::string packed = pack_text(text.substr(0, size));
    const auto back = unpack_text(packed, text.size());
    ASSERT_TRUE(back) << back.error().text;
    EXPECT_TRUE(*back == text.substr(0, size)) << size;
  }
  EXPECT_LT(pack_text(text).size(), text.size());
}

TEST(PackedTextTest, BadInputIsRefused) {
  const std::string packed = pack_text(std::string(100'000, 'x'));
  EXPECT_EQ(unpack_text(packed, 99'999).error().code, Errc::exhausted);
  EXPECT_EQ(unpack_text("", 10).error().code, Errc::corruption);
  EXPECT_EQ(unpack_text("not base64!", 10).error().code, Errc::corruption);
  EXPECT_EQ(unpack_text("AAAA", 10).error().code, Errc::corruption);
  EXPECT_EQ(unpack_text(packed.substr(0, packed.size() / 8 * 4), 1 << 20).error().code,
            Errc::corruption);
}

}  // namespace
}  // namespace warren::transport
