// The index of ready messages, when message groups take messages out of its middle.
#include "node/queues/queue/ready_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "base/prng.h"

namespace warren::broker {
namespace {

TEST(ReadyIndexTest, EmptyRangesBehindAWaitingHeadAreDroppedInSmallSteps) {
  ReadyIndex index(1, false);
  constexpr Position kEnd = 100'000;
  for (Position p = 2; p < kEnd; p += 2) index.push(0, p, p + 1);
  const std::size_t full = index.memory_bytes();
  for (Position p = 4; p < kEnd; p += 2) {
    const std::size_t before = index.memory_bytes();
    index.take(index.locate(p, 0));
    ASSERT_LT(before, index.memory_bytes() + full / 10) << p;
  }
  EXPECT_LT(index.memory_bytes(), full / 4);
  EXPECT_EQ(index.count(), 1U);
  EXPECT_EQ(index.head().first, 2U);
}

TEST(ReadyIndexTest, MessagesKeepTheirOrderWhileEmptyRangesAreDropped) {
  Prng prng(1);
  ReadyIndex index(1, false);
  std::set<Position> model;
  for (Position next = 2; next < 100'000; next += 1 + prng.below(3)) {
    index.push(0, next, next + 1);
    model.insert(next);
    if (prng.chance(1, 20)) continue;
    const Position from = prng.chance(1, 30) ? 0 : next - std::min(next, prng.below(20));
    const auto head = index.next_from(from);
    ASSERT_TRUE(head && head->first == *model.lower_bound(from));
    index.take(*head);
    model.erase(head->first);
    if (prng.chance(1, 500)) index.check_invariants();
  }
  for (const Position p : model) {
    ASSERT_EQ(index.head().first, p);
    index.consume(index.head(), 1);
  }
  EXPECT_TRUE(index.empty());
}

}  // namespace
}  // namespace warren::broker
