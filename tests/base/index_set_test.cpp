#include "base/index_set.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "base/prng.h"

namespace warren {
namespace {

using IndexSetRows = std::map<std::uint64_t, std::string>;

void save_index_set(IndexSet& set, IndexSetRows& rows) {
  for (const auto& [number, value] : set.changed_rows()) {
    rows.erase(number);
    if (value) rows[number] = *value;
  }
}

bool load_index_set(IndexSet& set, const IndexSetRows& rows) {
  set = {};
  return std::ranges::all_of(rows,
                             [&](const auto& row) { return set.restore(row.first, row.second); });
}

void expect_members(const IndexSet& set, const std::vector<std::uint64_t>& members, Prng& prng) {
  ASSERT_EQ(set.next(0), members.front());
  ASSERT_EQ(set.next(members.back() + 1), 0U);
  ASSERT_EQ(set.count(0, UINT64_MAX), members.size());
  for (int n = 0; n < 500; ++n) {
    const std::uint64_t index = members[prng.below(members.size())] - prng.below(2);
    const auto at = std::ranges::lower_bound(members, index);
    ASSERT_EQ(set.next(index), *at);
    ASSERT_EQ(set.count(index, members.back()), static_cast<std::uint64_t>(members.end() - at));
  }
}

TEST(IndexSetTest, AgreesWithAListThroughDropsAndRestores) {
  Prng prng(1);
  IndexSet set;
  IndexSetRows rows;
  std::vector<std::uint64_t> members;
  for (int round = 0; round < 100; ++round) {
    for (auto left = 1 + prng.below(round < 10 ? 3 : 6'000); left > 0; --left) {
      members.push_back(set.last() + 1 + prng.below(prng.chance(1, 200) ? 1ULL << 40 : 3));
      set.add(members.back());
    }
    if (prng.chance(1, 4)) {
      const std::uint64_t first = members[prng.below(members.size())];
      std::erase_if(members, [first](std::uint64_t index) { return index < first; });
      set.drop_before(first);
    }
    expect_members(set, members, prng);
    if (prng.chance(1, 3)) continue;
    save_index_set(set, rows);
    ASSERT_TRUE(prng.chance(1, 2) || load_index_set(set, rows));
    expect_members(set, members, prng);
  }
  const IndexSet copy = set;
  set.add(set.last() + 5);
  set.drop_before(set.last());
  save_index_set(set, rows);
  EXPECT_EQ(rows.size(), 2U);
  expect_members(copy, members, prng);
}

TEST(IndexSetTest, RegularGapsTakeNoMemoryAndRandomOnesAFewBits) {
  constexpr std::uint64_t kMembers = 200'000;
  Prng prng(1);
  IndexSet regular, random;
  for (std::uint64_t n = 0; n < kMembers; ++n) {
    regular.add(regular.last() + 11);
    random.add(random.last() + 1 + prng.below(3));
  }
  EXPECT_LT(regular.memory_bytes(), 100U);
  EXPECT_LT(random.memory_bytes(), kMembers / 2);
}

TEST(IndexSetTest, AnEmptySetComesBackFromItsRows) {
  IndexSet set;
  IndexSetRows rows;
  save_index_set(set, rows);
  ASSERT_TRUE(load_index_set(set, rows));
  EXPECT_EQ(set.next(0), 0U);
  EXPECT_EQ(set.count(0, 9), 0U);
}

TEST(IndexSetTest, AMissingOrShortenedPageIsRefused) {
  IndexSet set;
  IndexSetRows rows;
  for (std::uint64_t n = 0; n < 10'000; ++n) set.add(set.last() + 2 + n % 7);
  save_index_set(set, rows);
  ASSERT_GT(rows.size(), 3U);
  for (std::uint64_t page = 0; rows.contains(page); ++page) {
    IndexSetRows damaged = rows;
    damaged[page].pop_back();
    EXPECT_FALSE(load_index_set(set, damaged));
    damaged.erase(page);
    EXPECT_FALSE(load_index_set(set, damaged));
  }
}

}  // namespace
}  // namespace warren
