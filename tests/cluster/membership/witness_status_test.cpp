#include "cluster/membership/witness_status.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

std::vector<metadata::MemberDef> pair_with_witness() {
  return {{.id = 1, .name = "a"}, {.id = 2, .name = "b"}, {.id = 3, .name = "w", .witness = true}};
}

TEST(WitnessStatus, TheWitnessCountsForAQueueOnlyWhileBothDataNodesAreInSync) {
  metadata::Members members;
  for (const auto& member : pair_with_witness()) members[member.id] = member;
  const raft::Config queue = raft::make_config({raft::NodeId(1), raft::NodeId(2)}, {});
  EXPECT_TRUE(deciding_nodes(queue, members).is_voter(raft::NodeId(3)));
  members[2].out_marks[1] = 2;
  EXPECT_EQ(deciding_nodes(queue, members), queue);
}

TEST(WitnessStatus, TheTextNamesTheNodesThatAreDownOrOutOfSync) {
  auto members = pair_with_witness();
  const CanLose whole = with_witness(can_lose(3, 3), members, [](const auto&) { return true; });
  EXPECT_EQ(whole.text, "can lose 1 more node, counting the witness");
  EXPECT_EQ(whole.may_stop, 1U);
  members[1].out_marks[1] = 2;
  EXPECT_EQ(
      with_witness(can_lose(3, 2), members, [](const auto& one) { return !one.witness; }).text,
      "can lose 0 more nodes, counting the witness; b is not in sync yet; the witness w is down");
}

TEST(WitnessStatus, TheTextSaysThatTheMajorityIsLost) {
  const auto runs = [](const auto& one) { return one.id == 1; };
  for (const std::size_t voters : {2U, 3U})
    EXPECT_TRUE(with_witness(can_lose(voters, 1), pair_with_witness(), runs)
                    .text.starts_with("no majority;"));
}

TEST(WitnessStatus, OnlyTwoDiscNodesAreAdvisedToAddAWitness) {
  auto members = pair_with_witness();
  EXPECT_EQ(witness_advice(members), "");
  members[2].witness = false;
  EXPECT_EQ(witness_advice(members), "");
  members[2].ram = true;
  EXPECT_NE(witness_advice(members).find("join_cluster --witness"), std::string::npos);
}

}  // namespace
}  // namespace warren::membership
