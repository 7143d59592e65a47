// One of two nodes continues alone: when that is allowed, and how the other node rejoins.

#include "cluster/membership/survivor.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

std::string id_of(int n) { return std::string(7, 0) + static_cast<char>(n) + std::string(8, 0); }
std::string name_of(int n) { return "rabbit@n" + std::to_string(n); }
metadata::MemberDef member(int n, bool ram = false) {
  return {member_number(id_of(n)), id_of(n), name_of(n), ram};
}
raft::NodeId node(int n) { return raft::NodeId(member(n).id); }

struct Cluster {
  explicit Cluster(const std::vector<metadata::MemberDef>& members) {
    self.node_id = id_of(1);
    self.cluster_id = id_of(100);
    self.synced = true;
    self.members = members;
    std::vector<raft::NodeId> voters;
    for (const auto& one : members) {
      EXPECT_TRUE(catalogue.apply(metadata::PutMember{one, 0}));
      if (!one.ram) voters.push_back(raft::NodeId(one.id));
    }
    counted.config = raft::make_config(voters);
  }
  Result<metadata::MemberDef> may() const {
    return may_go_on_alone(self, name_of(1), catalogue, counted);
  }

  LocalState self;
  metadata::Catalogue catalogue;
  Counted counted;
};

NodeView view_of(const LocalState& state, int n) {
  NodeView view;
  view.name = name_of(n);
  view.node_id = state.node_id;
  view.cluster_id = state.cluster_id;
  view.formerly = state.formerly;
  view.members = state.members;
  return view;
}

TEST(SurvivorTest, OnlyOneOfTwoThatWasNotAway) {
  Cluster two({member(1), member(2), member(3, true)});
  ASSERT_TRUE(two.may());
  EXPECT_EQ(two.may()->name, name_of(2));
  two.self.rested = true;
  EXPECT_NE(two.may().error().text.find("handed its vote over"), std::string::npos);
  Cluster listens({member(1), member(2)});
  listens.counted.config = raft::make_config({node(2)}, {node(1)});
  EXPECT_FALSE(listens.may()) << "the other has gone on without it";
  const Cluster three({member(1), member(2), member(3)});
  EXPECT_NE(three.may().error().text.find("3 disc nodes"), std::string::npos);
  Cluster joining({member(1), member(2), member(3)});
  joining.counted.config = raft::make_config({node(1), node(2)}, {node(3)});
  EXPECT_FALSE(joining.may()) << "the third may count by now";
  EXPECT_FALSE(Cluster({member(1)}).may());
}

TEST(SurvivorTest, TheOtherFollowsUnlessItWentOnToo) {
  const Cluster before({member(1), member(2)});
  const LocalState first = gone_on(before.self, id_of(101));
  LocalState second = before.self;
  second.node_id = id_of(2);
  EXPECT_TRUE(went_on_with_us(second, view_of(first, 1)));
  EXPECT_FALSE(went_on_with_us(second, view_of(before.self, 1))) << "nothing has happened";
  EXPECT_TRUE(went_on_with_us(second, view_of(gone_on(first, id_of(102)), 1))) << "twice";
  LocalState forgotten = first;
  forgotten.members = {member(1)};
  EXPECT_FALSE(went_on_with_us(second, view_of(forgotten, 1)));
  EXPECT_FALSE(both_went_on(second, view_of(first, 1)));
  const LocalState other = gone_on(second, id_of(103));
  EXPECT_FALSE(went_on_with_us(other, view_of(first, 1)));
  EXPECT_FALSE(went_on_with_us(first, view_of(other, 2)));
  EXPECT_TRUE(both_went_on(other, view_of(first, 1)));
  EXPECT_TRUE(both_went_on(first, view_of(other, 2)));
}

TEST(SurvivorTest, TheFileKeepsWhatIsNeededForIt) {
  LocalState state = Cluster({member(1), member(2)}).self;
  state.rested = true;
  for (int i = 0; i < 40; ++i) state = gone_on(state, id_of(101 + i % 20));
  EXPECT_LE(state.formerly.size(), kFormerlyMost);
  EXPECT_EQ(decode(encode(state)).value(), state);
  auto read = view_from_json(to_json(view_of(state, 1)));
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(read->formerly, state.formerly);
}

}  // namespace
}  // namespace warren::membership
