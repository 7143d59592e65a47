// The bytes of probes and reports.
#include "cluster/replica/health/health_frame.h"

#include <gtest/gtest.h>

namespace warren::replica {
namespace {

TEST(HealthFrameTest, AReportIsReadBackAndEveryTruncationIsRefused) {
  HealthFrame frame{HealthFrame::Kind::report, 5, raft::NodeId(2), 77, ProbePath::metadata};
  frame.vitals = {{1, 2}, {3, 4}, {5, 6}, 7, 8, true, false, true, {}};
  frame.vitals.links[raft::NodeId(3)] = {{9, 10}, false, true};
  const std::string bytes = encode_health_frame(frame);
  const auto decoded = decode_health_frame(bytes + "a later field");
  ASSERT_TRUE(decoded);
  EXPECT_EQ(*decoded, frame);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode_health_frame(bytes.substr(0, size))) << size;
}

TEST(HealthFrameTest, AnUnknownPathIsRefused) {
  std::string bytes = encode_health_frame({HealthFrame::Kind::echo});
  bytes.back() = 2;
  EXPECT_FALSE(decode_health_frame(bytes));
}

}  // namespace
}  // namespace warren::replica
