// Joining, leaving and first starts among nodes of one process: each has a state and an operations
// object; questions go to the other's handler, or are lost when it is down.

#include "cluster/membership/leader_search.h"
#include "cluster/membership/operations.h"
#include "cluster/membership/rejoin.h"

#include "base/error_cause.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <optional>
#include <set>

namespace warren::membership {
namespace {

namespace json = boost::json;

class World;

struct TestNode final : OperationsEnv {
  TestNode(World& w, std::string n) : world(w), name(std::move(n)) {}

  World& world;
  std::string name;
  LocalState disc;
  bool up{true}, app{false}, led{true}, joining{false};
  bool is_too_old{false};
  std::vector<std::string> flags;
  std::optional<raft::LogEnd> log_end;
  int wipes{0}, quiet_starts{0};
  bool crash_before_wipe{false};
  std::vector<std::string> full_queues;
  std::vector<std::string> said, warned;
  Operations operations{*this, {.founding_wait_ms = 0}};  // the tests of that wait set their own

  const std::string& self_name() const override { return name; }
  const LocalState& state() const override { return disc; }
  Result<void> put_state(LocalState state) override {
    disc = std::move(state);
    return {};
  }
  Result<void> wipe_data() override {
    if (crash_before_wipe) return make_error(Errc::io, "the disc is gone");
    ++wipes;
    return {};
  }
  std::string new_id() override;
  void ask(const std::string& node, std::string method, json::object args, Millis deadline,
           Answer answer) override;
  void after(Millis delay, std::function<void()> then) override;
  void start_quietly(std::function<void(Result<void>)> done) override {
    ++quiet_starts;
    done({});
  }
  void stop_quietly(std::function<void()> done) override { done(); }
  std::vector<std::string> queues_with_messages() const override { return full_queues; }
  void say(const std::string& text) override { said.push_back(text); }
  void say_of_round(const std::string& text) override { said.push_back(text); }
  void warn(const std::string& text) override { warned.push_back(text); }
};

/// The catalogue of each cluster stands for consensus: one list by cluster id.
class World {
 public:
  TestNode& add(const std::string& name) {
    auto node = std::make_unique<TestNode>(*this, name);
    node->disc.node_id = fresh_id();
    auto& ref = *node;
    nodes[name] = std::move(node);
    return ref;
  }
  std::string fresh_id() {
    std::string id(16, 'i');
    id[7] = static_cast<char>(++ids_);
    return id;
  }
  void run() {
    while (!work.empty()) {
      auto next = std::move(work.front());
      work.pop_front();
      next();
    }
  }
  /// What the leader would do: the app starts, and its list is the cluster's.
  Result<std::string> start(TestNode& node, std::vector<std::string> peers = {}, bool ram = false) {
    Result<std::string> out = make_error(Errc::internal, "no answer");
    node.operations.form(peers, ram, [&](Result<std::string> result) { out = std::move(result); });
    run();
    if (out) {
      started(node);
    }
    return out;
  }
  void started(TestNode& node) {
    auto& list = lists[node.disc.cluster_id];
    if (list.empty()) list = node.disc.members;
    node.disc.members = list;
    node.app = true;
  }
  Result<json::value> answer(TestNode& at, const std::string& method, const json::object& args) {
    if (on_answer) on_answer(method);
    if (at.is_too_old) return make_error(Errc::unsupported, "release too old");
    if (method == "cluster_probe") {
      NodeView view;
      view.name = at.name;
      view.node_id = at.disc.node_id;
      view.cluster_id = at.disc.cluster_id;
      view.app_running = at.app;
      view.led = at.led;
      if (at.log_end) view.copy = MetadataCopy{true, true, at.led, false, false, *at.log_end, {}};
      view.joining = at.joining;
      view.flags = flag_view(release(), at.name, at.flags);
      view.members = at.app ? lists[at.disc.cluster_id] : at.disc.members;
      return json::value(to_json(view));
    }
    if (!at.app) return make_error(Errc::unavailable, "stopped", Cause::app_not_running);
    auto& list = lists[at.disc.cluster_id];
    if (method == "member_join") {
      auto request = join_request_from_json(args);
      if (!request) return request.error();
      std::erase_if(list, [&](const auto& m) {
        return m.node_id == request->node_id || (!request->replaces.empty() && m.node_id == request->replaces);
      });
      list.push_back({member_number(request->node_id), request->node_id, request->name, request->ram});
      if (lose_answers) return make_error(Errc::timeout, "lost");
      return json::value(to_json(Admission{at.disc.cluster_id, "c", list, {}, at.disc.founding}));
    }
    if (method == "member_leave") {
      const auto id = from_hex(std::string(args.at("node_id").as_string()));
      std::erase_if(list, [&](const auto& m) { return m.node_id == *id; });
      return json::value(json::object{});
    }
    return make_error(Errc::unsupported, method);
  }

