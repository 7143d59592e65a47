// Copies of different releases compare their digests.
#include "node/queues/logs/state_digest.h"

#include <gtest/gtest.h>

#include "node/queues/queue/ledger.h"

namespace warren::queue_logs {
namespace {

TEST(StateDigestTest, ReturnedMessagesCountOneByOneAsInEarlierReleases) {
  broker::Recorded queue;
  queue.next = 3000;
  queue.marks.all = 0;
  queue.tally = {2999, 5};
  queue.live.insert(1, 3000);
  queue.failures.set({1000, 1050}, {1});
  queue.failures.set({1060, 3000}, {2});
  EXPECT_EQ(digest_of(queue), 0xFC7BE9657D5993ABULL);
}

}  // namespace
}  // namespace warren::queue_logs
