// What a running member does about the list by itself.

#include "cluster/membership/duties.h"
#include "tests/cluster/raft/lab.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

metadata::MemberDef member(int n, bool ram = false) {
  std::string id(16, 'i');
  id[7] = static_cast<char>(n);
  return {member_number(id), id, "rabbit@n" + std::to_string(n), ram};
}
raft::NodeId number(int n) { return raft::NodeId(member(n).id); }

metadata::Catalogue catalogue_of(const std::vector<metadata::MemberDef>& members) {
  metadata::Catalogue out;
  for (const auto& def : members) EXPECT_TRUE(out.apply(metadata::PutMember{def, 0}).has_value());
  return out;
}

LocalState state_of(int self, std::vector<metadata::MemberDef> members) {
  LocalState state;
  state.node_id = member(self).node_id;
  state.cluster_id = std::string(16, 'c');
  state.members = std::move(members);
  return state;
}

/// A leader that leaves must be heard until its group goes on without it; and a restart must find it again.
TEST(DutiesTest, WhoIsOffTheListIsKeptInTouchWhileCounted) {
  const auto self = state_of(2, {member(1), member(2)});
  const auto catalogue = catalogue_of({member(2)});
  const Counted both{raft::make_config({number(1), number(2)}), false};
  EXPECT_EQ(kept_in_touch(self.members, catalogue, both).size(), 2U);
  EXPECT_EQ(remembered(self, catalogue, both)->members.size(), 2U);
  const Counted agreeing{raft::make_config({number(2)}), true};
  EXPECT_EQ(kept_in_touch(self.members, catalogue, agreeing).size(), 2U);
  const Counted alone{raft::make_config({number(2)}), false};
  EXPECT_EQ(kept_in_touch(self.members, catalogue, alone), std::vector{member(2)});
  EXPECT_EQ(remembered(self, catalogue, alone)->members, std::vector{member(2)});
}

TEST(DutiesTest, WhoWasPutOffTheListKeepsWhatItKnew) {
  EXPECT_FALSE(remembered(state_of(1, {member(1), member(2)}), catalogue_of({member(2)}), {}));
}

/// A node that was let in and never started is listed, and holds nothing.
TEST(DutiesTest, TheLastVoterMayNotGo) {
  const auto catalogue = catalogue_of({member(1), member(2), member(3, true)});
  const Counted first{raft::make_config({number(1)}, {number(3)}), false};
  const auto refused = may_dismiss(catalogue, first, member(1).id);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().text.starts_with("resetting_only_disc_node"));
  EXPECT_TRUE(may_dismiss(catalogue, first, member(2).id));
  EXPECT_TRUE(may_dismiss(catalogue, first, member(3).id));
  const Counted both{raft::make_config({number(1), number(2)}, {number(3)}), false};
  EXPECT_TRUE(may_dismiss(catalogue, both, member(1).id));
}

/// Its log is as good as any other by length alone: the group is young.
TEST(DutiesTest, ALearnerThatConfirmedNothingGetsNoVote) {
  raft::testing::Lab lab(3, 1);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  EXPECT_TRUE(caught_up(lab.core(1), raft::NodeId(4)));
  const auto& now = lab.core(1).config();
  lab.add(raft::NodeId(5));
  lab.cut(1, 5);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), raft::make_config(now.voters, {raft::NodeId(4), raft::NodeId(5)})));
  lab.run(200);
  ASSERT_TRUE(lab.core(1).config().is_member(raft::NodeId(5)));
  EXPECT_FALSE(caught_up(lab.core(1), raft::NodeId(5)));
  EXPECT_FALSE(caught_up(lab.core(2), raft::NodeId(4))) << "only the leader knows";
}

