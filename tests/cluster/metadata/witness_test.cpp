// The record of which data nodes are in sync, in a cluster with a witness.

#include "cluster/metadata/witness.h"

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

PutMember witness_test_member(std::uint64_t id, bool witness = false) {
  PutMember put;
  put.def.id = id;
  put.def.node_id = std::string(16, static_cast<char>('a' + id));
  put.def.name = "rabbit@n" + std::to_string(id);
  put.def.witness = witness;
  return put;
}

/// Members 1 and 2 hold the data, and member 9 is the witness.
class WitnessTest : public testing::Test {
 protected:
  WitnessTest() {
    node.must(witness_test_member(1));
    node.must(witness_test_member(2));
    node.must(witness_test_member(9, true));
  }
  void check(std::uint64_t member, std::uint64_t by) {
    node.must(MarkMember{member, by, 100, true});
    node.must(MarkMember{member, by, 100, false});
  }
  void check_both() {
    check(1, 2);
    check(2, 1);
  }
  bool out(std::uint64_t member) const { return node.catalogue.find_member(member)->out(); }

  Node node;
};

TEST_F(WitnessTest, BothNodesAreOutUntilEachHasCheckedTheOther) {
  EXPECT_TRUE(out(1) && out(2) && !out(9));
  EXPECT_EQ(node.fails(MarkMember{1, 2, kUncheckedToken, false}), Errc::conflict);
  check(1, 2);
  EXPECT_TRUE(!out(1) && out(2));
}

TEST_F(WitnessTest, ANodeThatIsOutCannotMarkTheOther) {
  check_both();
  node.must(MarkMember{2, 1, 5, true});
  EXPECT_EQ(node.fails(MarkMember{1, 2, 6, true}), Errc::conflict);
  EXPECT_EQ(node.fails(MarkMember{1, 9, 6, true}), Errc::conflict);
  EXPECT_FALSE(out(1));
}

TEST_F(WitnessTest, ALateProposalDoesNotRemoveANewerMark) {
  check_both();
  node.must(MarkMember{2, 1, 5, true});
  node.must(MarkMember{2, 1, 6, true});
  EXPECT_EQ(node.fails(MarkMember{2, 1, 5, false}), Errc::conflict);
  EXPECT_TRUE(out(2));
}

TEST_F(WitnessTest, ARenamedNodeKeepsItsMark) {
  check(1, 2);
  PutMember renamed = witness_test_member(2);
  renamed.def.name = "rabbit@other";
  node.must(renamed);
  EXPECT_TRUE(!out(1) && out(2));
}

TEST_F(WitnessTest, TheMarksOfARemovedNodeGoWithIt) {
  node.must(RemoveMember{1});
  EXPECT_FALSE(out(2));
  EXPECT_EQ(node.fails(RemoveMember{2}), Errc::conflict);  // A witness is no disc node.
}

TEST_F(WitnessTest, AJoinConcernsOnlyTheNewPairsAndARemovalAll) {
  check_both();
  node.must(witness_test_member(3));
  EXPECT_TRUE(node.catalogue.find_member(1)->out_for(3));
  EXPECT_FALSE(node.catalogue.find_member(1)->out_for(2));
  node.must(RemoveMember{3});
  EXPECT_FALSE(node.catalogue.find_member(1)->out_for(3));
  EXPECT_TRUE(node.catalogue.find_member(1)->out_for(2));
}

TEST_F(WitnessTest, ANodeWhoseCopyIsAddedAgainIsOutUntilItIsChecked) {
  check_both();
  node.must(PutVhost{{.name = "/"}});
  QueueDef def = queue("q", true);
  def.uid = 7;
  def.home = 1;
  def.replicas = {1, 2};
  def.copies = 2;
  node.must(DeclareQueue{def});
  node.must(ChangeReplica{7, 2, ChangeReplica::What::remove});
  node.must(ChangeReplica{7, 2, ChangeReplica::What::gone});
  EXPECT_FALSE(out(2));
  node.must(ChangeReplica{7, 2, ChangeReplica::What::add});
  EXPECT_TRUE(out(2) && !out(1));
}

TEST_F(WitnessTest, NoNodeIsMarkedWithoutAWitness) {
  check_both();
  node.must(RemoveMember{9});
  EXPECT_FALSE(out(1) || out(2));
  EXPECT_EQ(node.fails(MarkMember{2, 1, 5, true}), Errc::conflict);
}

}  // namespace
}  // namespace warren::metadata
