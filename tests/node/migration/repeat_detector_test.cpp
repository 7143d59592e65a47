#include "node/migration/queues/repeat_detector.h"

#include <gtest/gtest.h>

#include <deque>

namespace warren::migration {
namespace {

TEST(RepeatDetector, ASentMessageIsARepeatOnceIfItIsRedeliveredAfterAFault) {
  ByteBudget budget{1 << 20};
  RepeatDetector detector(budget);
  detector.note_sent(1);
  EXPECT_FALSE(detector.may_be_repeat(1, true));
  detector.note_fault();
  EXPECT_FALSE(detector.may_be_repeat(1, false));
  EXPECT_FALSE(detector.may_be_repeat(2, true));
  EXPECT_TRUE(detector.may_be_repeat(1, true));
  EXPECT_FALSE(detector.may_be_repeat(1, true));
}

TEST(RepeatDetector, OnlyTheLatestMessagesAreRemembered) {
  constexpr std::uint32_t kSent = 40'000, kOldestKept = kSent - 32'768;
  ByteBudget budget{1 << 20};
  RepeatDetector detector(budget);
  for (std::uint32_t message = 0; message < kSent; ++message) detector.note_sent(message);
  detector.note_fault();
  for (std::uint32_t message = kOldestKept - 1; message < kSent; ++message)
    ASSERT_EQ(detector.may_be_repeat(message, true), message >= kOldestKept) << message;
  detector.forget();
  detector.note_fault();
  EXPECT_FALSE(detector.may_be_repeat(kSent - 1, true));
}

TEST(RepeatDetector, AFingerprintIgnoresThePropertiesButNotTheKeyOrTheBody) {
  const auto of = [](const char* key, const char* properties, const char* body) {
    return RepeatDetector::fingerprint({1, "", key, properties, body, {}});
  };
  EXPECT_EQ(of("k", "p", "b"), of("k", "q", "b"));
  EXPECT_NE(of("k", "p", "b"), of("l", "p", "b"));
  EXPECT_NE(of("k", "p", "b"), of("k", "p", "c"));
}

TEST(RepeatDetector, ManyBusyQueuesShareOneBudgetAndEachRemembersItsLastMessages) {
  ByteBudget budget{1 << 20};
  std::deque<RepeatDetector> detectors;
  for (int queue = 0; queue < 50; ++queue) {
    RepeatDetector& detector = detectors.emplace_back(budget);
    for (std::uint32_t message = 0; message < 40'000; ++message) detector.note_sent(message);
    detector.note_fault();
    EXPECT_TRUE(detector.may_be_repeat(39'000, true));
  }
  EXPECT_FALSE(detectors.back().may_be_repeat(30'000, true));
  EXPECT_LE(budget.used, budget.limit);
  detectors.clear();
  EXPECT_EQ(budget.used, 0U);
}

}  // namespace
}  // namespace warren::migration