/// Few entries may be many megabytes: with a vote it would be waited for when the next node fails.
TEST(DutiesTest, ALearnerThatLacksMegabytesGetsNoVote) {
  raft::testing::Lab lab(3, 1);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  lab.cut(1, 4);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(lab.propose(1, "y"));
  lab.run(200);
  EXPECT_TRUE(caught_up(lab.core(1), raft::NodeId(4)));
  lab.weigh_entries(500'000);
  EXPECT_FALSE(caught_up(lab.core(1), raft::NodeId(4)));
}

TEST(DutiesTest, AMemberThatLostEntriesIsCaughtUpOnceItHasThemAgain) {
  raft::testing::Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(300);
  const raft::NodeId restored(3);
  const raft::Index last = lab.core(1).log().last_index();
  lab.at(3).durable.erase(last);
  lab.at(3).durable_hard.commit = last - 1;
  lab.crash(3);
  lab.at(3).disc_holds = true;
  lab.core(1).peer_restarted(restored);
  lab.run(200);
  ASSERT_EQ(lab.core(1).progress(restored)->lost(), last);
  EXPECT_FALSE(caught_up(lab.core(1), restored));
  lab.at(3).disc_holds = false;
  lab.run(300);
  EXPECT_TRUE(caught_up(lab.core(1), restored));
}

TEST(DutiesTest, QueuesThatLiveOnlyThereArePeoplesDecision) {
  auto catalogue = catalogue_of({member(1), member(2)});
  ASSERT_TRUE(catalogue.apply(metadata::PutVhost{{.name = "/"}}).has_value());
  EXPECT_TRUE(may_replace_lost(catalogue, member(1).id));
  metadata::QueueDef queue;
  queue.vhost = "/";
  queue.name = "kept";
  queue.home = member(1).id;
  queue.durable = true;
  ASSERT_TRUE(catalogue.apply(metadata::DeclareQueue{queue}).has_value());
  queue.name = "copied";
  queue.type = metadata::QueueType::quorum;
  queue.replicas = {member(1).id, member(2).id};
  queue.uid = 2;
  ASSERT_TRUE(catalogue.apply(metadata::DeclareQueue{queue}).has_value());
  const auto refused = may_replace_lost(catalogue, member(1).id);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().text, "durable queues live only on that node (1): 'kept' in vhost '/'");
  EXPECT_TRUE(may_replace_lost(catalogue, member(2).id));
}

TEST(DutiesTest, ACopyThatIsOutOfSyncDoesNotMakeALostMemberReplaceable) {
  metadata::MemberDef witness = member(3);
  witness.witness = true;
  auto catalogue = catalogue_of({member(1), member(2), witness});
  ASSERT_TRUE(catalogue.apply(metadata::PutVhost{{.name = "/"}}).has_value());
  metadata::QueueDef queue;
  queue.vhost = "/";
  queue.name = "paired";
  queue.type = metadata::QueueType::quorum;
  queue.durable = true;
  queue.home = member(2).id;
  queue.replicas = {member(2).id, member(1).id};
  ASSERT_TRUE(catalogue.apply(metadata::DeclareQueue{queue}).has_value());
  const auto mark = [&](int whom, int by, std::uint64_t token, bool out) {
    return catalogue.apply(metadata::MarkMember{member(whom).id, member(by).id, token, out}).has_value();
  };
  // The nodes of a new pair are out of sync until they have checked each other.
  ASSERT_TRUE(mark(1, 2, 5, true) && mark(1, 2, 5, false) && mark(2, 1, 6, true) && mark(2, 1, 6, false));
  EXPECT_TRUE(may_replace_lost(catalogue, member(1).id));

  ASSERT_TRUE(mark(2, 1, 7, true));
  const auto refused = may_replace_lost(catalogue, member(1).id);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().text, "durable queues live only on that node (1): 'paired' in vhost '/'");
  EXPECT_TRUE(may_replace_lost(catalogue, member(2).id));
}

TEST(DutiesTest, AStartCallsAlsoWhomTheDiscKnows) {
  const auto known = known_at_start({member(1), member(2)}, catalogue_of({member(2), member(4)}));
  EXPECT_EQ(known, (std::vector{member(1), member(2), member(4)}));
}

TEST(DutiesTest, OnlyAFounderEntersItself) {
  const auto self = state_of(1, {member(1)});
  EXPECT_EQ(introduction(self, "rabbit@n1", "", {}, metadata::Catalogue(), {}).size(), 2U);
  auto joined = catalogue_of({member(1), member(2)});
  ASSERT_TRUE(joined.apply(metadata::PutCluster{{self.cluster_id, "x"}}).has_value());
  EXPECT_TRUE(introduction(self, "rabbit@n1", "", {}, joined, {}).empty());
  EXPECT_EQ(introduction(self, "rabbit@new", "", {}, joined, {}).size(), 1U);
}

