// The last resort: what may be asked for, and what a start makes of it with which answers.

#include "cluster/membership/recovery.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

std::string id_of(int n) { return std::string(7, 0) + static_cast<char>(n) + std::string(8, 0); }
std::string name_of(int n) { return "rabbit@n" + std::to_string(n); }

metadata::MemberDef member(int n, bool ram = false) {
  return {member_number(id_of(n)), id_of(n), name_of(n), ram};
}

/// n1, a disc member that has its copy.
LocalState first_of(std::vector<metadata::MemberDef> members) {
  LocalState out;
  out.node_id = id_of(1);
  out.cluster_id = id_of(100);
  out.synced = true;
  out.members = std::move(members);
  return out;
}

/// A copy whose log ends at `index`, of a group with these voters.
MetadataCopy copy_of(const std::vector<int>& voters, raft::Index index = 10) {
  MetadataCopy copy;
  copy.known = copy.open = true;
  copy.end = {1, index};
  for (const int n : voters) copy.config.voters.emplace_back(member(n).id);
  return copy;
}

PeerAnswer down(int n) { return {name_of(n), std::nullopt, "no answer"}; }
PeerAnswer up(int n, std::optional<MetadataCopy> copy, int cluster = 100) {
  NodeView view;
  view.name = name_of(n);
  view.node_id = id_of(n);
  view.cluster_id = id_of(cluster);
  view.copy = std::move(copy);
  return {view.name, view, {}};
}

using Kind = Recovery::Kind;

TEST(RecoveryTest, CLU_14_ForceBootGoesOnAloneOnlyWithoutAMajority) {
  const LocalState three = first_of({member(1), member(2), member(3)});
  const MetadataCopy own = copy_of({1, 2, 3});
  const Recovery alone = plan_recovery(three, own, {down(2), down(3)});
  EXPECT_EQ(alone.kind, Kind::take_over);
  EXPECT_EQ(alone.removed.size(), 2u);
  for (const char* said : {"rabbit@n2", "rabbit@n3", "lost", "joins rabbit@n1"})
    EXPECT_NE(alone.text.find(said), std::string::npos) << said << " not in " << alone.text;
  EXPECT_EQ(plan_recovery(three, own, {up(2, own), down(3)}).kind, Kind::not_needed);
  MetadataCopy stopped = own;
  stopped.open = false;
  EXPECT_EQ(plan_recovery(three, own, {up(2, stopped), down(3)}).kind, Kind::not_needed)
      << "a stopped broker can be started: nothing needs to be forced";
  EXPECT_EQ(plan_recovery(three, own, {up(2, std::nullopt), down(3)}).kind, Kind::not_needed) << "an earlier release";
  EXPECT_EQ(plan_recovery(three, own, {up(2, own, 50), down(3)}).kind, Kind::join) << "the member went on";
  PeerAnswer stranger = up(2, own, 50);
  stranger.view->node_id = id_of(9);
  EXPECT_EQ(plan_recovery(three, own, {stranger, down(3)}).kind, Kind::take_over) << "a wiped node";
}

TEST(RecoveryTest, CLU_14_RamNodesAreNoMajority) {
  const LocalState mixed = first_of({member(1), member(2), member(3, true)});
  const Recovery plan = plan_recovery(mixed, copy_of({1, 2}), {down(2), up(3, copy_of({1, 2}, 99))});
  EXPECT_EQ(plan.kind, Kind::take_over);
  EXPECT_EQ(plan.survivors, (std::vector{member(1), member(3, true)}));
  const LocalState only_disc = first_of({member(1), member(2, true)});
  EXPECT_EQ(plan_recovery(only_disc, copy_of({1}), {down(2)}).kind, Kind::not_needed) << "it is the majority";
}

TEST(RecoveryTest, FRC_3_TheVotersOfTheNewestCopyCount) {
  const LocalState three = first_of({member(1), member(2), member(3)});
  const Recovery behind = plan_recovery(three, copy_of({1, 2, 3}), {up(2, copy_of({3}, 12)), down(3)});
  EXPECT_EQ(behind.kind, Kind::wait);
  EXPECT_EQ(behind.removed, std::vector{member(3)});
  EXPECT_EQ(plan_recovery(three, copy_of({3}, 12), {up(2, copy_of({1, 2, 3})), down(3)}).kind, Kind::take_over);
  const Recovery unread = plan_recovery(three, copy_of({3}, 12), {up(2, MetadataCopy{}), down(3)});
  EXPECT_EQ(unread.kind, Kind::wait);
  EXPECT_NE(unread.text.find("-n rabbit@n2 start_app"), std::string::npos);
}

TEST(RecoveryTest, WhoMayBeAsked) {
  EXPECT_TRUE(may_force_boot(first_of({member(1), member(2)})));
  LocalState alone = first_of({member(1)});
  alone.synced = false;
  EXPECT_TRUE(may_force_boot(alone));
  LocalState joined = first_of({member(1), member(2)});
  joined.synced = false;
  EXPECT_FALSE(may_force_boot(joined));
  LocalState ram = first_of({member(1, true), member(2)});
  ram.ram = true;
  EXPECT_FALSE(may_force_boot(ram));
  EXPECT_FALSE(may_forget_offline(ram, "rabbit@n1", "rabbit@n2"));
  const LocalState two = first_of({member(1), member(2)});
  EXPECT_EQ(may_forget_offline(two, "rabbit@n1", "rabbit@n2").value().id, member(2).id);
  EXPECT_TRUE(may_forget_offline(two, "rabbit@n1", "rabbit@n7").error().text.starts_with("not_a_cluster_node"));
  EXPECT_TRUE(may_forget_offline(two, "rabbit@n1", "rabbit@n1").error().text.starts_with("failed_to_remove_node"));
}

TEST(RecoveryTest, TheSurvivorKeepsItsIdInAClusterOfItsOwn) {
  LocalState three = first_of({member(1), member(2), member(3)});
  three.force_boot = true;
  three.forget = {"rabbit@n2"};
  const LocalState after = taken_over(three, id_of(77), plan_recovery(three, copy_of({1, 2, 3}), {}));
  EXPECT_EQ(after.formerly, std::vector{three.cluster_id});
  EXPECT_EQ(after.left_behind, (std::vector{id_of(2), id_of(3)}));
  EXPECT_EQ(after.node_id, three.node_id);
  EXPECT_EQ(after.cluster_id, id_of(77));
  EXPECT_EQ(after.members, std::vector<metadata::MemberDef>{member(1)});
  EXPECT_TRUE(after.taking_over && after.synced);
  EXPECT_TRUE(!after.force_boot && after.forget.empty());
  const auto read = decode(encode(after));
  ASSERT_TRUE(read);
  EXPECT_EQ(*read, after);
  EXPECT_EQ(*decode(encode(three)), three);
}

}  // namespace
}  // namespace warren::membership
