// Forced starts among nodes of one process, on a virtual clock. Questions and answers take time,
// so that the nodes decide from answers that are no longer true.

#include "cluster/membership/forced_start.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <set>

#include "cluster/membership/advice.h"
#include "tests/support/seeds.h"

namespace warren::membership {
namespace {

namespace json = boost::json;

constexpr Millis kWait = 30'000;

std::string forced_id(int n) {
  return std::string(6, 0) + static_cast<char>(n / 256) + static_cast<char>(n) + std::string(8, 0);
}

struct ForcedWorld;

struct ForcedNode final : OperationsEnv {
  ForcedNode(ForcedWorld& in, std::string called, Millis wait_ms)
      : world(in),
        name(std::move(called)),
        forced({*this, operations, [this] { return copy; }, [this] { restart(); }}, wait_ms) {}

  void start();
  void restart();
  void check_take_over() const;
  NodeView view() const {
    NodeView out;
    out.name = name;
    out.node_id = disc.node_id;
    out.cluster_id = disc.cluster_id;
    out.formerly = disc.formerly;
    out.left_behind = disc.left_behind;
    out.members = disc.members;
    out.app_running = copy.led;
    out.flags = flag_view(release(), name, {});
    out.copy = forced.report();
    return out;
  }

  const std::string& self_name() const override { return name; }
  const LocalState& state() const override { return disc; }
  Result<void> put_state(LocalState state) override {
    if (state.taking_over && !disc.taking_over) check_take_over();
    disc = decode(encode(state)).value();
    return {};
  }
  Result<void> wipe_data() override {
    wipes.push_back(disc.keep_store);
    return {};
  }
  std::string new_id() override;
  void ask(const std::string& node, std::string method, json::object args, Millis deadline,
           Answer answer) override;
  void after(Millis delay, std::function<void()> then) override;
  void start_quietly(std::function<void(Result<void>)> done) override { done({}); }
  void stop_quietly(std::function<void()> done) override { done(); }
  std::vector<std::string> queues_with_messages() const override { return {}; }
  void say(const std::string& text) override { log += text + "\n"; }
  void say_of_round(const std::string& text) override { say(text); }
  void warn(const std::string& text) override { say(text); }

  ForcedWorld& world;
  std::string name, log;
  LocalState disc;
  MetadataCopy copy;
  bool up{false}, killed{false};
  Millis up_since{0};
  int take_overs{0};
  std::vector<std::string> wipes;  ///< the label of each store that was given up
  Operations operations{*this, {}};
  ForcedStart forced;
};

/// Consensus is left out: a node that took over leads, and its followers know a leader.
struct ForcedWorld {
  ForcedWorld(int count, Millis wait_ms, std::uint64_t seed = 1) : chance(seed) {
    std::vector<metadata::MemberDef> members;
    std::vector<raft::NodeId> voters;
    for (int n = 1; n <= count; ++n) {
      members.push_back(
          {member_number(forced_id(n)), forced_id(n), "rabbit@n" + std::to_string(n)});
      voters.emplace_back(members.back().id);
    }
    for (const auto& member : members) {
      auto& node = *nodes.emplace_back(std::make_unique<ForcedNode>(*this, member.name, wait_ms));
      node.disc.node_id = member.node_id;
      node.disc.cluster_id = forced_id(100);
      node.disc.members = members;
      node.disc.synced = true;
      node.copy.end = {1, 10};
      node.copy.config = raft::make_config(voters);
    }
  }
  ForcedNode& operator[](std::size_t n) { return *nodes.at(n - 1); }
  void force(std::size_t n) {
    (*this)[n].disc.force_boot = true;
    (*this)[n].start();
  }
  /// Ends the process of a node. Only its disc is left.
  void kill(std::size_t n, Millis wait_ms) {
    auto& old = *killed.emplace_back(std::move(nodes.at(n - 1)));
    old.killed = true;
    auto& next = *(nodes.at(n - 1) = std::make_unique<ForcedNode>(*this, old.name, wait_ms));
    next.disc = old.disc;
    next.copy.end = old.copy.end;
    next.copy.config = old.copy.config;
    next.take_overs = old.take_overs;
    next.wipes = old.wipes;
  }
  Millis latency() { return std::uniform_int_distribution<Millis>(1, 900)(chance); }
  void run(Millis ms) {
    for (const Millis end = now + ms; now < end; now += 50) {
      while (!events.empty() && events.begin()->first <= now)
        events.extract(events.begin()).mapped()();
      for (const auto& node : nodes) {
        if (!node->copy.open) continue;
        for (const auto& other : nodes)
          if (other->copy.led && other->disc.cluster_id == node->disc.cluster_id)
            node->copy.led = true;
        node->forced.tick(now);
      }
    }
  }
  Result<json::value> answer(ForcedNode& at, const std::string& method, const json::object& args) {
    if (method == "cluster_probe") return json::value(to_json(at.view()));
    const JoinRequest request = join_request_from_json(args).value();
    at.disc.members.push_back({member_number(request.node_id), request.node_id, request.name});
    return json::value(
        to_json(Admission{at.disc.cluster_id, "c", at.disc.members, at.disc.formerly}));
  }