  std::map<std::string, std::unique_ptr<TestNode>> nodes;
  std::map<std::string, std::vector<metadata::MemberDef>> lists;
  std::deque<std::function<void()>> work;
  bool lose_answers{false};
  int timers{0};
  std::function<void(int)> on_timer;
  std::function<void(const std::string&)> on_answer;

 private:
  int ids_{0};
};

std::string TestNode::new_id() { return world.fresh_id(); }
void TestNode::ask(const std::string& node, std::string method, json::object args, Millis, Answer answer) {
  world.work.push_back([this, node, method = std::move(method), args = std::move(args), answer = std::move(answer)] {
    const auto at = world.nodes.find(node);
    if (at == world.nodes.end() || !at->second->up)
      return answer(make_error(Errc::unavailable, "unable to perform an operation on node '" + node + "'"));
    answer(world.answer(*at->second, method, args));
  });
}
void TestNode::after(Millis, std::function<void()> then) {
  world.work.push_back([this, then = std::move(then)] {
    ++world.timers;
    if (world.on_timer) world.on_timer(world.timers);
    then();
  });
}

struct OperationsTest : testing::Test {
  World world;
  Result<std::string> outcome = make_error(Errc::internal, "no answer");
  Done keep() {
    return [this](Result<std::string> result) { outcome = std::move(result); };
  }
  std::string identifier() const { return outcome.error().text.substr(0, outcome.error().text.find(':')); }
  TestNode& single(const std::string& name) {
    auto& node = world.add(name);
    EXPECT_TRUE(world.start(node));
    return node;
  }
  void join(TestNode& node, const std::string& target, bool ram = false) {
    node.app = false;
    node.operations.join(target, ram, keep());
    world.run();
    if (outcome) world.started(node);
  }
  std::set<std::string> names(TestNode& at) {
    std::set<std::string> out;
    for (const auto& m : world.lists[at.disc.cluster_id]) out.insert(m.name + (m.ram ? " ram" : ""));
    return out;
  }
};

/// The second of two members is stopped, and cannot start under its identity.
struct RejoinTest : OperationsTest {
  RejoinTest() {
    join(two, one.name);
    two.app = false;
    former_id = two.disc.node_id;
  }
  bool returns(void (Rejoin::*way)(const Error&, const Rejoin::Finished&), bool after_removal) {
    Rejoin rejoin(two, two.operations, after_removal);
    std::optional<bool> joined;
    (rejoin.*way)(make_error(Errc::corruption, "cause"), [&](const Result<void>& result) { joined = result.has_value(); });
    world.run();
    EXPECT_EQ(joined, two.disc.node_id != former_id);
    return joined.value_or(false);
  }
  TestNode& one = single("rabbit@n1");
  TestNode& two = single("rabbit@n2");
  std::string former_id;
};

TEST_F(RejoinTest, ADamagedNodeWaitsForItsPeerAndRepeatsAJoinWhoseAnswerWasLost) {
  one.up = false;
  world.on_timer = [this](int round) {
    one.up = round >= 50;
    world.lose_answers = round == 50;
  };
  EXPECT_TRUE(returns(&Rejoin::after_damage, false));
  EXPECT_EQ(two.disc.members.size(), 2U);
}

TEST_F(RejoinTest, ANodeThatEndedBeforeTheAnswerToItsRebuildCompletesItAtTheNextStart) {
  world.lose_answers = true;
  two.operations.rebuild(keep(), kKeptStore);
  world.run();
  ASSERT_FALSE(outcome);
  world.lose_answers = false;
  EXPECT_TRUE(returns(&Rejoin::after_refusal, false));
  EXPECT_EQ(two.disc.members.size(), 2U);
}

TEST_F(RejoinTest, AStopEndsTheWaitOfADamagedNode) {
  one.up = false;
  world.on_timer = [this](int round) { two.operations.interrupt(round == 3); };
  EXPECT_FALSE(returns(&Rejoin::after_damage, false));
}

TEST_F(RejoinTest, ANodeReturnsOnlyIfItMayAndAMemberWithALeaderReportsItsRemoval) {
  EXPECT_FALSE(returns(&Rejoin::after_refusal, true));
  world.lists[one.disc.cluster_id].pop_back();
  EXPECT_FALSE(returns(&Rejoin::after_refusal, false));
  EXPECT_FALSE(returns(&Rejoin::after_damage, false));
  one.led = false;
  EXPECT_FALSE(returns(&Rejoin::after_refusal, true));
  one.led = true;
  EXPECT_TRUE(returns(&Rejoin::after_refusal, true));
}

TEST_F(RejoinTest, TheExceptionForRamNodesLeavesARemovedDiscNodeOutside) {
  world.lists[one.disc.cluster_id].pop_back();
  Rejoin rejoin(two, two.operations, false, true);
  for (const bool ram : {false, true}) {
    two.disc.ram = ram;
    rejoin.after_refusal(make_error(Errc::conflict, "removed"), [](const Result<void>&) {});
    world.run();
    EXPECT_EQ(two.disc.node_id != former_id, ram);
    EXPECT_EQ(two.disc.ram, ram);
  }
}

TEST_F(RejoinTest, ARemovedRamNodeIsToldHowToReturn) {
  world.lists[one.disc.cluster_id].pop_back();
  two.disc.ram = true;
  std::string refusal;
  two.operations.check_membership([&](const Result<std::string>& known) { refusal = known ? "" : known.error().text; });
  world.run();
  EXPECT_NE(refusal.find("warren.forget_ram_nodes_after"), std::string::npos) << refusal;
}

TEST_F(OperationsTest, CLU_05_JoinWipesOnlyAfterTheTargetAgreed) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  const std::string before = two.disc.node_id;
  one.app = false;
  join(two, "rabbit@n1");
  EXPECT_EQ(identifier(), "node_not_running");
  EXPECT_EQ(two.wipes, 0);
  one.app = true;
  join(two, "rabbit@n1");
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(two.wipes, 1);
  EXPECT_NE(two.disc.node_id, before);
  EXPECT_FALSE(two.disc.wipe);
  EXPECT_EQ(two.disc.cluster_id, one.disc.cluster_id);
  EXPECT_EQ(names(one), (std::set<std::string>{"rabbit@n1", "rabbit@n2"}));
  join(two, "rabbit@n1");
  EXPECT_EQ(outcome.value(), "The node is already a member of this cluster");
}

TEST_F(OperationsTest, CLU_05_AJoinWhoseAnswerWasLostIsGoneOnWith) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  world.lose_answers = true;
  join(two, "rabbit@n1");
  EXPECT_EQ(outcome.error().code, Errc::timeout);
  EXPECT_EQ(two.wipes, 0);
  world.lose_answers = false;
  join(two, "rabbit@n1");
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(world.lists[one.disc.cluster_id].size(), 2U);
}

