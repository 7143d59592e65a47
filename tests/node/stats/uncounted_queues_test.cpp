#include "node/stats/uncounted_queues.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/node/broker/broker_fixture.h"

namespace warren::server {
namespace {

/// The broker takes the member kLeader for the leader of the queue "q".
class UncountedQueuesTest : public broker::test::BrokerTest {
 protected:
  static constexpr const char* kLeader = "rabbit@leader";
  static constexpr const char* kFollower = "rabbit@follower";
  static constexpr Millis kRequestMs = 20;

  UncountedQueuesTest() {
    apply(metadata::PutMember{{1, std::string(16, 'a'), kLeader}});
    declare(connect(), "q");
    apply(metadata::PutMember{{2, std::string(16, 'b'), kFollower}});
    reports_.oldest_wall_ms = broker_->wall_ms() - kRequestMs;
    reports_.new_from = broker_->catalogue().next_uid();
  }

  /// The view travels as text, as it does between members.
  UncountedQueues judge(const char* member, const LeaderView& view) {
    boost::json::object answer;
    answer["leaders"] = boost::json::parse(boost::json::serialize(leader_view_json(view)));
    reports_.views[member] = read_leader_view(answer);
    return {*broker_, reports_};
  }

  static LeaderView changes_in(const char* vhost, std::size_t count, Millis age) {
    broker::Failover change;
    change.vhost = vhost;
    broker::Failovers failovers;
    for (std::size_t i = 0; i < count; ++i) failovers.saw(change);
    return leader_view({}, failovers, age);
  }

  UncountedQueues::Reports reports_;
};

TEST_F(UncountedQueuesTest, AQueueIsEstimatedIfItsSupposedLeaderHasSteppedDown) {
  const auto uncounted = judge(kLeader, leader_view({uid("q")}, {}, 0));
  EXPECT_TRUE(uncounted.met_handover());
  EXPECT_THAT(uncounted.unavailable(), testing::ElementsAre(testing::Pair("/", 1U)));
  EXPECT_THAT(uncounted.replicated(), testing::ElementsAre(uid("q")));
}

TEST_F(UncountedQueuesTest, AFollowerThatKnowsNoLeaderLeavesTheTotalExact) {
  const auto uncounted = judge(kFollower, leader_view({uid("q")}, {}, 0));
  EXPECT_FALSE(uncounted.met_handover());
  EXPECT_TRUE(uncounted.unavailable().empty());
}

TEST_F(UncountedQueuesTest, TheFirstElectionOfANewQueueLeavesTheTotalExact) {
  reports_.new_from = uid("q");
  EXPECT_FALSE(judge(kLeader, leader_view({uid("q")}, {}, 0)).met_handover());
}

TEST_F(UncountedQueuesTest, AHandoverThatOnlyAnotherMemberHasSeenMarksItsVirtualHost) {
  EXPECT_TRUE(judge(kFollower, changes_in("/", 1, kRequestMs)).leader_moved("/"));
  EXPECT_FALSE(judge(kFollower, changes_in("/", 1, kRequestMs + 1)).leader_moved("/"));
  EXPECT_FALSE(judge(kFollower, changes_in("other", 1, 0)).leader_moved("/"));
}

TEST_F(UncountedQueuesTest, MoreHandoversThanAViewListsMarkAllVirtualHosts) {
  constexpr std::size_t kMany = LeaderView::kListedMax + 1;
  EXPECT_TRUE(judge(kLeader, changes_in("other", kMany, 0)).leader_moved("/"));
  EXPECT_FALSE(judge(kLeader, changes_in("other", kMany, kRequestMs + 1)).leader_moved("/"));
  std::set<metadata::QueueUid> leaderless;
  for (std::size_t i = 1; i <= kMany; ++i) leaderless.insert(uid("q") + i);
  EXPECT_TRUE(judge(kLeader, leader_view(leaderless, {}, 0)).leader_moved("/"));
}

TEST(LeaderViewTest, AnAnswerOfAnEarlierReleaseOrAnInvalidOneGivesAnEmptyView) {
  for (const char* text :
       {"{}", R"({"leaders": 1})",
        R"({"leaders": {"leaderless": [-1, "q"], "leaderless_count": -1}})",
        R"({"leaders": {"change_ages": {"/": []}, "unlisted_change_age": "x"}})"})
    EXPECT_TRUE(read_leader_view(boost::json::parse(text).as_object()) == LeaderView()) << text;
}

}  // namespace
}  // namespace warren::server
