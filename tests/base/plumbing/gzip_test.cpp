#include "base/plumbing/gzip.h"

#include <gtest/gtest.h>

#include <array>

namespace warren {
namespace {

/// Made by `printf hello | gzip -n`.
constexpr std::string_view kPackedHello{
    "\x1f\x8b\x08\0\0\0\0\0\0\x03\xcb\x48\xcd\xc9\xc9\x07\0\x86\xa6\x10\x36\x05\0\0\0", 25};

TEST(GzipTest, ReadsWhatTheToolGzipWrites) { EXPECT_EQ(*gunzip(kPackedHello, 5), "hello"); }

TEST(GzipTest, GivesBackWhatCameInPieces) {
  Deflater deflater;
  std::string packed, all;
  for (int i = 0; i < 20'000; ++i) {
    const std::string piece = R"({"name":"queue )" + std::to_string(i) + "\"},";
    deflater.add(piece, i == 19'999, packed);
    all += piece;
  }
  EXPECT_LT(packed.size() * 4, all.size());
  EXPECT_EQ(*gunzip(packed, all.size()), all);
  EXPECT_EQ(gunzip(packed, all.size() - 1).error().code, Errc::exhausted);
}

TEST(GzipTest, ACutOrChangedStreamIsDamaged) {
  for (std::size_t size = 0; size < kPackedHello.size(); ++size)
    EXPECT_EQ(gunzip(kPackedHello.substr(0, size), 100).error().code, Errc::corruption) << size;
  std::string changed(kPackedHello);
  changed[18] ^= 1;
  EXPECT_EQ(gunzip(changed, 100).error().code, Errc::corruption);
}

TEST(GzipTest, OneCallFillsARoomOfTheExactSizeAndLeavesTheNextMember) {
  const std::string twice = std::string(kPackedHello) + std::string(kPackedHello);
  std::string_view left = twice;
  Inflater inflater;
  for (const std::size_t expected_left : {kPackedHello.size(), std::size_t{0}}) {
    std::array<char, 5> room{};
    EXPECT_EQ(inflater.read(left, room), 5U);
    EXPECT_EQ(std::string_view(room.data(), room.size()), "hello");
    EXPECT_EQ(inflater.state(), Inflater::State::ended);
    EXPECT_EQ(left.size(), expected_left);
    inflater.restart();
  }
}

}  // namespace
}  // namespace warren