TEST_F(OperationsTest, ACrashBeforeTheWipeLeavesTheOrderToWipe) {
  single("rabbit@n1");
  auto& two = single("rabbit@n2");
  two.crash_before_wipe = true;
  join(two, "rabbit@n1");
  EXPECT_FALSE(outcome);
  EXPECT_TRUE(two.disc.wipe);
  EXPECT_EQ(two.disc.members.size(), 2U);
}

TEST_F(OperationsTest, CLU_06_ARamNodeJoinsThroughARamNode) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1", true);
  join(three, "rabbit@n2", true);
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(names(one), (std::set<std::string>{"rabbit@n1", "rabbit@n2 ram", "rabbit@n3 ram"}));
}

TEST_F(OperationsTest, CLU_08_ResetLeavesAndStartsAnew) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  const std::string before = two.disc.node_id;
  two.app = false;
  two.operations.reset(false, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(two.quiet_starts, 1);  // it votes on its own leaving
  EXPECT_NE(two.disc.node_id, before);
  EXPECT_FALSE(two.disc.founded());
  EXPECT_EQ(names(one), std::set<std::string>{"rabbit@n1"});
}

TEST_F(OperationsTest, CLU_08_ResetNeedsARunningMember) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  one.up = false;
  two.app = false;
  two.operations.reset(false, keep());
  world.run();
  EXPECT_EQ(identifier(), "no_running_cluster_nodes");
  EXPECT_TRUE(two.disc.founded());
  two.operations.reset(true, keep());
  world.run();
  ASSERT_TRUE(outcome);
  EXPECT_FALSE(two.disc.founded());
  one.up = true;  // the peer still lists it
  EXPECT_EQ(names(one).size(), 2U);
  join(two, "rabbit@n1");
  EXPECT_EQ(identifier(), "inconsistent_cluster");
}

