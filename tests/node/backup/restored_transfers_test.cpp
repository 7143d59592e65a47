#include "node/backup/restored_transfers.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"

namespace warren::backup {
namespace {

using broker::SliceTransfers;
using NumberList = std::vector<SliceTransfers::Numbers>;
using DecisionList = std::vector<SliceTransfers::Decision>;
using ReceiptList = std::vector<SliceTransfers::Receipt>;

/// The source has the uid 10 and the positions below 101. The target has the uid 20.
class RestoredTransfersTest : public testing::Test {
 protected:
  RestoredTransfersTest() {
    file.queues = {{.queue = {.uid = 10}, .parts = {{{}, 101}}}, {.queue = {.uid = 20}}};
    file.definitions =
        parsed_json(R"({"parameters": [{"stream_place": {"pass": {"stream": 10, "tenure": 7}}}]})");
  }
  RestoredTransfers restore(std::uint64_t began_ms = 1'000) const {
    return {file, {{0, 31}, {1, 32}}, began_ms};
  }
  const boost::json::value& place() const {
    return value_in(array_in(file.definitions, "parameters")[0], "stream_place");
  }

  BackupSummary file;
};

TEST_F(RestoredTransfersTest, AShovelsReceiptsEndWithItsStreamWhicheverWasSavedFirst) {
  for (const std::uint64_t received : {60, 150}) {
    file.queues[1].transfers.receipts = {{10, 6, {{0, 90}}}, {10, 7, {{0, 40}, {50, received}}}};
    const RestoredTransfers transfers = restore();
    const auto* pass = transfers.pass_of(place());
    ASSERT_NE(pass, nullptr);
    const NumberList numbers{{0, 40}, {50, std::min<std::uint64_t>(received, 100)}};
    EXPECT_TRUE((transfers.receipts(1).receipts == ReceiptList{{31, pass->tenure, numbers}}));
  }
}

TEST_F(RestoredTransfersTest, DeadLettersAreNumberedInTheOrderOfTheirLoading) {
  file.queues[0].transfers.decisions = {{5, 3, 8, 41}, {9, 2, 8, 20}, {11, 1, 9, 20}};
  file.queues[1].transfers.receipts = {{10, 8, {{1, 21}, {42, 99}}}};
  const RestoredTransfers transfers = restore();
  const std::uint64_t tenure = transfers.decisions(0, 1, 101).decisions.at(0).tenure;
  EXPECT_TRUE((transfers.decisions(0, 6, 101).decisions ==
               DecisionList{{6, 2, tenure, 6}, {9, 3, tenure, 9}}));
  EXPECT_TRUE((transfers.receipts(1).receipts == ReceiptList{{31, tenure, {{6, 8}, {9, 10}}}}));
  EXPECT_NE(restore(1'001).decisions(0, 1, 101).decisions.at(0).tenure, tenure);
}

TEST_F(RestoredTransfersTest, ReceiptsNeedTheirSourceAndAllMessagesOfTheirQueue) {
  file.queues[1].transfers.receipts = {{10, 7, {{0, 40}}}};
  const RestoredTransfers only_target(file, {{1, 32}}, 1'000);
  EXPECT_TRUE(only_target.receipts(1).empty());
  EXPECT_EQ(only_target.pass_of(place()), nullptr);
  file.queues[1].incomplete = "it is damaged";
  EXPECT_TRUE(restore().receipts(1).empty());
}

TEST(SliceTransfersTest, CutBytesAreRefused) {
  const SliceTransfers all{{{5, 3, 8, 41, SliceTransfers::Decision::Cause::expired}},
                           {{10, 7, {{0, 40}, {50, 60}}}}};
  const std::string bytes = all.encode();
  EXPECT_TRUE(SliceTransfers::decode(bytes) == all);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(SliceTransfers::decode(bytes.substr(0, size))) << size;
}

}  // namespace
}  // namespace warren::backup
