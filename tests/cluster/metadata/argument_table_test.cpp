// The table of queue arguments: its rows are complete, and every release compares the same
// arguments.

#include "cluster/metadata/argument_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "cluster/metadata/equivalence.h"

namespace warren::metadata {
namespace {

std::vector<std::string_view> compared_on(QueueType type) {
  std::vector<std::string_view> names;
  for (const QueueArgument& row : queue_arguments())
    if (is_compared(row, type)) names.push_back(row.name);
  return names;
}

// Members of release 0.8.0 use these lists. Comparing any other argument needs a feature flag.
TEST(ArgumentTable, what_a_redeclaration_compares) {
  EXPECT_THAT(
      compared_on(QueueType::classic),
      testing::ElementsAre("x-expires", "x-message-ttl", "x-dead-letter-exchange",
                           "x-dead-letter-routing-key", "x-max-length", "x-max-length-bytes",
                           "x-max-priority", "x-overflow", "x-queue-mode", "x-queue-version",
                           "x-single-active-consumer", "x-queue-type", "x-delivery-limit",
                           "x-queue-master-locator", "x-group-by", "x-group-window", "x-replicas"));
  EXPECT_THAT(
      compared_on(QueueType::quorum),
      testing::ElementsAre("x-expires", "x-message-ttl", "x-dead-letter-exchange",
                           "x-dead-letter-routing-key", "x-dead-letter-strategy", "x-max-length",
                           "x-max-length-bytes", "x-max-in-memory-length", "x-max-in-memory-bytes",
                           "x-overflow", "x-single-active-consumer", "x-queue-type",
                           "x-quorum-initial-group-size", "x-delivery-limit",
                           "x-queue-leader-locator", "x-group-by", "x-group-window", "x-replicas"));
  EXPECT_THAT(compared_on(QueueType::stream),
              testing::ElementsAre("x-max-length-bytes", "x-queue-type", "x-max-age",
                                   "x-stream-max-segment-size-bytes", "x-initial-cluster-size",
                                   "x-queue-leader-locator", "x-replicas"));
}

TEST(ArgumentTable, the_number_of_copies_is_compared) {
  QueueDef three, five;
  three.arguments.set("x-replicas", std::int32_t{3});
  five.arguments.set("x-replicas", std::int32_t{5});
  EXPECT_TRUE(find_inequivalence(three, five));
  EXPECT_TRUE(find_inequivalence(three, QueueDef()));
  EXPECT_FALSE(find_inequivalence(three, three));
}

TEST(ArgumentTable, rows_are_whole) {
  std::set<std::string_view> names, keys;
  for (const QueueArgument& row : queue_arguments()) {
    SCOPED_TRACE(row.name);
    EXPECT_TRUE(names.insert(row.name).second) << "two rows";
    EXPECT_EQ(find_queue_argument(row.name), &row);
    EXPECT_NE(row.types, 0);
    EXPECT_EQ(row.compared.types & ~row.types, 0) << "compared where it is refused";
    const Values& values = row.values;
    EXPECT_TRUE((values.words.empty() && values.most == UINT64_MAX) || !values.refusal.empty());
    EXPECT_TRUE(row.needs.empty() || find_queue_argument(row.needs) != nullptr);
    if (row.policy.name.empty()) continue;
    EXPECT_TRUE(keys.insert(row.policy.name).second) << "two rows with one key";
    EXPECT_FALSE(row.policy.noun.empty());
  }
  EXPECT_EQ(find_queue_argument("x-unknown"), nullptr);
}

}  // namespace
}  // namespace warren::metadata
