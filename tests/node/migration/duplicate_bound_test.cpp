#include "node/migration/queues/duplicate_bound.h"

#include <gtest/gtest.h>

namespace warren::migration {
namespace {

DuplicateBound after_sending(std::uint32_t count, Side from = Side::old) {
  DuplicateBound bound;
  EXPECT_FALSE(bound.admit(from, count));
  EXPECT_TRUE(bound.waits());
  EXPECT_GE(bound.propose_ceiling(), count);
  EXPECT_FALSE(bound.admit(from, count)) << "the ceiling is not stored yet";
  bound.note_ceiling_stored();
  EXPECT_TRUE(bound.admit(from, count));
  return bound;
}

TEST(DuplicateBound, AFaultOfTheirBrokerCountsTheMessagesInDoubtOnce) {
  DuplicateBound bound = after_sending(10);
  bound.note_fault(Side::here);
  EXPECT_EQ(bound.duplicates(), 0U);
  bound.note_fault(Side::old);
  bound.note_fault(Side::old);
  EXPECT_EQ(bound.duplicates(), 10U);
  bound.note_repeats(Side::old, 13);
  EXPECT_EQ(bound.duplicates(), 13U);
}

TEST(DuplicateBound, ABacklogWaitsForOnlyOneCeiling) {
  DuplicateBound bound = after_sending(kPrefetchMax);
  for (int batch = 0; batch < 100; ++batch) ASSERT_TRUE(bound.admit(Side::old, 500));
  bound.note_fault(Side::old);
  EXPECT_EQ(bound.duplicates(), kPrefetchMax);
  EXPECT_FALSE(bound.admit(Side::old, 1));
}

TEST(DuplicateBound, ThisClusterCanLoseMoreAcknowledgementsThanThePrefetchCount) {
  DuplicateBound bound = after_sending(2500, Side::here);
  bound.note_fault(Side::here);
  EXPECT_EQ(bound.duplicates(), 2500U);
}

TEST(DuplicateBound, OnlyHeldMessagesStayInDoubtOnAHealthyBroker) {
  DuplicateBound bound = after_sending(100);
  for (Millis now = 0; now < 60'000; now += 200) bound.note_healthy(Side::old, now, 3);
  EXPECT_LT(bound.propose_ceiling(), 20U);
  EXPECT_FALSE(bound.admit(Side::old, 20)) << "a lower ceiling applies before it is stored";
  bound.note_fault(Side::old);
  EXPECT_EQ(bound.duplicates(), 6U) << "three were held in each of the last two periods";
}

}  // namespace
}  // namespace warren::migration
