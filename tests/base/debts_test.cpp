#include "base/turn/debts.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

namespace warren {
namespace {

class DebtsTest : public ::testing::Test {
 protected:
  static constexpr Debts::Kind kLetters{"letters", 1'000};
  static constexpr Debts::Kind kAnswers{"answers", 3'000};

  DebtsTest() {
    debts_.add(kLetters, [this] { return letters_; });
  }
  void wait(Millis limit_ms = 0) {
    debts_.wait(now_, limit_ms,
                [this](const Debts::List& given_up) { given_up_ = Debts::describe(given_up); });
  }
  void pass(Millis ms, Millis grace_ms = 0) {
    for (const Millis end = now_ + ms; now_ < end;) debts_.review(now_ += 100, grace_ms);
  }

  Debts debts_;
  std::uint64_t letters_{0};
  Millis now_{5'000};
  std::optional<std::string> given_up_;
};

TEST_F(DebtsTest, AWaitEndsAtOnceIfNothingIsOwed) {
  EXPECT_TRUE(debts_.is_clear());
  wait();
  EXPECT_EQ(given_up_, "");
  EXPECT_FALSE(debts_.is_waiting());
}

TEST_F(DebtsTest, AWaitEndsWhenTheLastDebtIsPaid) {
  letters_ = 2;
  Debts::Token first = debts_.incur(kAnswers), second = debts_.incur(kAnswers);
  EXPECT_EQ(Debts::describe(debts_.owed()), "2 letters, 2 answers");
  wait();
  letters_ = 0;
  first.reset();
  pass(100);
  EXPECT_FALSE(given_up_);
  second.reset();
  pass(100);
  EXPECT_EQ(given_up_, "");
}

TEST_F(DebtsTest, OnlyAFallingAmountRenewsThePatience) {
  letters_ = 10;
  wait();
  for (; letters_ > 5; --letters_) pass(900);
  pass(900);
  letters_ = 7;
  pass(100);
  EXPECT_FALSE(given_up_);
  pass(100);
  EXPECT_EQ(given_up_, "7 letters");
}

TEST_F(DebtsTest, RecurringWorkDoesNotRenewThePatience) {
  static constexpr Debts::Kind kRecords{"records", 1'000, /*is_recurring=*/true};
  debts_.add(kRecords, [this] { return 10'000 - now_; });
  wait();
  pass(1'000);
  EXPECT_EQ(given_up_, "4000 records");
}

TEST_F(DebtsTest, TheMostPatientOpenDebtDecides) {
  letters_ = 1;
  wait();
  pass(500);
  const Debts::Token late = debts_.incur(kAnswers);
  pass(3'000);
  EXPECT_FALSE(given_up_);
  pass(100);
  EXPECT_EQ(given_up_, "1 of the letters, 1 of the answers");
}

TEST_F(DebtsTest, TheLimitEndsAWaitThatStillMakesProgress) {
  letters_ = 100;
  wait(2'000);
  for (; !given_up_; --letters_) pass(500);
  EXPECT_EQ(given_up_, "97 letters");
}

TEST_F(DebtsTest, NeitherAStallNorTheGraceUsesUpThePatience) {
  const Debts::Token answer = debts_.incur(kAnswers);
  wait();
  debts_.review(now_ += 60'000);
  pass(2'500, 600);
  EXPECT_FALSE(given_up_);
  pass(100, 600);
  EXPECT_EQ(given_up_, "1 of the answers");
}

TEST_F(DebtsTest, TheEndOfTheWaitMayDestroyTheListBeforeItsTokens) {
  auto debts = std::make_unique<Debts>();
  const Debts::Token answer = debts->incur(kAnswers);
  debts->wait(0, 500, [&](const Debts::List&) { debts.reset(); });
  debts->review(500);
  EXPECT_EQ(debts, nullptr);
}

}  // namespace
}  // namespace warren
