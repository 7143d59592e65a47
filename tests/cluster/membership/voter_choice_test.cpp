#include "cluster/membership/voter_choice.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

namespace warren::membership {
namespace {

using raft::NodeId;

/// Node n is in the zone that letter n names; '-' is a node without a zone. Node 1 leads.
struct ZonedCluster {
  explicit ZonedCluster(std::string_view letters) { set_zones(letters); }

  void set_zones(std::string_view letters) {
    zones = letters;
    for (std::uint64_t id = 1; id <= zones.size(); ++id) {
      members[id].id = id;
      if (zones[id - 1] != '-') members[id].tags["zone"] = zones.substr(id - 1, 1);
    }
  }

  /// Takes all steps, and returns their number.
  int settle() {
    const Look look = [this](NodeId node) {
      const bool up = !down.contains(node.value);
      return Reachability{up, up, resting.contains(node.value)};
    };
    const auto is_lost = [this](NodeId node) { return lost.contains(node.value); };
    int steps = 0;
    while (const auto step = next_metadata_step(members, config, NodeId(1), look, is_lost)) {
      config = *step;
      fewest = std::min(fewest, config.voters.size());
      if (++steps > 300) return ADD_FAILURE() << "the membership never settles", steps;
    }
    return steps;
  }

  std::string voter_zones() const {
    std::string out;
    for (const NodeId voter : config.voters) out += zones[voter.value - 1];
    std::ranges::sort(out);
    return out;
  }

  std::string zones;
  std::map<std::uint64_t, metadata::MemberDef> members;
  raft::Config config = raft::make_config({NodeId(1)}, {});
  std::set<std::uint64_t> down, lost, resting;
  std::size_t fewest{SIZE_MAX};  ///< voters in any step
};

TEST(VoterChoice, NoZoneHasHalfOfTheVotesIfThatCanBeAvoided) {
  for (const auto& [zones, voters] : {std::pair("aabbcc", "aabbcc"),
                                      {"aaabbcc", "aaabbcc"},
                                      {"aabc", "abc"},
                                      {"aaaabc", "abc"},
                                      {"aaabbc", "aabbc"},
                                      {"aabb", "aabb"},
                                      {"aabb-", "-aabb"},
                                      {"aaa", "aaa"},
                                      {"ab", "ab"}}) {
    ZonedCluster cluster(zones);
    cluster.settle();
    EXPECT_EQ(cluster.voter_zones(), voters) << zones;
  }
}

TEST(VoterChoice, ALostNodeHasNoVoteWhileThatWouldMakeTheNumberEven) {
  for (const auto& [zones, voters] :
       {std::pair("--", 2U), {"---", 3U}, {"----", 3U}, {"-----", 5U}}) {
    ZonedCluster cluster(zones);
    cluster.settle();
    cluster.down = {2};
    EXPECT_EQ(cluster.settle(), 0);
    cluster.lost = {2};
    cluster.settle();
    EXPECT_EQ(cluster.config.voters.size(), voters) << zones;
    cluster.down.clear();
    cluster.settle();
    EXPECT_EQ(cluster.config.voters.size(), cluster.members.size()) << zones;
  }
}

TEST(VoterChoice, AtMostSevenNodesVoteAndTheOthersLearn) {
  for (const auto& [zones, voters] : {std::pair("aaabbbccc", "aaabbcc"),
                                      {"-------------------------", "-------"},
                                      {"aaaaaaabbbbbbb", "aaaabbb"}}) {
    ZonedCluster cluster(zones);
    cluster.settle();
    EXPECT_EQ(cluster.voter_zones(), voters);
    EXPECT_EQ(cluster.config.learners.size(), cluster.members.size() - 7);
  }
}

TEST(VoterChoice, TheMembershipOfAHundredNodesCanBeStored) {
  ZonedCluster cluster(std::string(100, '-'));
  cluster.settle();
  EXPECT_EQ(cluster.config.learners.size(), 93U);
  EXPECT_EQ(raft::decode_config(raft::encode_config(cluster.config)).value(), cluster.config);
}

TEST(VoterChoice, ANodeBeyondTheLimitIsRefused) {
  metadata::Catalogue catalogue;
  for (std::uint64_t id = 1; id <= 128; ++id) {
    ASSERT_TRUE(has_room_for_member(catalogue)) << id;
    ASSERT_TRUE(
        catalogue.apply(metadata::PutMember{{id, std::string(16, 'n'), std::to_string(id)}}));
  }
  EXPECT_FALSE(has_room_for_member(catalogue));
}

TEST(VoterChoice, VotesMoveWhenTagsAreAddedAndNeverFallBelowTheirNumber) {
  ZonedCluster cluster("---------");
  cluster.settle();
  cluster.set_zones("aaaabbbcc");
  cluster.fewest = SIZE_MAX;
  cluster.settle();
  EXPECT_EQ(cluster.voter_zones(), "aaabbcc");
  EXPECT_EQ(cluster.fewest, 7U);
}

TEST(VoterChoice, ASilentVoterIsReplacedOnlyWhenItIsLost) {
  ZonedCluster cluster("aaabbbccc");
  cluster.settle();
  cluster.down = {4};
  ASSERT_TRUE(cluster.config.is_voter(NodeId(4)));
  EXPECT_EQ(cluster.settle(), 0);
  cluster.lost = {4};
  cluster.settle();
  EXPECT_FALSE(cluster.config.is_voter(NodeId(4)));
  EXPECT_EQ(cluster.voter_zones(), "aaabbcc");
  cluster.down = cluster.lost = {};
  EXPECT_EQ(cluster.settle(), 0) << "the votes do not move back";
}

TEST(VoterChoice, NodesThatStandByTakeOverWhenTheOtherZonesStop) {
  ZonedCluster cluster("aaabc");
  cluster.settle();
  for (const std::uint64_t node : {4U, 5U}) {
    cluster.resting.insert(node);
    cluster.settle();
    cluster.down.insert(node);
  }
  EXPECT_TRUE(cluster.voter_zones().starts_with("aaa"));
  EXPECT_LE(cluster.config.voters.size(), 5U);
  cluster.down = cluster.resting = {};
  cluster.settle();
  EXPECT_EQ(cluster.voter_zones(), "abc");
}

TEST(VoterChoice, SmallClustersWithoutTagsAreNotLimited) {
  for (std::size_t nodes = 1; nodes <= 8; ++nodes)
    EXPECT_EQ(limits_voters(ZonedCluster(std::string(nodes, '-')).members), nodes > 7) << nodes;
}

}  // namespace
}  // namespace warren::membership