/// A join that never ended let both disc nodes leave at once: the one that gave up was the group's only vote, and on
/// no list (simulator, 3048725).
TEST(DutiesTest, WhoAloneVotesComesBackOnTheList) {
  const auto self = state_of(1, {member(1)});
  auto others = catalogue_of({member(2), member(3)});
  ASSERT_TRUE(others.apply(metadata::PutCluster{{self.cluster_id, "x"}}).has_value());
  const auto voters = [](std::vector<std::uint64_t> ids) {
    std::vector<raft::NodeId> nodes;
    for (const std::uint64_t id : ids) nodes.emplace_back(id);
    return Counted{raft::make_config(std::move(nodes)), false};
  };
  const auto back = introduction(self, "rabbit@n1", "", {}, others, voters({member(1).id}));
  ASSERT_EQ(back.size(), 1U);
  EXPECT_EQ(std::get<metadata::PutMember>(back.front()).def.id, member(1).id);
  EXPECT_TRUE(introduction(self, "rabbit@n1", "", {}, others, voters({member(1).id, member(2).id})).empty())
      << "it was removed, and another votes";
  EXPECT_TRUE(introduction(self, "rabbit@n1", "", {}, others, voters({member(2).id})).empty());
}

/// A change of type was given up when the group had no other vote left: the list named the node that never came, under
/// this one's name, and refused this one (simulator, 12006089).
TEST(DutiesTest, WhoAloneVotesTakesTheNameBackFromWhomItDidNotBecome) {
  const auto self = state_of(1, {member(1)});
  auto unborn = member(4);
  unborn.name = "rabbit@n1";
  unborn.ram = true;
  auto others = catalogue_of({member(2), unborn});
  ASSERT_TRUE(others.apply(metadata::PutCluster{{self.cluster_id, "x"}}).has_value());
  const Counted counted{raft::make_config({raft::NodeId(member(1).id)}), false};
  for (auto& command : introduction(self, "rabbit@n1", "", {}, others, counted))
    EXPECT_TRUE(others.apply(std::move(command)).has_value());
  EXPECT_NE(others.find_member(member(1).id), nullptr);
  EXPECT_EQ(others.find_member(unborn.id), nullptr);
}

/// The copies that a queue was to have are lost, one after the other; the one that was about to go has its messages.
TEST(DutiesTest, AQueueKeepsACopyThatWasAboutToGo) {
  using metadata::ChangeReplica;
  auto catalogue = catalogue_of({member(1), member(2), member(3)});
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  ASSERT_TRUE(catalogue.apply(vhost));
  metadata::QueueDef def;
  def.vhost = "/";
  def.name = "q";
  def.uid = 7;
  def.home = member(1).id;
  def.copies = 3;
  def.replicas = {member(1).id, member(2).id, member(3).id};
  ASSERT_TRUE(catalogue.apply(metadata::DeclareQueue{def}));
  ASSERT_TRUE(catalogue.apply(ChangeReplica{7, member(3).id, ChangeReplica::What::remove}));

  EXPECT_TRUE(keep_other_copies(catalogue, {member(1).id}).empty());
  EXPECT_EQ(keep_other_copies(catalogue, {member(1).id, member(2).id}).size(), 2U) << "one comes, one goes";
  EXPECT_TRUE(keep_other_copies(catalogue, {member(1).id, member(2).id, member(3).id}).empty());
  for (const int lost : {1, 2}) {
    for (const auto& command : keep_other_copies(catalogue, {member(lost).id})) ASSERT_TRUE(catalogue.apply(command));
    ASSERT_TRUE(catalogue.apply(metadata::RemoveMember{member(lost).id}));
  }
  ASSERT_NE(catalogue.find_queue(7), nullptr);
  EXPECT_EQ(catalogue.find_queue(7)->replicas, std::vector{member(3).id});
  EXPECT_EQ(catalogue.find_queue(7)->copies, 2U) << "as before";
}

}  // namespace
}  // namespace warren::membership
