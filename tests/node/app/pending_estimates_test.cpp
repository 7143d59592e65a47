// Questions for the estimate of a queue that arrive while its survey runs.

#include "node/app/core/pending_estimates.h"

#include <gtest/gtest.h>

#include <vector>

namespace warren::server {
namespace {

TEST(PendingEstimatesTest, EqualQuestionsShareOneSurveyAndAreAnsweredInSteps) {
  PendingEstimates pending;
  std::vector<std::uint64_t> answers;
  const auto note = [&](const broker::QueueEstimate& estimate) {
    answers.push_back(estimate.messages.value_or_one());
  };
  EXPECT_TRUE(pending.add(1, note));
  EXPECT_FALSE(pending.add(1, note));
  EXPECT_TRUE(pending.add(2, note));

  const auto step = pending.end(1, {.messages = broker::Figure::estimate(7)});
  EXPECT_TRUE(pending.add(1, note)) << "a later question gets no old answer";
  EXPECT_TRUE(step());
  EXPECT_EQ(answers.size(), 1U);
  EXPECT_FALSE(step());
  EXPECT_FALSE(pending.end(2, {.messages = broker::Figure::estimate(9)})());
  EXPECT_EQ(answers, (std::vector<std::uint64_t>{7, 7, 9}));
}

}  // namespace
}  // namespace warren::server
