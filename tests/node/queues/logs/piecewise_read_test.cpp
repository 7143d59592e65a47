// A record of several entries is read back one entry at a time.
#include "node/queues/logs/piecewise_read.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/bound.h"

namespace warren::queue_logs {
namespace {

class PiecewiseReadTest : public ::testing::Test {
 protected:
  const std::string record = "begin" + std::string(raft::kMaxBodyBytes, 'x') + "end";
  std::vector<raft::Slice> log = broker::entries_of(record);
  const broker::FetchEntry fetch = [this](raft::Index index) {
    return Result<raft::Slice>(log.at(index - 1));
  };
};

TEST_F(PiecewiseReadTest, AStepReadsOneEntryAndMayBeRepeated) {
  ASSERT_EQ(log.size(), 7U);
  PiecewiseRead read(7, log[6]);
  const auto repairing = [](raft::Index) -> Result<raft::Slice> {
    return make_error(Errc::unavailable, "being repaired");
  };
  for (int step = 1; step < 6; ++step) {
    EXPECT_EQ(read.step(repairing).error().code, Errc::unavailable);
    EXPECT_FALSE(*read.step(fetch));
  }
  EXPECT_TRUE((*read.step(fetch))->bytes() == record);
}

TEST_F(PiecewiseReadTest, ARecordOfManySmallPiecesIsWhole) {
  bound_chooser = [](const char*, std::int64_t, std::int64_t least) { return least; };
  log = broker::entries_of(record);
  bound_chooser = nullptr;
  ASSERT_GT(log.size(), 128U);
  PiecewiseRead read(log.size(), log.back());
  for (std::size_t step = 2; step < log.size(); ++step) ASSERT_FALSE(read.step(fetch).value());
  EXPECT_TRUE(read.step(fetch).value()->bytes() == record);
}

TEST_F(PiecewiseReadTest, OtherEntriesInPlaceOfItsPiecesAreDamage) {
  EXPECT_EQ(PiecewiseRead(6, log[5]).step(fetch).error().code, Errc::corruption);
  log[0] = raft::Slice::of("another record");
  EXPECT_EQ(PiecewiseRead(7, log[6]).step(fetch).error().code, Errc::corruption);
}

}  // namespace
}  // namespace warren::queue_logs
