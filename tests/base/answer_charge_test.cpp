#include "base/memory/answer_charge.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

class AnswerChargeTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kShare = 8 << 20;

  AnswerChargeTest() { account->set_share(kShare); }

  const std::shared_ptr<MemoryAccount> account = std::make_shared<MemoryAccount>();
};

TEST_F(AnswerChargeTest, AnAnswerThatIsAloneMayPassTheShare) {
  {
    AnswerCharge answer(account);
    EXPECT_TRUE(answer.add(3 * kShare));
    answer.subtract(kShare);
    EXPECT_EQ(account->used(), 2 * kShare);
  }
  EXPECT_EQ(account->used(), 0U);
}

TEST_F(AnswerChargeTest, OnlySmallAnswersPassBesideOneThatFillsTheShare) {
  AnswerCharge large(account), other(account);
  ASSERT_TRUE(large.set(kShare));
  EXPECT_TRUE(other.set(AnswerCharge::kSmallBytes));
  EXPECT_FALSE(other.add(1));
  EXPECT_TRUE(large.add(kShare));
  large.set(kShare / 2);
  EXPECT_TRUE(other.set(kShare));
}

}  // namespace
}  // namespace warren
