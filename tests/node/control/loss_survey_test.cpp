// The reports of several nodes about damaged queues become one list.
#include "node/control/repair/loss_survey.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <string>
#include <vector>

#include "base/plumbing/json_reader.h"

namespace warren::server {
namespace {

boost::json::object leader_row(const char* queue, const char* token, int entry = 1) {
  return {{"name", queue}, {"token", token}, {"log_entry", entry}};
}

boost::json::object follower_row(const char* queue) {
  boost::json::object row = leader_row(queue, "");
  row[kFollowsColumn] = true;
  return row;
}

TEST(LossSurveyTest, EachQueueIsListedOnceInWhateverOrderTheNodesAnswer) {
  const std::map<std::string, LossRows> answers{
      {"n1",
       {leader_row("two leaders", "t"), leader_row("two leaders", "t", 2), follower_row("q")}},
      {"n2",
       {leader_row("two leaders", "t"), leader_row("two leaders", "t", 2), leader_row("q", "")}},
      {"n3", {follower_row("two leaders"), leader_row("q", "u")}}};
  std::vector<std::string> order{"n1", "n2", "n3"};
  do {
    LossSurvey survey;
    for (const std::string& node : order) survey.add(node, answers.at(node));
    EXPECT_TRUE(survey.is_settled());
    ASSERT_EQ(survey.queues().size(), 2U);
    EXPECT_EQ(survey.queues().at("two leaders").rows.size(), 2U);
    EXPECT_EQ(survey.queues().at("two leaders").token, "t");
    EXPECT_EQ(survey.queues().at("q").node, "n3");
    EXPECT_EQ(survey.queues().at("q").rows, LossRows{leader_row("q", "u")});
  } while (std::ranges::next_permutation(order).found);
}

TEST(LossSurveyTest, AQueueThatOnlyFollowersReportIsListedAndAwaited) {
  LossSurvey survey;
  survey.add("n1", {follower_row("q")});
  survey.add("n2", {follower_row("q")});
  EXPECT_FALSE(survey.is_settled());
  EXPECT_EQ(survey.queues().at("q").rows, LossRows{leader_row("q", "")});
  survey.add("n3", {leader_row("q", "")});
  EXPECT_TRUE(survey.is_settled());
  EXPECT_EQ(survey.queues().at("q").standing, LossSurvey::Standing::blocked);
}

TEST(LossSurveyTest, AQueueThatIsNoLongerDamagedIsNotCalledLostWithoutProof) {
  LossSurvey before, after;
  before.add("n1", {leader_row("deleted", "t"), leader_row("moved", "t"), leader_row("well", "t")});
  after.add("n2", {leader_row("moved", "t")});
  RepairProgress repair{before.queues()};
  repair.follow_leaders(after, [](const std::string& queue) { return queue != "deleted"; });
  EXPECT_EQ(text_in(repair.results.at("deleted").at(0), "result"), kDeletedResult);
  EXPECT_EQ(text_in(repair.results.at("well").at(0), "result"), kUncertainResult);
  ASSERT_EQ(repair.open.size(), 1U);
  EXPECT_EQ(repair.open.at("moved").node, "n2");
}

}  // namespace
}  // namespace warren::server
