#include "cluster/membership/end_testimony.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace warren::membership {
namespace {

class EndTestimonyTest : public ::testing::Test {
 protected:
  std::uint64_t verdict() const {
    EndTestimony testimony = own_;
    testimony.add_answer(*brief_from_json(to_json(other_)));
    return testimony.ended();
  }

  EndTestimony own_{.name = "rabbit@c", .node_id = "0c", .latest = 7};
  NodeBrief other_;
};

TEST_F(EndTestimonyTest, TheEvidenceOfOneMemberIsEnough) {
  other_.ended = {{"0d", 7}};
  EXPECT_EQ(verdict(), 0U);
  other_.ended = {{"0c", 7}};
  EXPECT_EQ(verdict(), 7U);
}

TEST_F(EndTestimonyTest, AMemberThatStillHearsTheNodeOverrulesAllEvidence) {
  own_.observed = own_.reported = 7;
  other_.hears.emplace().insert("rabbit@c");
  EXPECT_EQ(verdict(), 0U);
}

TEST_F(EndTestimonyTest, TheEndOfAnEarlierProcessSaysNothingAboutALaterOne) {
  other_.ended = {{"0c", 6}};
  EXPECT_EQ(verdict(), 0U);
  own_.observed = 7;
  EXPECT_EQ(verdict(), 7U);
  other_.incarnations = {{"0c", 8}};
  EXPECT_EQ(verdict(), 0U);
}

TEST_F(EndTestimonyTest, ARefutedReportIsIgnoredButOwnEvidenceCounts) {
  other_.ended = {{"0c", 7}};
  own_.refuted = 7;
  EXPECT_EQ(verdict(), 0U);
  own_.observed = 7;
  EXPECT_EQ(verdict(), 7U);
}

}  // namespace
}  // namespace warren::membership
