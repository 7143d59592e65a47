// What members said of themselves: asked when they come, again and again, never twice at once.

#include "cluster/membership/briefs.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

using Ids = std::vector<std::uint64_t>;
constexpr Millis kNow = 1'000'000;

NodeBrief brief_of(const char* node_id) {
  NodeBrief brief;
  brief.node_id = node_id;
  return brief;
}

TEST(BriefsTest, BriefsGiveReasonsUntilTheirSenderDisconnects) {
  Briefs briefs;
  NodeBrief brief;
  brief.in_maintenance = true;
  brief.lost_entries = {9};
  briefs.up(7);
  briefs.put(7, brief, kNow);
  EXPECT_EQ(briefs.reported_standing(7, kNow), Standing{Reason::maintenance});
  EXPECT_EQ(briefs.reported_standing(9, kNow), Standing{Reason::lost_entries});
  briefs.down(7);
  EXPECT_EQ(briefs.reported_standing(9, kNow), Standing());
  EXPECT_TRUE(briefs.set_lost_here({9}));
  EXPECT_FALSE(briefs.set_lost_here({9}));
  EXPECT_EQ(briefs.reported_standing(9, kNow), Standing{Reason::lost_entries});
}

TEST(BriefsTest, ALateAnswerDoesNotBringAnOldStandingBack) {
  Briefs briefs;
  briefs.up(7);
  const auto put = [&](std::int64_t started_ms, std::uint64_t sequence, bool rests, Millis at) {
    NodeBrief brief;
    brief.started_ms = started_ms;
    brief.sequence = sequence;
    brief.in_maintenance = rests;
    briefs.put(7, *brief_from_json(to_json(brief)), at);
    return briefs.reported_standing(7, at).has(Reason::maintenance);
  };
  EXPECT_EQ(briefs.due(kNow), Ids{7});
  EXPECT_TRUE(put(1, 9, true, kNow));
  EXPECT_TRUE(put(1, 8, false, kNow + 1));
  EXPECT_EQ(briefs.due(kNow + Briefs::kRefresh), Ids{7});
  EXPECT_FALSE(put(2, 0, false, kNow + 2)) << "a new process counts anew";
  EXPECT_TRUE(put(2, 0, true, kNow + 3)) << "an earlier release has no order";
}

TEST(BriefsTest, AskedAsSoonAsConnectedAndNotTwiceAtOnce) {
  Briefs briefs;
  EXPECT_EQ(briefs.due(kNow), Ids{});
  briefs.up(7);
  briefs.up(9);
  EXPECT_EQ(briefs.due(kNow), (Ids{7, 9}));
  EXPECT_EQ(briefs.due(kNow + 10'000), Ids{}) << "both are being asked";
  EXPECT_EQ(briefs.find(7, kNow), nullptr);
}

TEST(BriefsTest, AnAnswerIsKeptAndRefreshed) {
  Briefs briefs;
  briefs.up(7);
  briefs.due(kNow);
  briefs.put(7, brief_of("one"), kNow);
  ASSERT_NE(briefs.find(7, kNow), nullptr);
  EXPECT_EQ(briefs.find(7, kNow)->node_id, "one");
  EXPECT_EQ(briefs.due(kNow + Briefs::kRefresh - 1), Ids{});
  EXPECT_EQ(briefs.due(kNow + Briefs::kRefresh), Ids{7});
  EXPECT_NE(briefs.find(7, kNow + Briefs::kOldest), nullptr);
  EXPECT_EQ(briefs.find(7, kNow + Briefs::kOldest + 1), nullptr) << "too old to be shown";
}

TEST(BriefsTest, AMissedAnswerIsAskedForAgainAndTheLastOneStays) {
  Briefs briefs;
  briefs.up(7);
  briefs.put(7, brief_of("one"), kNow);
  const Millis later = kNow + Briefs::kRefresh;
  EXPECT_EQ(briefs.due(later), Ids{7});
  briefs.missed(7, later + 100);
  EXPECT_EQ(briefs.due(later + 100 + Briefs::kRetry - 1), Ids{});
  EXPECT_EQ(briefs.due(later + 100 + Briefs::kRetry), Ids{7});
  EXPECT_NE(briefs.find(7, later + 100), nullptr);
}

TEST(BriefsTest, WhoIsNotConnectedSaidNothing) {
  Briefs briefs;
  briefs.up(7);
  briefs.put(7, brief_of("one"), kNow);
  briefs.down(7);
  EXPECT_EQ(briefs.find(7, kNow), nullptr);
  briefs.put(7, brief_of("late"), kNow);
  briefs.missed(7, kNow);
  EXPECT_EQ(briefs.find(7, kNow), nullptr);
  EXPECT_EQ(briefs.due(kNow), Ids{});
  briefs.up(7);
  EXPECT_EQ(briefs.due(kNow), Ids{7}) << "asked anew";
}

}  // namespace
}  // namespace warren::membership
