#include "node/stats/track.h"

#include <gtest/gtest.h>

#include <array>

namespace warren::server {
namespace {

using Values = std::array<std::int64_t, 1>;
constexpr SampleRange kMinute{60, 5};

TEST(Track, TellsHowFastItsFiguresChange) {
  Track track(1, kBasicRetention);
  track.look(Values{10}, 0, 1000);
  EXPECT_EQ(track.rate(0), 0);
  track.look(Values{60}, 5, 1005);
  EXPECT_EQ(track.rate(0), 10);
}

TEST(Track, GoesOnWhenTheClockIsSetBack) {
  Track track(1, kBasicRetention);
  track.look(Values{10}, 0, 9000);
  track.look(Values{60}, 5, 5400);
  EXPECT_EQ(track.samples(0, kMinute, 5400).values.front(), 60);
}

/// Before a track rests, every resolution must have its last value, and one of them takes only a
/// sample a minute.
TEST(Track, RestsOnlyWhenAllSamplesHaveTheLastValue) {
  Track track(1, kBasicRetention);
  track.look(Values{0}, 0, 960);
  track.look(Values{50}, 5, 965);
  track.rest(970);
  EXPECT_EQ(track.rate(0), 0);
  EXPECT_FALSE(track.still());
  for (std::int64_t now = 975; now <= 1080; now += 5) track.rest(now);
  const auto samples = track.samples(0, {600, 60}, 1080);
  EXPECT_EQ(samples.values.front(), 50);
  EXPECT_EQ(track.samples(0, {3600, 60}, 1080).values.front(), 50);
}

TEST(Track, KnowsNothingOfTheTimeBeforeItsFirstLookOrBeyondWhatItKeeps) {
  Track track(1, kBasicRetention);
  track.look(Values{7}, 0, 100'000);
  using All = std::vector<std::int64_t>;
  EXPECT_EQ(track.samples(0, {10, 5}, 100'005).values, (All{7, 7, kUnknownFigure}));
  EXPECT_EQ(track.samples(0, {20'000, 10'000}, 120'000).values,
            (All{7, kUnknownFigure, kUnknownFigure}));
}

TEST(Track, SamplesBelongToTheirTimesWhateverTheStep) {
  Track track(1, kBasicRetention);
  for (std::int64_t now = 6000; now <= 9600; now += 5) track.look(Values{now}, 5, now);
  const auto fine = track.samples(0, {3600, 30}, 9600).values;
  EXPECT_EQ(fine[2], 9540);
  EXPECT_EQ(fine.back(), 6000);
  EXPECT_EQ(track.samples(0, {24, 12}, 9600).values, (std::vector<std::int64_t>{9600, 9585, 9575}));
}

TEST(Track, IsStillWhenItsLastChangeIsForgotten) {
  Track track(1, kBasicRetention);
  track.look(Values{0}, 0, 600);
  track.look(Values{5}, 5, 605);
  for (std::int64_t now = 610; now <= 700; now += 5) track.rest(now);
  track.shorten(1, 4000);
  EXPECT_FALSE(track.still());
  EXPECT_EQ(track.samples(0, {3360, 60}, 4000).values.back(), 0);
  track.shorten(1, 4500);
  EXPECT_TRUE(track.still());
  EXPECT_EQ(track.samples(0, kMinute, 4500).values, std::vector<std::int64_t>(13, 5));
}

}  // namespace
}  // namespace warren::server