TEST_F(OperationsTest, CLU_07_ChangeOfTypeIsANewMemberOfTheSameName) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1", true);
  const std::string as_ram = two.disc.node_id;
  two.app = false;
  two.operations.change_type(false, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_NE(two.disc.node_id, as_ram);
  EXPECT_EQ(names(one), (std::set<std::string>{"rabbit@n1", "rabbit@n2"}));
  two.full_queues = {"tasks"};
  two.operations.change_type(true, keep());
  world.run();
  EXPECT_NE(outcome.error().text.find("tasks"), std::string::npos);
  two.full_queues.clear();
  two.operations.change_type(true, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(names(one), (std::set<std::string>{"rabbit@n1", "rabbit@n2 ram"}));
}

TEST_F(OperationsTest, AResetAsksAnotherMemberWhenTheChosenOneHasStopped) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1");
  join(three, "rabbit@n1");
  three.app = false;
  for (const bool two_stays : {false, true}) {
    one.app = two.app = true;
    world.on_answer = [&](const std::string& method) {
      if (method != "member_leave") return;
      one.app = false;
      two.app = two_stays;
    };
    three.operations.reset(false, [&](Result<std::string> result) { outcome = std::move(result); });
    world.run();
    ASSERT_EQ(outcome.has_value(), two_stays);
    EXPECT_TRUE(two_stays || outcome.error().text.starts_with("no_running_cluster_nodes"));
    EXPECT_EQ(names(two).contains("rabbit@n3"), !two_stays);
  }
}

/// Whom it left may be reset next, and then nobody could tell the node that it is no member.
TEST_F(OperationsTest, CLU_05_WhoLeftIsANodeOfItsOwnAlsoWhenTheTargetIsGone) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1");
  const std::string before = two.disc.node_id;
  world.on_answer = [&](const std::string& method) { three.up = three.up && method != "member_leave"; };
  join(two, "rabbit@n3");
  EXPECT_EQ(outcome.error().code, Errc::unavailable);
  EXPECT_NE(outcome.error().text.find("has left its former cluster"), std::string::npos) << outcome.error().text;
  EXPECT_EQ(names(one), std::set<std::string>{"rabbit@n1"});
  EXPECT_FALSE(two.disc.founded());
  EXPECT_NE(two.disc.node_id, before);
  EXPECT_EQ(two.wipes, 2);
  three.up = true;
  join(two, "rabbit@n3");
  EXPECT_TRUE(outcome);
}

/// An id that one cluster may list already is not shown to another: it would look as if the node had gone on
/// without the first.
TEST_F(OperationsTest, CLU_05_AJoinElsewhereIsUnderAnotherId) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  world.lose_answers = true;
  join(three, "rabbit@n1");
  EXPECT_EQ(outcome.error().code, Errc::timeout);
  const std::string spent = three.disc.joining_as;
  EXPECT_EQ(three.disc.joining_cluster, one.disc.cluster_id);
  world.lose_answers = false;
  join(three, "rabbit@n2");
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(three.disc.cluster_id, two.disc.cluster_id);
  EXPECT_NE(three.disc.node_id, spent);
}

/// Who knows us only by name may have been reset, and run in a cluster of its own.
TEST_F(OperationsTest, CLU_08_TheWordOfANodeInAnotherClusterDoesNotCount) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1");
  join(three, "rabbit@n1", true);
  const LocalState before = three.disc;
  one.disc.cluster_id = two.disc.cluster_id = world.fresh_id();
  one.disc.members = {{member_number(one.disc.node_id), one.disc.node_id, "rabbit@n1", false}};
  world.started(one);
  three.app = false;
  three.operations.reset(false, keep());
  world.run();
  EXPECT_EQ(identifier(), "no_running_cluster_nodes");
  three.operations.change_type(false, keep());
  world.run();
  EXPECT_EQ(identifier(), "no_online_cluster_nodes");
  EXPECT_EQ(three.disc.node_id, before.node_id);
}

TEST_F(OperationsTest, CLU_11_AStartLearnsWhoTheMembersAreNow) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  auto& list = world.lists[one.disc.cluster_id];
  const std::string fresh = world.fresh_id();
  list.push_back({member_number(fresh), fresh, "rabbit@n9", false});
  two.operations.check_membership(keep());
  world.run();
  ASSERT_TRUE(outcome);
  EXPECT_EQ(two.disc.members, list);
}

/// The third member starts, and the second is too old for it.
struct OldMemberTest : OperationsTest {
  OldMemberTest() {
    join(old, previous.name);
    join(self, previous.name);
    old.is_too_old = true;
  }
  void start() {
    world.timers = 0;
    self.operations.check_membership(keep());
    world.run();
  }
  TestNode& previous = single("rabbit@n1");
  TestNode& old = single("rabbit@n2");
  TestNode& self = single("rabbit@n3");
};

