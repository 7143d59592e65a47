// The table of returned messages, and the bytes in which the log lists its runs.
#include "node/queues/queue/returns/return_table.h"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.h"

namespace warren::broker {
namespace {

using ReturnsByPosition = std::map<Position, codec::Returns>;

ReturnsByPosition one_by_one(const codec::ReturnedMessages& runs) {
  ReturnsByPosition all;
  for (const codec::ReturnedRun& run : runs)
    for (Position p = run.first; p < run.end(); ++p) all[p] = run.returns;
  return all;
}

TEST(ReturnTableTest, BehavesLikeAMapOfSingleMessages) {
  const std::vector<codec::Returns> kinds{{1}, {2}, {1, 500}, {1, 0, "pairs"}, {1, 0, "", 9}};
  Prng random(1);
  ReturnTable table;
  ReturnsByPosition model;
  for (int step = 0; step < 1'500; ++step) {
    const Position first = 900 + random.next() % 1'300;
    const Range range{first, first + 1 + random.next() % (step % 40 == 0 ? 1'500 : 6)};
    const codec::Returns& returns = kinds[random.next() % kinds.size()];
    const std::uint64_t action = random.next() % 4;
    if (action == 0) table.erase(range);
    if (action == 1) table.erase_equal(range, returns);
    if (action > 1) table.set(range, returns);
    for (Position p = range.first; p < range.end; ++p)
      if (action > 1)
        model[p] = returns;
      else if (action == 0 || (model.contains(p) && model[p] == returns))
        model.erase(p);
    ASSERT_EQ(table.size(), model.size()) << step;
    const Range seen{first - 8, first + 12};
    ASSERT_TRUE(one_by_one(table.runs_in(seen)) ==
                ReturnsByPosition(model.lower_bound(seen.first), model.lower_bound(seen.end)));
    ASSERT_EQ(table.find(first - 1).has_value(), model.contains(first - 1));
  }
  EXPECT_TRUE(one_by_one(table.runs_in({0, ~Position{0}})) == model);
  table.erase({0, ~Position{0}});
  EXPECT_TRUE(table.empty());
}

TEST(ReturnTableTest, MillionsOfNeighboursTakeLittleMemory) {
  ReturnTable table;
  table.set({1, 15'000'001}, {1});
  EXPECT_EQ(table.size(), 15'000'000U);
  EXPECT_LT(table.memory_bytes(), 2U << 20);
}

TEST(ReturnTableTest, TheLogListsARunAsItListsItsSingleMessages) {
  const codec::ReturnedMessages runs{{5, {2}, 300}, {305, {1, 0, "pairs"}, 3}, {400, {1}, 2}};
  codec::ReturnedMessages singles;
  for (const auto& [p, returns] : one_by_one(runs)) singles.push_back({p, returns});
  EXPECT_EQ(codec::encode_returned(runs), codec::encode_returned(singles));
  EXPECT_EQ(codec::encode_returned({{5, {2}, 3}}), std::string("\1\3\3\5\2\1\2\1\2"));
  EXPECT_TRUE(codec::decode_returned(codec::encode_returned(singles))->counts == runs);
}

}  // namespace
}  // namespace warren::broker
