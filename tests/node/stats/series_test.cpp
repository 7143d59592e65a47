#include "node/stats/series.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "base/prng.h"

namespace warren::server {
namespace {

using Values = std::vector<std::int64_t>;

TEST(Series, ReadsTheNewestFirstAndNothingBeforeTheBeginning) {
  Series series(2);
  series.add(100, Values{5, 1});
  series.add(101, Values{7, 1});
  series.add(104, Values{4, 2});
  EXPECT_EQ(series.read(0, 105, 1, 7), (Values{4, 4, 7, 7, 7, 5, 0}));
  EXPECT_EQ(series.read(1, 104, 2, 3), (Values{2, 1, 1}));
  EXPECT_EQ(Series(1).read(0, 10, 1, 2), (Values{0, 0}));
}

TEST(Series, CostsNothingWhileNothingChanges) {
  Series series(10);
  series.add(1, Values(10, 3));
  const std::size_t before = series.memory_bytes();
  for (Tick tick = 2; tick < 1000; ++tick) series.add(tick, Values(10, 3));
  EXPECT_EQ(series.memory_bytes(), before);
}

TEST(Series, AClockThatGoesBackLosesNothing) {
  Series series(1);
  series.add(100, Values{1});
  series.add(50, Values{2});
  EXPECT_EQ(series.read(0, 101, 1, 2), (Values{2, 1}));
}

/// The same as a plain list of all values, whatever happens.
TEST(Series, IsLikeAPlainList) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Prng random(seed);
    Series series(3);
    std::deque<std::array<std::int64_t, 3>> plain;  // the newest in front
    std::array<std::int64_t, 3> now{};
    const Tick begin = 1'000'000;
    constexpr std::size_t kKept = 50;
    for (Tick tick = begin; tick < begin + 300; ++tick) {
      for (auto& value : now)
        if (random.below(3) == 0)
          value += static_cast<std::int64_t>(random.below(1'000'000)) - 400'000;
      series.add(tick, now);
      plain.push_front(now);
      series.drop_before(tick - static_cast<Tick>(kKept));
      if (plain.size() > kKept) plain.pop_back();
      const std::size_t column = random.below(3);
      const auto read = series.read(column, tick, 1, plain.size());
      for (std::size_t i = 0; i < plain.size(); ++i)
        ASSERT_EQ(read[i], plain[i][column])
            << "seed " << seed << " tick " << tick << " back " << i;
    }
    EXPECT_LT(series.memory_bytes(), 2000U);
  }
}

}  // namespace
}  // namespace warren::server