TEST_F(OldMemberTest, AStartWaitsUntilItIsStopped) {
  world.on_timer = [&](int round) { old.up = round < 20; };
  start();
  EXPECT_TRUE(outcome);
  EXPECT_EQ(world.timers, 20);
  EXPECT_NE(self.said.back().find("waits until rabbit@n2 is stopped or upgraded: release too old"), std::string::npos);
}

TEST_F(OldMemberTest, AStopEndsTheWait) {
  world.on_timer = [&](int round) { self.operations.interrupt(round == 3); };
  start();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, Errc::unsupported);
}

TEST_F(OldMemberTest, NoStartWaitsOnceTheClusterHasTheRetiredFlags) {
  world.on_timer = [&](int) { self.operations.interrupt(true); };
  previous.flags = founding_flags(release());
  start();
  EXPECT_TRUE(outcome) << "another member has them";
  self.disc.flags = std::exchange(previous.flags, {});
  start();
  EXPECT_TRUE(outcome) << "this node has them";
}

TEST_F(OperationsTest, CLU_11_AForgottenNodeIsToldSo) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  std::erase_if(world.lists[one.disc.cluster_id], [&](const auto& m) { return m.name == "rabbit@n2"; });
  two.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster");
}

TEST_F(OperationsTest, CLU_11_MembersThatDifferAreAskedAgain) {
  auto& one = single("rabbit@n1");
  join(single("rabbit@n2"), "rabbit@n1");
  auto& list = world.lists[one.disc.cluster_id];
  const auto without = list;
  auto& three = single("rabbit@n3");
  join(three, "rabbit@n1");
  const auto with = list;
  int answers = 0;
  world.on_answer = [&](const std::string&) { list = ++answers == 2 ? without : with; };
  three.operations.check_membership(keep());
  world.run();
  EXPECT_TRUE(outcome) << "one member was behind with its join";
  answers = 0;
  world.on_answer = [&](const std::string&) { list = ++answers == 1 ? with : without; };
  three.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster") << "one member was behind with its dismissal";
  answers = 0;
  world.on_answer = [&](const std::string&) {
    list = ++answers == 1 ? without : with;
    one.app = answers == 1;
  };
  three.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster") << "the member that knows of it has stopped";
}

TEST_F(OperationsTest, AMemberThatStaysBehindWithAJoinIsOutvoted) {
  auto& list = world.lists[single("rabbit@n1").disc.cluster_id];
  for (const char* name : {"rabbit@n2", "rabbit@n3"}) join(single(name), "rabbit@n1");
  const auto without = list;
  auto& four = single("rabbit@n4");
  join(four, "rabbit@n1");
  const auto with = list;
  int answers = 0;
  world.on_answer = [&](const std::string&) { list = ++answers % 3 == 1 ? without : with; };
  four.operations.check_membership(keep());
  world.run();
  EXPECT_TRUE(outcome) << outcome.error().text;
}

TEST_F(OperationsTest, TheNewerLogDecidesBetweenTwoMembersThatDifferAboutThisNode) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  auto& list = world.lists[one.disc.cluster_id];
  const auto without = list;
  auto& three = single("rabbit@n3");
  join(three, "rabbit@n1");
  const auto with = list;
  int answers = 0;
  world.on_answer = [&](const std::string&) { list = ++answers % 2 == 1 ? with : without; };
  one.log_end = raft::LogEnd{2, 8};
  two.log_end = raft::LogEnd{2, 7};
  three.operations.check_membership(keep());
  world.run();
  EXPECT_TRUE(outcome) << "the second member has missed the join";
  two.log_end = raft::LogEnd{3, 9};
  three.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster") << "the first member has missed the removal";
}

TEST_F(OperationsTest, AnOutdatedMemberDoesNotHideTheRemovalThatTheNewestLogHolds) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1");
  join(three, "rabbit@n1");
  auto& list = world.lists[one.disc.cluster_id];
  const auto without = list;
  auto& four = single("rabbit@n4");
  join(four, "rabbit@n1");
  const auto with = list;
  int answers = 0;
  world.on_answer = [&](const std::string&) { list = ++answers % 3 == 2 ? with : without; };
  one.log_end = raft::LogEnd{2, 9};
  two.log_end = raft::LogEnd{2, 8};
  three.log_end = raft::LogEnd{2, 7};
  four.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster");
}

/// Found by the soak of members (16279): a RAM node that lagged kept the only disc node from starting.
TEST_F(OperationsTest, CLU_11_WhoHearsOfNoLeaderForgetsNobody) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  std::erase_if(world.lists[one.disc.cluster_id], [&](const auto& m) { return m.name == "rabbit@n2"; });
  one.led = false;
  two.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(outcome.error().code, Errc::unavailable) << "it starts";
  world.on_timer = [&](int timers) { one.led = timers > 12; };  // a leader is elected meanwhile
  two.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster");
}

