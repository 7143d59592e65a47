// How many more nodes the queues of a cluster can lose.
#include "cluster/membership/queue_losses.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace warren::membership {
namespace {

using raft::NodeId;

std::vector<NodeId> first(std::uint64_t count) {
  std::vector<NodeId> nodes;
  for (std::uint64_t id = 1; id <= count; ++id) nodes.emplace_back(id);
  return nodes;
}

Standings up_to(std::uint64_t last) {
  return Standings([last](NodeId node) { return Standing().set(Reason::down, node.value > last); });
}

TEST(QueueLossesTest, OnlyVotersThatAreUpCount) {
  QueueLosses losses;
  losses.add(raft::make_config(first(5)), 7, Standings());
  losses.add(raft::make_config(first(5)), 3, up_to(4));
  losses.add(raft::make_config(first(1), {NodeId(2), NodeId(3)}), 1, Standings());
  losses.add(raft::make_config(first(3)), 1, up_to(1));
  losses.add(raft::Config{first(5), first(2), {}}, 2, Standings());
  losses.add(raft::make_config(first(7)), 0, Standings());
  EXPECT_EQ(boost::json::serialize(losses.to_json()), "[4,3,7]");
}

TEST(QueueLossesTest, TheWeakestQueuesAreNamedWhereTheMetadataCanLoseMore) {
  QueueLosses losses;
  losses.add(boost::json::parse("[0,4,1]"));
  losses.add(boost::json::parse("[0,8]"));
  EXPECT_EQ(losses.least(13, 2).nodes, 1U);
  EXPECT_EQ(losses.least(13, 2).text, "; 12 queues can lose only 1");
  EXPECT_EQ(losses.least(13, 1).nodes, 1U);
  EXPECT_EQ(losses.least(13, 1).text, "");
}

TEST(QueueLossesTest, AQueueThatNoLeaderHasCountedCanLoseNone) {
  QueueLosses losses;
  losses.add(boost::json::parse("[0,4]"));
  EXPECT_EQ(losses.least(5, 1).nodes, 0U);
  EXPECT_EQ(losses.least(5, 1).text, "; 1 queue can lose none");
}

TEST(QueueLossesTest, QueuesOnOneDiscAreAddedUpOverTheLeaders) {
  QueueLosses leader, all;
  leader.add_on_one_disc(1);
  all.add(leader.to_json());
  EXPECT_EQ(all.least(2, 0).text, "; 1 queue with several copies confirms on one disc");
  all.add(leader.to_json());
  EXPECT_EQ(all.least(2, 0).text, "; 2 queues with several copies confirm on one disc");
}

TEST(QueueLossesTest, WithoutQueuesTheMetadataDecide) {
  QueueLosses losses;
  for (const char* said : {"null", "{}", "[-1]", "[\"1\"]", "[1e30]"})
    losses.add(boost::json::parse(said));
  EXPECT_EQ(losses.least(0, 2).nodes, 2U);
  EXPECT_EQ(losses.least(0, 2).text, "");
}

}  // namespace
}  // namespace warren::membership
