// A write uses a growing table only if that saves more time than the second sync takes.

#include "storage/disc/growing/table_choice.h"

#include <gtest/gtest.h>

namespace warren::storage {
namespace {

using namespace std::chrono_literals;
constexpr std::size_t kMebibyte = 1U << 20;

TEST(TableChoiceTest, TheLimitFollowsTheTimeOfASmallSync) {
  TableChoice choice(std::nullopt);
  EXPECT_FALSE(choice.is_enough(3 * kMebibyte)) << "the disc may be slow";
  choice.note_sync(100, 100us);
  EXPECT_TRUE(choice.is_enough(TableChoice::kBytesMin));
  EXPECT_FALSE(choice.is_enough(TableChoice::kBytesMin - 1));
  for (int n = 0; n < 500; ++n) choice.note_sync(100, 2ms);
  EXPECT_FALSE(choice.is_enough(kMebibyte));
  EXPECT_TRUE(choice.is_enough(2 * kMebibyte));
  for (int n = 0; n < 500; ++n) choice.note_sync(100, 1s);
  EXPECT_TRUE(choice.is_enough(TableChoice::kBytesMax));
}

TEST(TableChoiceTest, LargeWritesAndAFewSlowSyncsDoNotRaiseTheLimit) {
  TableChoice choice(std::nullopt);
  choice.note_sync(100, 100us);
  for (int n = 0; n < 500; ++n) choice.note_sync(kMebibyte, 5ms);
  for (int n = 0; n < 10; ++n) choice.note_sync(100, 1s);
  EXPECT_TRUE(choice.is_enough(TableChoice::kBytesMin));
}

TEST(TableChoiceTest, OnlyWritesThatFollowEachOtherCloselyUseATable) {
  TableChoice choice(std::nullopt);
  choice.note_sync(100, 100us);
  const TableChoice::Clock::time_point start;
  EXPECT_FALSE(choice.takes(kMebibyte, start));
  EXPECT_FALSE(choice.takes(kMebibyte, start + 5s));
  EXPECT_TRUE(choice.takes(kMebibyte, start + 5100ms));
  EXPECT_FALSE(choice.takes(100'000, start + 5200ms));
  EXPECT_TRUE(choice.takes(TableChoice::kBytesMax, start + 60s));
}

}  // namespace
}  // namespace warren::storage