TEST_F(OperationsTest, ADamagedStoreIsGivenUpForTheOthersState) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  two.app = false;
  const std::string before = two.disc.node_id;
  const int wipes = two.wipes;
  one.up = false;
  two.operations.rebuild(keep());
  world.run();
  EXPECT_EQ(outcome.error().code, Errc::unavailable);
  EXPECT_EQ(two.disc.node_id, before);
  EXPECT_EQ(two.wipes, wipes);
  one.up = true;
  two.operations.rebuild(keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_NE(two.disc.node_id, before);
  EXPECT_EQ(two.disc.cluster_id, one.disc.cluster_id);
  EXPECT_EQ(two.wipes, wipes + 1);
  EXPECT_EQ(names(one), (std::set<std::string>{"rabbit@n1", "rabbit@n2"}));
}

/// An empty disc under the founder's name: its peers are in a cluster, and wait for each other.
TEST_F(OperationsTest, CLU_21_NobodyFoundsBesideAClusterThatStarts) {
  auto& two = single("rabbit@n2");
  two.app = false;
  auto& one = world.add("rabbit@n1");
  const auto refused = world.start(one, {"rabbit@n1", "rabbit@n2"});
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().text.find("rabbit@n2, which is in a cluster"), std::string::npos) << refused.error().text;
  world.started(two);
  EXPECT_TRUE(world.start(one, {"rabbit@n1", "rabbit@n2"}));
  EXPECT_EQ(one.disc.cluster_id, two.disc.cluster_id);
}

TEST_F(OperationsTest, CLU_14_WhoIsLeftBehindIsToldSoUnlessItsClusterRuns) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  auto& three = single("rabbit@n3");
  join(two, "rabbit@n1");
  join(three, "rabbit@n1");
  for (auto* node : {&one, &two}) node->disc.members = three.disc.members;
  one.app = two.app = three.app = false;
  two.up = three.up = false;
  Recovery plan;
  for (const auto& member : one.disc.members) (member.name == one.name ? plan.survivors : plan.removed).push_back(member);
  one.disc = taken_over(one.disc, world.fresh_id(), plan);
  world.started(one);
  two.up = true;
  two.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(identifier(), "inconsistent_cluster");
  EXPECT_NE(outcome.error().text.find("join_cluster rabbit@n1"), std::string::npos);
  // The others had a majority all along: they do not follow the one that was forced by mistake.
  three.up = three.app = true;
  two.operations.check_membership(keep());
  world.run();
  EXPECT_TRUE(outcome) << outcome.error().text;
}

TEST_F(OperationsTest, FRC_3_ASurvivorThatHasYetToFollowKeepsNobodyFromStarting) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  Recovery plan;
  plan.survivors = two.disc.members;
  one.disc = taken_over(one.disc, world.fresh_id(), plan);
  one.app = two.app = false;
  one.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(outcome.error().code, Errc::unavailable) << outcome.error().text;
}

TEST_F(OperationsTest, CLU_11_AStrangerUnderAMembersNameSaysNothing) {
  auto& one = single("rabbit@n1");
  auto& two = single("rabbit@n2");
  join(two, "rabbit@n1");
  one.disc = LocalState{};
  one.disc.node_id = world.fresh_id();
  one.disc.cluster_id = world.fresh_id();
  one.disc.members = {{member_number(one.disc.node_id), one.disc.node_id, "rabbit@n1", false}};
  world.started(one);
  two.operations.check_membership(keep());
  world.run();
  EXPECT_EQ(outcome.error().code, Errc::unavailable) << "a wiped node must not keep the others from starting";
}

TEST_F(OperationsTest, CLU_22_NodesStartedTogetherMakeOneCluster) {
  const std::vector<std::string> peers{"rabbit@n1", "rabbit@n2", "rabbit@n3"};
  for (const auto& order : std::vector<std::vector<std::string>>{
           {"rabbit@n1", "rabbit@n2", "rabbit@n3"}, {"rabbit@n3", "rabbit@n2", "rabbit@n1"},
           {"rabbit@n2", "rabbit@n1", "rabbit@n3"}}) {
    World fresh;
    int ready = 0;
    for (const auto& name : peers) fresh.add(name);
    for (const auto& name : order) {
      auto& node = *fresh.nodes[name];
      node.operations.form(peers, false, [&fresh, &node, &ready](Result<std::string> result) {
        ASSERT_TRUE(result) << result.error().text;
        fresh.started(node);
        ++ready;
      });
    }
    fresh.run();
    EXPECT_EQ(ready, 3);
    std::set<std::string> clusters;
    for (const auto& [name, node] : fresh.nodes) clusters.insert(node->disc.cluster_id);
    EXPECT_EQ(clusters.size(), 1U);
    EXPECT_EQ(fresh.lists[*clusters.begin()].size(), 3U);
  }
}

