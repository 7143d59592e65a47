#include "node/broker/queue_exchange_counts.h"

#include <gtest/gtest.h>

#include <memory>

namespace warren::broker {
namespace {

TEST(QueueExchangeCounts, AFullTableTakesNewPairsOnlyAfterADeletion) {
  QueueExchangeCounts table(2);
  const auto exchange = std::make_shared<ExchangeCounts>();
  for (const metadata::QueueUid queue : {1U, 2U, 3U, 1U}) table.add(queue, exchange, 5);
  ASSERT_EQ(table.pairs().size(), 2U);
  EXPECT_EQ(table.pairs().begin()->second.published, 10U);
  EXPECT_EQ(table.uncounted(), 5U);

  table.forget_queue(1);
  table.add(3, exchange, 1);
  ASSERT_EQ(table.pairs().size(), 2U);
  EXPECT_EQ(table.pairs().rbegin()->first.first, 3U);
  EXPECT_EQ(table.uncounted(), 5U);
}

TEST(QueueExchangeCounts, ALateBatchDoesNotBringADeletedExchangeBack) {
  QueueExchangeCounts table;
  const auto deleted = std::make_shared<ExchangeCounts>();
  const auto kept = std::make_shared<ExchangeCounts>();
  QueueExchangeCounts::Hint hint;
  table.add(1, deleted, 1);
  table.add(1, kept, 1);
  EXPECT_TRUE(table.add_if_known(1, *deleted, 1, hint));

  table.forget_exchange(*deleted);
  EXPECT_FALSE(table.add_if_known(1, *deleted, 1, hint));
  table.add(1, deleted, 1);
  ASSERT_EQ(table.pairs().size(), 1U);
  EXPECT_EQ(table.pairs().begin()->second.exchange, kept);
}

}  // namespace
}  // namespace warren::broker
