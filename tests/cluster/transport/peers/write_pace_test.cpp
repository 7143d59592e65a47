#include "cluster/transport/peers/write_pace.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace warren::transport {
namespace {

using std::chrono::milliseconds;

/// Full writes one after another on a link that takes so many bytes in a millisecond.
void write(WritePace& pace, std::size_t per_ms, int writes) {
  for (int i = 0; i < writes; ++i) pace.wrote(pace.bytes(), milliseconds(pace.bytes() / per_ms));
}

TEST(WritePace, FastLinksGetLargeWrites) {
  WritePace pace;
  write(pace, 100'000, 10);
  EXPECT_EQ(pace.bytes(), kMessageBytes);
}

TEST(WritePace, AWriteHoldsASlowLinkForAMomentAtMost) {
  WritePace pace;
  write(pace, 100'000, 10);
  write(pace, 1'000, 1);  // 8 Mbit/s from now on
  for (int i = 0; i < 20; ++i) {
    EXPECT_LE(pace.bytes(), 1'000u * static_cast<std::size_t>(WritePace::kMostTime.count()));
    write(pace, 1'000, 1);
  }
  write(pace, 100, 5);
  EXPECT_EQ(pace.bytes(), WritePace::kLeastBytes);
  write(pace, 1, 5);
  EXPECT_EQ(pace.bytes(), WritePace::kLeastBytes) << "not nothing";
}

TEST(WritePace, SmallWritesDoNotTellThatALinkIsFast) {
  WritePace pace;
  write(pace, 100, 5);
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(pace.wrote(100, milliseconds(0)));
  EXPECT_EQ(pace.bytes(), WritePace::kLeastBytes);
  write(pace, 100'000, 10);
  EXPECT_EQ(pace.bytes(), kMessageBytes);
}

}  // namespace
}  // namespace warren::transport