TEST_F(OperationsTest, CLU_21_WithoutItsFounderANodeGivesUpAndSaysWhatItWaitedFor) {
  auto& two = world.add("rabbit@n2");
  auto result = world.start(two, {"rabbit@n1", "rabbit@n2"});
  ASSERT_FALSE(result);
  EXPECT_EQ(world.timers, 10);
  EXPECT_NE(result.error().text.find("rabbit@n1"), std::string::npos);
  EXPECT_FALSE(two.disc.founded());
}

TEST_F(OperationsTest, CLU_21_NamesThatAppearLateAreAskedForAgain) {
  auto& one = world.add("rabbit@n1");
  int asked = 0;
  PeerSource source;
  source.grows = true;
  source.size_hint = 2;
  source.find = [&](const PeerSource::Found& found) {
    if (++asked == 1) return found(make_error(Errc::not_found, "no such host"));
    if (asked == 2) return found(std::vector<std::string>{"rabbit@n1"});
    found(std::vector<std::string>{"rabbit@n1", "rabbit@n2"});
  };
  one.operations.form(source, false, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(asked, 3);
  EXPECT_TRUE(one.disc.founded());
}

const std::vector<std::string> kFivePeers{"rabbit@n1", "rabbit@n2", "rabbit@n3", "rabbit@n4", "rabbit@n5"};

TEST_F(OperationsTest, AFounderWaitsBeyondItsRetriesUntilAMajorityHasNoCluster) {
  auto& one = world.add("rabbit@n1");
  world.add("rabbit@n2");
  world.on_timer = [&](int timers) {
    if (timers == 30) world.add("rabbit@n4");
  };
  Operations patient(one, {.founding_wait_ms = -1, .wall_ms = [] { return Millis{77}; }});
  patient.form(kFivePeers, false, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_EQ(world.timers, 30);
  EXPECT_EQ(one.disc.founding, (Founding{77, {"rabbit@n3", "rabbit@n5"}}));
}

TEST_F(OperationsTest, ALoneFounderGoesOnAfterItsWaitAndPassesTheSilentPeersOn) {
  auto& one = world.add("rabbit@n1");
  Operations waiting(one, {.founding_wait_ms = 1'000});
  waiting.form(kFivePeers, false, keep());
  world.run();
  ASSERT_TRUE(outcome) << outcome.error().text;
  EXPECT_GT(world.timers, 0);
  world.started(one);
  auto& two = world.add("rabbit@n2");
  ASSERT_TRUE(world.start(two, kFivePeers));
  EXPECT_EQ(two.disc.founding.unheard.size(), 4U);
}

TEST_F(OperationsTest, ANodeSpendsNoRetriesWhileItsFounderWaits) {
  auto& one = world.add("rabbit@n1");
  one.joining = true;
  world.on_timer = [&](int timers) { one.up = timers < 30; };
  EXPECT_FALSE(world.start(world.add("rabbit@n2"), kFivePeers));
  EXPECT_EQ(world.timers, 40);
}

TEST_F(OperationsTest, ANodeThatHasSeenAClusterFoundsNoneUntilAllPeersHaveAnswered) {
  const std::vector<std::string> peers{"rabbit@n1", "rabbit@n2", "rabbit@n3"};
  auto& one = world.add("rabbit@n1");
  world.add("rabbit@n2");
  auto& three = single("rabbit@n3");
  three.app = false;
  EXPECT_FALSE(world.start(one, peers));
  three.up = false;
  EXPECT_FALSE(world.start(one, peers));
  world.add("rabbit@n3");
  EXPECT_TRUE(world.start(one, peers));
}

TEST_F(OperationsTest, AResetKeepsTheStoreOfANodeThatHasMetAnOlderCluster) {
  auto& one = single("rabbit@n1");
  one.disc.older_cluster_node = "rabbit@n2";
  one.crash_before_wipe = true;
  one.operations.reset(true, keep());
  EXPECT_EQ(one.disc.keep_store, kKeptStore);
  EXPECT_EQ(one.disc.older_cluster_node, "");
}

TEST_F(OperationsTest, ARamNodeCannotStartAlone) {
  auto& node = world.add("rabbit@n1");
  auto result = world.start(node, {}, true);
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().text.substr(0, result.error().text.find(':')), "cannot_create_standalone_ram_node");
}

TEST_F(OperationsTest, OneOperationAtATime) {
  single("rabbit@n1");
  auto& two = single("rabbit@n2");
  two.app = false;
  Result<std::string> first = make_error(Errc::internal, "no answer");
  two.operations.join("rabbit@n1", false, [&](Result<std::string> result) { first = std::move(result); });
  two.operations.reset(false, keep());
  EXPECT_EQ(outcome.error().code, Errc::conflict);
  world.run();
  EXPECT_TRUE(first);
  EXPECT_FALSE(two.operations.busy());
}

/// n3 was cut off while n4 came and became the leader: what n3 lists does not let n4's streams in.
TEST_F(OperationsTest, WhoHearsOfNoLeaderAsksWhoCameMeanwhile) {
  auto& one = single("rabbit@n1");
  auto& lags = world.add("rabbit@n3");
  lags.disc.cluster_id = one.disc.cluster_id;
  lags.app = true;
  const auto def = [&](const TestNode& node) {
    return metadata::MemberDef{member_number(node.disc.node_id), node.disc.node_id, node.name, false};
  };
  const metadata::MemberDef leader = def(world.add("rabbit@n4"));
  auto& list = world.lists[one.disc.cluster_id];
  list.push_back(def(lags));
  lags.disc.members = list;
  list.push_back(leader);

  metadata::Catalogue catalogue;
  for (const auto& member : lags.disc.members) ASSERT_TRUE(catalogue.apply(metadata::PutMember{member, 0}).has_value());
  LeaderSearch search(lags.operations);
  int changes = 0;
  const auto tick = [&](Millis now, std::uint64_t heard) {
    search.tick(now, heard, catalogue, [&] { ++changes; });
    world.run();
  };
  tick(1'000, def(one).id);
  tick(2'000, 0);
  tick(4'000, 0);
  EXPECT_EQ(changes, 0) << "an election takes its time";
  tick(5'000, 0);
  EXPECT_EQ(changes, 1);
  EXPECT_EQ(search.beside(lags.disc.members), list);
  tick(6'000, leader.id);
  EXPECT_EQ(search.beside(lags.disc.members), list) << "its log has not brought the entry yet";
  ASSERT_TRUE(catalogue.apply(metadata::PutMember{leader, 0}).has_value());
  tick(7'000, leader.id);
  EXPECT_EQ(changes, 2);
  EXPECT_EQ(search.beside({}), std::vector<metadata::MemberDef>{});
}

/// Seeds 6115159 and 6121579 of the simulator: a RAM node's leader led no longer, though its node lived.
TEST(LeaderSearchTest, ALeaderThatDoesNotVouchIsNone) {
  constexpr raft::NodeId self(1), other(2);
  constexpr Millis now = 100'000;
  EXPECT_EQ(heard_leader(other, self, now - 2'999, now), 2U);
  EXPECT_EQ(heard_leader(other, self, now - 3'000, now), 0U);
  EXPECT_EQ(heard_leader(self, self, 0, now), 1U) << "who leads need not hear itself";
  EXPECT_EQ(heard_leader(raft::kNoNode, self, now, now), 0U);
}

/// Everybody it knew has gone; only the newcomer itself knows of it.
TEST_F(OperationsTest, WhoKnocksIsAskedToo) {
  auto& leader = single("rabbit@n4");
  auto& lags = world.add("rabbit@n3");
  lags.disc.cluster_id = leader.disc.cluster_id;
  lags.disc.members = {{member_number(lags.disc.node_id), lags.disc.node_id, lags.name, true}};
  world.lists[leader.disc.cluster_id].push_back(lags.disc.members.front());
  LeaderSearch search(lags.operations);
  for (Millis now = 1'000; now <= 9'000; now += 1'000) {
    if (now >= 6'000) search.heard_from("rabbit@n4");
    search.tick(now, 0, metadata::Catalogue(), [] {});
    world.run();
  }
  EXPECT_EQ(search.beside({}), world.lists[leader.disc.cluster_id]);
}

/// A member that was forgotten, or whose fellows are all away, adds nobody.
TEST_F(OperationsTest, WhoIsListedNowhereFindsNobody) {
  auto& one = single("rabbit@n1");
  auto& gone = world.add("rabbit@n3");
  gone.disc.cluster_id = one.disc.cluster_id;
  gone.disc.members = world.lists[one.disc.cluster_id];
  std::optional<std::vector<metadata::MemberDef>> named;
  gone.operations.ask_for_members({}, [&](std::vector<metadata::MemberDef> members) { named = std::move(members); });
  world.run();
  ASSERT_TRUE(named);
  EXPECT_TRUE(named->empty());
}

}  // namespace
}  // namespace warren::membership
