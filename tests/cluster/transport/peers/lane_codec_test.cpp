#include "cluster/transport/peers/lane_codec.h"

#include <gtest/gtest.h>

#include <random>

namespace warren::transport {
namespace {

std::vector<LaneFrame> read_all(LaneReader& reader, const std::string& bytes, std::size_t piece) {
  std::vector<LaneFrame> out;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    const Result<> fed = reader.feed(std::string_view(bytes).substr(at, piece), out);
    EXPECT_TRUE(fed) << fed.error().text;
  }
  return out;
}

TEST(LaneCodec, FramesSurviveAnyCutting) {
  std::mt19937 dice(7);
  for (const std::size_t piece : {1u, 3u, 1000u, 1u << 20}) {
    LaneWriter writer;
    std::array<std::vector<std::string>, kLanes> sent, got;
    std::size_t total = 0;
    for (int i = 0; i < 200; ++i) {
      const std::size_t size = i % 50 == 49 ? 700'000 : dice() % 300;
      const auto lane = static_cast<Lane>(dice() % kLanes);
      std::string frame(size, static_cast<char>(dice()));
      sent[static_cast<std::size_t>(lane)].push_back(frame);
      total += size;
      writer.add(lane, Rope(std::move(frame)));
    }
    LaneReader reader;
    std::size_t taken_total = 0;
    while (!writer.empty()) {
      std::array<std::size_t, kLanes> taken{};
      const std::string message = writer.next(taken).flat();
      ASSERT_FALSE(message.empty());
      ASSERT_LE(message.size(), kMessageBytes + 1024);
      for (const std::size_t bytes : taken) taken_total += bytes;
      for (LaneFrame& frame : read_all(reader, message, piece))
        got[static_cast<std::size_t>(frame.lane)].push_back(std::move(frame.bytes));
    }
    EXPECT_EQ(taken_total, total);
    EXPECT_EQ(sent, got);
    EXPECT_EQ(reader.held_bytes(), 0u);
  }
}

TEST(LaneCodec, ASourceWritesLongChunksDirectlyIntoTheirFrame) {
  std::string large(700'000, '\0');
  for (std::size_t i = 0; i < large.size(); ++i) large[i] = static_cast<char>(i % 251);
  LaneWriter writer;
  writer.add(Lane::queues, Rope(large));
  std::string stream;
  for (std::array<std::size_t, kLanes> taken{}; !writer.empty(); stream += writer.next(taken).flat())
    writer.add(Lane::heartbeats, Rope("beat"));
  for (const std::size_t turn : {7u, 5000u, 1u << 20}) {
    LaneReader reader;
    std::vector<LaneFrame> out;
    std::vector<std::span<char>> filled;
    for (std::size_t at = 0; at < stream.size(); at += turn) {
      std::string_view rest = std::string_view(stream).substr(at, turn);
      const auto source = [&](std::span<char> into) -> Result<std::size_t> {
        filled.push_back(into.first(rest.copy(into.data(), into.size())));
        rest.remove_prefix(filled.back().size());
        return filled.back().size();
      };
      ASSERT_TRUE(reader.read_from(source, out));
    }
    ASSERT_EQ(out.size(), 4u);
    EXPECT_EQ(out[2].bytes, "beat");
    EXPECT_TRUE(out[3].bytes == large);
    const char* frame = out[3].bytes.data();
    std::size_t in_place = 0;
    for (const std::span<char> part : filled)
      if (!std::less<>()(part.data(), frame) && std::less<>()(part.data(), frame + large.size())) in_place += part.size();
    EXPECT_GT(in_place, large.size() * 95 / 100);
  }
}

TEST(LaneCodec, AFailingSourceAddsNothingToAFrameThatHasGrownInSteps) {
  constexpr std::size_t kArrived = 3u << 20;
  LaneReader reader;
  std::vector<LaneFrame> out;
  ASSERT_TRUE(reader.feed(std::string("\xc0\2\0\0\0", 5), out));  // one chunk of 32 MiB
  std::size_t given = 0;
  const auto source = [&](std::span<char> into) -> Result<std::size_t> {
    if (given == kArrived) return make_error(Errc::io, "broken");
    EXPECT_TRUE(given > 0 || into.size() < kArrived) << "a claimed length takes no memory";
    into = into.first(std::min(into.size(), kArrived - given));
    std::fill(into.begin(), into.end(), 'x');
    given += into.size();
    return into.size();
  };
  EXPECT_FALSE(reader.read_from(source, out));
  EXPECT_EQ(reader.held_bytes(), kArrived);
}

TEST(LaneCodec, ConsensusPassesALargeQueueFrame) {
  LaneWriter writer;
  std::array<std::size_t, kLanes> taken{};
  writer.add(Lane::queues, Rope(std::string(10 << 20, 'q')));
  LaneReader reader;
  EXPECT_TRUE(read_all(reader, writer.next(taken).flat(), 1 << 20).empty());
  writer.add(Lane::consensus, Rope("vote"));
  const auto frames = read_all(reader, writer.next(taken).flat(), 1 << 20);
  ASSERT_EQ(frames.size(), 1u);
  EXPECT_EQ(frames[0].bytes, "vote");
}

TEST(LaneCodec, ALaneThatIsAloneFillsAWriteWithOneChunk) {
  constexpr std::size_t kHeadBytes = 9;
  LaneWriter writer;
  std::array<std::size_t, kLanes> taken{};
  writer.add(Lane::consensus, Rope(std::string(1 << 20, 'c')));
  EXPECT_EQ(writer.next(taken).size(), kHeadBytes + kMessageBytes);
  EXPECT_EQ(taken[static_cast<std::size_t>(Lane::consensus)], kMessageBytes);
}

TEST(LaneCodec, NoLaneStarvesAnother) {
  LaneWriter writer;
  std::array<std::size_t, kLanes> taken{};
  writer.add(Lane::consensus, Rope(std::string(60 << 20, 'c')));
  writer.add(Lane::metadata, Rope(std::string(60 << 10, 'm')));
  writer.add(Lane::queues, Rope(std::string(60 << 10, 'q')));
  writer.next(taken);
  EXPECT_GT(taken[static_cast<std::size_t>(Lane::consensus)], 100u << 10);
  EXPECT_EQ(taken[static_cast<std::size_t>(Lane::metadata)], 60u << 10);
  EXPECT_EQ(taken[static_cast<std::size_t>(Lane::queues)], 60u << 10);
}

TEST(LaneCodec, WhatIsOfNoUseNeedNotGoUnlessItHasBegun) {
  LaneWriter writer;
  std::array<std::size_t, kLanes> taken{};
  const std::string begun(300 << 10, 'b');
  writer.add(Lane::queues, Rope(std::string(begun)));
  writer.add(Lane::queues, Rope(std::string(20 << 20, 'o')));
  std::string bytes = writer.next(taken).flat();
  writer.add(Lane::metadata, Rope("other"));
  writer.drop(Lane::queues);
  writer.add(Lane::queues, Rope("next"));
  while (!writer.empty()) bytes += writer.next(taken).flat();
  LaneReader reader;
  std::vector<std::string> got;
  for (LaneFrame& frame : read_all(reader, bytes, 1 << 20)) got.push_back(std::move(frame.bytes));
  EXPECT_EQ(got, (std::vector<std::string>{"other", begun, "next"}));
  EXPECT_EQ(writer.bytes(Lane::queues), 0u);
}

TEST(LaneCodec, CLU28_HeartbeatsGoWithEachWriteHoweverSmall) {
  for (const std::size_t heartbeat : {40u, 700u, 3000u}) {
    LaneWriter writer;
    std::array<std::size_t, kLanes> taken{};
    for (const Lane lane : {Lane::consensus, Lane::metadata, Lane::queues})
      writer.add(lane, Rope(std::string(1 << 20, 'x')));
    writer.next(taken, {}, 8u << 10);
    for (int i = 0; i < 3; ++i) writer.add(Lane::heartbeats, Rope(std::string(heartbeat, 'h')));
    for (int i = 0; i < 12; ++i) {
      EXPECT_LE(writer.next(taken, {}, 8u << 10).size(), 9u << 10);
      const bool waits = writer.bytes(Lane::heartbeats) != 0;
      EXPECT_TRUE(!waits || taken[static_cast<std::size_t>(Lane::heartbeats)] > 0);
    }
    EXPECT_EQ(writer.bytes(Lane::heartbeats), 0u) << heartbeat;
  }
}

TEST(LaneCodec, EmptyFramesAreFramesAndCountAgainstAMessage) {
  LaneWriter writer;
  for (int i = 0; i < 100'000; ++i) writer.add(Lane::metadata, Rope(""));
  LaneReader reader;
  std::size_t frames = 0;
  while (!writer.empty()) {
    std::array<std::size_t, kLanes> taken{};
    const std::string message = writer.next(taken).flat();
    ASSERT_LE(message.size(), kMessageBytes + 1024);
    frames += read_all(reader, message, message.size()).size();
  }
  EXPECT_EQ(frames, 100'000u);
}

TEST(LaneCodec, GarbageIsRefusedAndClaimedLengthsTakeNoMemory) {
  const auto refused = [](std::string bytes) {
    LaneReader reader;
    std::vector<LaneFrame> out;
    return !reader.feed(bytes, out);
  };
  EXPECT_TRUE(refused(std::string("\xe0\0\0\0\0", 5))) << "unknown flag";
  EXPECT_TRUE(refused(std::string("\x80\0\0\0\1x", 6))) << "not begun";
  EXPECT_TRUE(refused(std::string("\xc0\xff\xff\xff\xff", 5))) << "too large";
  EXPECT_TRUE(refused(std::string("\x40\0\0\0\2\0\0\0\2xx", 11))) << "all of it, yet not last";
  EXPECT_TRUE(refused(std::string("\x40\0\0\0\0\0\0\0\2", 9))) << "a chunk with nothing in it";
  EXPECT_TRUE(refused(std::string("\x40\0\0\0\1\0\0\0\3x\x40\0\0\0\1\0\0\0\3", 19)))
      << "begun twice";
  LaneReader reader;
  std::vector<LaneFrame> out;
  EXPECT_TRUE(reader.feed(std::string("\x40\0\0\0\1\4\0\0\0x", 10), out));
  EXPECT_EQ(reader.held_bytes(), 1u);
}

TEST(LaneCodec, RandomBytesNeverCrash) {
  std::mt19937 dice(11);
  for (int round = 0; round < 2000; ++round) {
    LaneReader reader;
    std::vector<LaneFrame> out;
    std::string bytes(dice() % 64, '\0');
    for (char& c : bytes) c = static_cast<char>(dice() % 3 == 0 ? dice() : 0);
    (void)reader.feed(bytes, out);
  }
}

}  // namespace
}  // namespace warren::transport
