#include "cluster/membership/older_cluster_watch.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>

namespace warren::membership {
namespace {

/// The node r@a, which founded its cluster at the time 100 while r@b and r@c were silent.
class OlderClusterWatchTest : public testing::Test, public OperationsEnv {
 protected:
  OlderClusterWatchTest() {
    file.node_id = id('A');
    file = as_founder(file, name, id('N'), 100, {{"r@b", {}, ""}, {"r@c", {}, ""}});
  }

  static std::string id(char letter) { return std::string(kIdBytes, letter); }
  static metadata::MemberDef member_on(char host) {
    return {member_number(id(host)), id(host), std::string("r@") + host, false};
  }
  /// Makes a peer answer as a member of a cluster on `hosts`, or of none.
  NodeView& answer_as(char host, std::string_view hosts, Millis founded_ms = 50) {
    NodeView view;
    view.name = member_on(host).name;
    view.node_id = id(host);
    if (!hosts.empty()) view.cluster_id = id('O');
    for (const char other : hosts) view.members.push_back(member_on(other));
    view.founding.at_ms = founded_ms;
    return peers[view.name] = view;
  }
  PeerCluster verdict_on(const NodeView& view) const {
    return judge_peer(file, name, view.name, view);
  }
  void tick() { watch.tick(now += 10'000); }
  void start() {
    watch.before_start([this](const Result<std::string>& result) { started = result.has_value(); });
  }
  void next_round() {
    ASSERT_TRUE(timer);
    std::exchange(timer, nullptr)();
  }

  const std::string& self_name() const override { return name; }
  const LocalState& state() const override { return file; }
  Result<void> put_state(LocalState state) override {
    file = decode(encode(state)).value();
    return {};
  }
  Result<void> wipe_data() override { return {}; }
  std::string new_id() override { return id('Z'); }
  void ask(const std::string& node, std::string, boost::json::object, Millis,
           Answer answer) override {
    ++questions;
    if (!peers.contains(node)) return answer(make_error(Errc::unavailable, "no answer"));
    answer(boost::json::value(to_json(peers[node])));
  }
  void after(Millis, std::function<void()> then) override { timer = std::move(then); }
  void start_quietly(std::function<void(Result<void>)>) override {}
  void stop_quietly(std::function<void()>) override {}
  std::vector<std::string> queues_with_messages() const override { return {}; }
  void say(const std::string&) override {}
  void say_of_round(const std::string&) override {}
  void warn(const std::string& text) override { warnings += text; }

  std::string name{"r@a"}, warnings;
  LocalState file;
  std::map<std::string, NodeView> peers;
  std::function<void()> timer;
  std::optional<bool> started;
  Millis now{0};
  int questions{0}, restarts{0};
  Operations operations{*this, {}};
  OlderClusterWatch watch{
      {*this, operations, [this](LocalState state) { (void)put_state(std::move(state)); },
       [this] { ++restarts; }},
      1'000};
};

TEST_F(OlderClusterWatchTest, AClusterThatListsThisNameIsOlderWhateverItsClockSaid) {
  EXPECT_EQ(verdict_on(answer_as('b', "abc", 900)), PeerCluster::older);
}

TEST_F(OlderClusterWatchTest, AnotherClusterIsOlderOnlyWithSeveralMembersAndAnEarlierFounding) {
  EXPECT_EQ(verdict_on(answer_as('b', "bc")), PeerCluster::older);
  EXPECT_EQ(verdict_on(answer_as('b', "bc", 0)), PeerCluster::older);
  EXPECT_EQ(verdict_on(answer_as('b', "bc", 900)), PeerCluster::separate);
  EXPECT_EQ(verdict_on(answer_as('b', "b")), PeerCluster::separate);
  EXPECT_EQ(verdict_on(answer_as('x', "xy")), PeerCluster::separate) << "it is no peer";
}

TEST_F(OlderClusterWatchTest, AnUnfinishedJoinOrAForcedStartMakesNoOlderCluster) {
  answer_as('b', "abc").formerly = {file.cluster_id};
  EXPECT_EQ(verdict_on(peers["r@b"]), PeerCluster::none_or_ours);
  file.joining_as = id('a');
  EXPECT_EQ(verdict_on(answer_as('x', "ax")), PeerCluster::separate);
}

TEST_F(OlderClusterWatchTest, SilentPeersAreAskedForAsLongAsItTakes) {
  for (int i = 0; i < 1'000; ++i) tick();
  EXPECT_EQ(restarts, 0);
  answer_as('c', "abc");
  tick();
  EXPECT_EQ(restarts, 1);
  EXPECT_NE(warnings.find("-n r@c forget_cluster_node r@a"), std::string::npos) << warnings;
}

TEST_F(OlderClusterWatchTest, PeersThatHaveJoinedOrHaveNoClusterAreNotAskedAgain) {
  file.members.push_back(member_on('b'));
  answer_as('c', "");
  tick();
  tick();
  start();
  EXPECT_EQ(questions, 1);
  EXPECT_EQ(started, true);
}

TEST_F(OlderClusterWatchTest, AnUnlistedNodeThatAsksIsAskedUntilItAnswers) {
  watch.on_asked_by("r@x");
  EXPECT_EQ(questions, 1);
  answer_as('x', "ax");
  tick();
  EXPECT_EQ(file.older_cluster_node, "r@x");
}

TEST_F(OlderClusterWatchTest, AStartWaitsAlsoAfterTheOlderClusterForgetsThisNodeOrFallsSilent) {
  answer_as('b', "ab");
  start();
  answer_as('b', "b");
  next_round();
  peers.clear();
  next_round();
  EXPECT_EQ(started, std::nullopt);
  operations.interrupt(true);
  next_round();
  EXPECT_EQ(started, false);
}

TEST_F(OlderClusterWatchTest, AStartGoesOnWhenAllNodesOfTheOlderClusterAreReset) {
  answer_as('c', "abc");
  start();
  answer_as('b', "abc");
  answer_as('c', "");
  next_round();
  EXPECT_EQ(started, std::nullopt);
  answer_as('b', "");
  next_round();
  EXPECT_EQ(started, true);
}

TEST_F(OlderClusterWatchTest, ForceBootCountsOnlyWhileTheOlderClusterIsSilent) {
  answer_as('b', "abc");
  file.force_boot = true;
  start();
  peers.clear();
  next_round();
  EXPECT_EQ(started, std::nullopt);
  file.force_boot = true;
  next_round();
  EXPECT_EQ(started, true);
  answer_as('b', "abc");
  tick();
  EXPECT_EQ(file.older_cluster_node, "r@b");
}

TEST_F(OlderClusterWatchTest, AStateFileMayLackTheFoundingButNotGarbleIt) {
  auto fields = boost::json::parse(encode(file)).as_object();
  fields["founding"].as_object()["unheard"] = 7;
  EXPECT_FALSE(decode(boost::json::serialize(fields)));
  fields.erase("founding");
  EXPECT_EQ(decode(boost::json::serialize(fields)).value().founding, Founding{});
}

}  // namespace
}  // namespace warren::membership
