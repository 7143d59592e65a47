// The limits of the runs into which Publish frames are joined.

#include "node/protocols/stream/access/joined_frames.h"

#include <gtest/gtest.h>

#include <string>

namespace warren::stream_protocol {
namespace {

/// The number of frames with one entry of this size that are joined before the runs must be stored.
std::size_t frames_joined(std::size_t frame_max, std::size_t entry_bytes, std::uint8_t streams) {
  const std::string bytes(entry_bytes, '\0');
  const broker::PublishedEntry entry{.bytes = bytes};
  JoinedFrames joined(frame_max);
  std::size_t count = 0;
  for (; count < 100'000; ++count) {
    const auto publisher = static_cast<std::uint8_t>(count % streams);
    const JoinedFrames::Frame frame{publisher, publisher + 1U, 0, {&entry, 1}};
    if (!joined.has_room_for(frame)) break;
    joined.add(frame);
  }
  return count;
}

TEST(JoinedFramesTest, ARunHasAtMost128KiBAndFitsIntoTheAgreedFrameSize) {
  EXPECT_EQ(frames_joined(0, 1024, 1), 128U);
  EXPECT_EQ(frames_joined(1 << 20, 1024, 2), 256U);
  EXPECT_EQ(frames_joined(16 << 10, 1024, 1), 15U);
}

TEST(JoinedFramesTest, AFrameBeyondTheLimitIsARunOfItsOwn) {
  EXPECT_EQ(frames_joined(0, 200'000, 1), 1U);
  EXPECT_EQ(frames_joined(8, 4, 1), 1U);
}

TEST(JoinedFramesTest, AllRunsTogetherHaveALimitedNumberOfEntries) {
  EXPECT_EQ(frames_joined(0, 4, 3), 4096U);
}

}  // namespace
}  // namespace warren::stream_protocol