  std::vector<std::unique_ptr<ForcedNode>> nodes, killed;
  std::multimap<Millis, std::function<void()>> events;
  std::mt19937 chance;
  Millis now{0};
  int ids{100};
};

void ForcedNode::start() {
  if (!std::exchange(up, true)) up_since = world.now;
  forced.before_start([this](const Result<std::string>& ready) {
    ASSERT_TRUE(ready) << ready.error().text;
    copy.known = copy.open = true;
    if (std::exchange(disc.taking_over, false)) ++take_overs;
    if (take_overs != 0) copy.led = true;
  });
}

/// A node must not found a successor while one has been running for two rounds of questions.
/// A cluster from which this node has already gone on is no successor.
void ForcedNode::check_take_over() const {
  for (const auto& other : world.nodes)
    EXPECT_FALSE(other.get() != this && other->up && world.now - other->up_since > 4'000 &&
                 other->disc.cluster_id != disc.cluster_id &&
                 std::ranges::count(disc.formerly, other->disc.cluster_id) == 0)
        << name << " takes over beside " << other->name;
}

void ForcedNode::restart() {
  copy.open = false;
  forced.reset();
  after(world.latency(), [this] { start(); });
}

std::string ForcedNode::new_id() { return forced_id(++world.ids); }

void ForcedNode::after(Millis delay, std::function<void()> then) {
  world.events.emplace(world.now + delay, [this, then = std::move(then)] {
    if (!killed) then();
  });
}

void ForcedNode::ask(const std::string& node, std::string method, json::object args, Millis,
                     Answer answer) {
  after(world.latency(), [=, this] {
    Result<json::value> said = make_error(Errc::unavailable, "no answer");
    for (const auto& other : world.nodes)
      if (other->name == node && other->up) said = world.answer(*other, method, args);
    after(world.latency(), [answer, said] { answer(said); });
  });
}

bool has_text(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

TEST(ForcedStartTest, NothingHappensUnasked) {
  ForcedWorld world(3, kWait);
  world[1].start();
  world.run(3 * kWait);
  EXPECT_EQ(world[1].disc.cluster_id, forced_id(100));
}

TEST(ForcedStartTest, AForcedNodeWaitsBeforeItGoesOnAlone) {
  ForcedWorld world(3, kWait);
  world.force(1);
  world.run(kWait);
  EXPECT_EQ(world[1].disc.cluster_id, forced_id(100));
  world.run(10'000);
  EXPECT_EQ(world[1].take_overs, 1);
  EXPECT_TRUE(world[1].disc.alone() && !world[1].disc.force_boot);
  EXPECT_TRUE(has_text(world[1].log, "GOES ON ALONE, without rabbit@n2, rabbit@n3"));
}

TEST(ForcedStartTest, AMajorityThatComesInTimeIsNotForced) {
  ForcedWorld world(3, kWait);
  world.force(1);
  world.run(kWait - 5'000);
  world.force(2);
  world.run(3 * kWait);
  for (const std::size_t n : {1U, 2U}) EXPECT_EQ(world[n].disc.cluster_id, forced_id(100));
}

TEST(ForcedStartTest, LateNodesJoinTheSuccessorAndKeepTheirStores) {
  ForcedWorld world(3, kWait);
  world.force(1);
  world.run(60'000);
  world.force(2);
  world.run(60'000);
  world[1].up = false;  // node 3 finds the successor through a node with a new id
  world.force(3);
  world.run(60'000);
  for (const std::size_t n : {2U, 3U}) {
    EXPECT_EQ(world[n].disc.cluster_id, world[1].disc.cluster_id);
    EXPECT_EQ(world[n].wipes, std::vector<std::string>{kKeptStore});
    EXPECT_TRUE(world[n].take_overs == 0 && !world[n].disc.force_boot);
  }
}

TEST(ForcedStartTest, ANodeWaitsForASuccessorWhoseBrokerIsStopped) {
  ForcedWorld world(3, kWait);
  world.force(1);
  world.run(60'000);
  world[1].copy.open = world[1].copy.led = false;
  world.force(2);
  world.run(3 * kWait);
  EXPECT_TRUE(world[2].take_overs == 0 && world[2].wipes.empty());
  world[1].copy.open = world[1].copy.led = true;
  world.run(10'000);
  EXPECT_EQ(world[2].disc.cluster_id, world[1].disc.cluster_id);
}

TEST(ForcedStartTest, ForcedNodesThatReachEachOtherFormOneCluster) {
  for (const std::uint64_t seed : test_seeds(60)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    ForcedWorld world(7, 0, seed);
    for (const std::size_t n : {1U, 2U, 3U}) {
      world[n].copy.end.index += world.chance() % 2;
      world.force(n);
      world.run(3 * world.latency());
    }
    world.run(40'000);
    EXPECT_EQ(world[1].take_overs + world[2].take_overs + world[3].take_overs, 1);
    for (const std::size_t n : {2U, 3U})
      EXPECT_EQ(world[n].disc.cluster_id, world[1].disc.cluster_id);
  }
}

TEST(ForcedStartTest, SurvivorsThatAreKilledAtAnyStepAllEndInASuccessor) {
  constexpr Millis kShortWait = 2'000;
  for (const std::uint64_t seed : test_seeds(200)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    ForcedWorld world(7, kShortWait, seed);
    for (const std::size_t n : {1U, 2U, 3U}) {
      world[n].copy.end.index += world.chance() % 3;
      world[n].disc.force_boot = true;
    }
    for (int step = 0; step < 12; ++step) {
      const std::size_t n = 1 + world.chance() % 3;
      if (!world[n].up)
        world[n].start();
      else if (world.chance() % 2 == 0)
        world.kill(n, kShortWait);
      world.run(4 * world.latency());
    }
    for (const std::size_t n : {1U, 2U, 3U})
      if (!world[n].up) world[n].start();
    world.run(40'000);
    for (const std::size_t n : {1U, 2U, 3U}) {
      EXPECT_TRUE(world[n].copy.led && world[n].disc.cluster_id != forced_id(100)) << world[n].log;
      for (const std::string& label : world[n].wipes) EXPECT_EQ(label, kKeptStore);
    }
  }
}

TEST(ForcedStartTest, TheSurvivorWithTheNewestMetadataTakesOver) {
  ForcedWorld world(5, kWait);
  world[2].copy.end = {1, 11};
  world[2].start();
  world.force(1);
  world.run(2 * kWait);
  EXPECT_TRUE(world[1].take_overs == 0 && world[2].take_overs == 1);
  EXPECT_EQ(world[1].disc.cluster_id, world[2].disc.cluster_id);
  EXPECT_TRUE(world[1].wipes.empty() && world[2].disc.recovers_queues);
  for (const std::size_t n : {1U, 2U}) EXPECT_EQ(world[n].disc.members.size(), 2U);
}

TEST(ForcedStartTest, ForgettingOfflineWaitsOnlyForNodesThatWereNotNamed) {
  ForcedWorld world(5, kWait);
  world[1].disc.forget = {"rabbit@n3", "rabbit@n4", "rabbit@n5"};
  world[1].start();
  world.run(2 * kWait);
  EXPECT_EQ(world[1].disc.cluster_id, forced_id(100));
  world[2].start();
  world.run(15'000);
  EXPECT_EQ(world[1].take_overs + world[2].take_overs, 1);
  EXPECT_EQ(world[1].disc.members.size(), 2U);
}

TEST(AdviceTest, OnlyCommandsThatWorkOnTheNodeAreAdvised) {
  const std::string waiting = way_out({"n1"});
  EXPECT_TRUE(has_text(waiting, "-n n1 force_boot") && !has_text(waiting, "go_on_alone"));
  const std::string serving = way_out({"n1", false, true, true});
  EXPECT_LT(serving.find("stop_app"), serving.find("force_boot"));
  EXPECT_FALSE(has_text(serving, "go_on_alone"));
  EXPECT_TRUE(has_text(way_out({"n1", false, true, true, true}), "-n n1 go_on_alone"));
  const std::string last_copy = way_out({"n1", true, true, true});
  EXPECT_LT(last_copy.find("export_definitions"), last_copy.find("stop_app"));
  EXPECT_FALSE(has_text(last_copy, "force_boot"));
  const std::string elsewhere = way_out({"n1", true, true, true, false, "n2"});
  EXPECT_TRUE(has_text(elsewhere, "-n n2 force_boot") && !has_text(elsewhere, "-n n1"));
  EXPECT_FALSE(has_text(way_out({"n1", false, false}), "force_boot"));
}

TEST(AdviceTest, QueuesAreRecoveredOnlyWhileTheMetadataHasAMajority) {
  const Situation minority{"n1", false, true, true};
  EXPECT_EQ(way_out_for_queues(minority, {"n2"}), way_out(minority));
  EXPECT_EQ(way_out_for_queues(minority, {}), way_out(minority));
  const std::string both = way_out_for_queues(kWithMajority, {"n2", "n3"});
  EXPECT_TRUE(has_text(both, "forget_cluster_node n2'") && has_text(both, "force_recover"));
  EXPECT_LT(both.find("forget_cluster_node n3'"), both.find("force_recover"));
  EXPECT_FALSE(has_text(way_out_for_queues(kWithMajority, {}), "forget_cluster_node"));
  EXPECT_FALSE(has_text(way_out_for_queues(kWithMajority, {"n2"}, false), "force_recover"));
}

}  // namespace
}  // namespace warren::membership
