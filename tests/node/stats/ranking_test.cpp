#include "node/stats/ranking.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <tuple>
#include <vector>

#include "base/prng.h"

namespace warren::server {
namespace {

using Row = std::tuple<double, std::string, std::string>;  // key, vhost, name

/// The same as a sorted list, and takes() says beforehand what add() keeps.
TEST(Ranking, IsTheBeginningOfASortedList) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(seed);
    Prng random(seed);
    const bool reverse = random.below(2) == 1;
    const std::size_t wanted = random.below(20);
    Ranking<int> ranking(wanted, reverse);
    std::vector<Row> all;
    for (int n = 0; n < 100; ++n) {
      // Names differ: rows of equal place are in the order in which they came.
      const Row row{static_cast<double>(random.below(4)),
                    std::string(1, static_cast<char>('a' + random.below(2))),
                    std::to_string(random.below(10)) + "." + std::to_string(n)};
      const auto& [number, vhost, name] = row;
      all.push_back(row);
      const SortKey key = SortKey::of(number);
      const bool takes = ranking.takes(key, vhost, name);
      EXPECT_TRUE(!takes || ranking.takes(key));
      std::vector<Row> best = all;
      std::sort(best.begin(), best.end());
      if (reverse) std::reverse(best.begin(), best.end());
      best.resize(std::min(best.size(), wanted));
      EXPECT_EQ(takes, std::find(best.begin(), best.end(), row) != best.end());
      ranking.add(key, {vhost, name}, n);
    }
    std::sort(all.begin(), all.end());
    if (reverse) std::reverse(all.begin(), all.end());
    for (std::size_t i = 0; i < wanted; ++i) {
      const auto taken = ranking.take();
      EXPECT_EQ(Row(taken.key.number, taken.place.vhost, taken.place.name), all[i]);
    }
    EXPECT_TRUE(ranking.empty());
  }
}

}  // namespace
}  // namespace warren::server
