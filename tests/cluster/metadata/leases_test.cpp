// When a node holds a lease on the catalogue, and how long a change waits for other nodes' leases.
#include "cluster/metadata/leases/leases.h"

#include <tuple>

#include "tests/cluster/raft/lab.h"

namespace warren::metadata::test {
namespace {

/// Member 1 leads. The cuts of the lab apply to the log, and `silent` to the lease frames.
class LeasedNodes {
 public:
  explicit LeasedNodes(int count) : lab(count) {
    lab.elect(1);
    for (int id = 1; id <= count; ++id) start(id);
    run(2 * kLeaseMaxMs);
  }

  void start(int id) {
    const auto send = [this, id](raft::NodeId to, std::string frame) {
      wire_.emplace_back(clock_.steady_ms() + delay_ms, id, to.value, std::move(frame));
    };
    nodes_[id] =
        std::make_unique<Leases>(raft::NodeId(id), ++starts_,
                                 Leases::Links{clock_, [this, id] { return &lab.core(id); }, send,
                                               [this] { return lab.core(1).config().members(); },
                                               [](raft::NodeId) { return raft::Index{0}; }});
    nodes_[id]->start();
  }
  Leases& operator[](int id) { return *nodes_.at(id); }

  void run(Millis length) {
    for (Millis passed = 0; passed < length; passed += 10) {
      clock_.advance(10);
      lab.run(10);
      for (; !wire_.empty() && std::get<0>(wire_.front()) <= clock_.steady_ms(); wire_.pop_front())
        if (const auto& [at, from, to, frame] = wire_.front(); from != silent && to != silent)
          nodes_.at(to)->on_frame(raft::NodeId(from), frame);
      for (const auto& [id, node] : nodes_) node->turn();
    }
  }
  /// Commits a change through member 1, and returns the time until it may be answered.
  Millis change() {
    const raft::Index index = *lab.propose(1, "change");
    lab.settle();
    const Millis began = clock_.steady_ms();
    bool is_answered = false;
    nodes_.at(1)->wait(index, began, [&] { is_answered = true; });
    while (!is_answered) run(10);
    return clock_.steady_ms() - began;
  }
  void cut_off(int id) { lab.isolate(silent = id); }

  raft::testing::Lab lab;
  int silent{0};
  Millis delay_ms{0};

 private:
  ManualClock clock_;
  std::uint64_t starts_{0};
  std::map<int, std::unique_ptr<Leases>> nodes_;
  std::deque<std::tuple<Millis, int, int, std::string>> wire_;
};

constexpr Millis kPromptMs = 150;  // The followers of the lab learn of a commit with a heartbeat.

TEST(LeasesTest, OnlyTheFirstChangeWaitsForANodeThatIsCutOff) {
  LeasedNodes nodes(3);
  nodes.cut_off(3);
  ASSERT_TRUE(nodes[3].is_held());
  EXPECT_LT(nodes.change(), 600);
  EXPECT_FALSE(nodes[3].is_held() || nodes[3].blocks_majority() || nodes[3].knows_newer());
  EXPECT_LT(nodes.change(), kPromptMs);
  EXPECT_TRUE(nodes[1].is_held() && nodes[2].is_held());
}

TEST(LeasesTest, ANodeThatGetsNoEntriesLosesItsLeaseUntilItHasCaughtUp) {
  LeasedNodes nodes(3);
  nodes.lab.isolate(3);
  nodes.change();
  EXPECT_FALSE(nodes[3].is_held());
  EXPECT_TRUE(nodes[3].knows_newer());
  nodes.run(1'000);
  EXPECT_LT(nodes.change(), kPromptMs);
  nodes.lab.heal();
  nodes.run(1'000);
  EXPECT_TRUE(nodes[3].is_held());
}

TEST(LeasesTest, RestartedVotersHonourTheGrantsOfTheirPreviousProcesses) {
  LeasedNodes nodes(3);
  nodes.cut_off(3);
  for (const int id : {1, 2}) nodes.start(id);
  nodes.change();
  EXPECT_FALSE(nodes[3].is_held());
}

TEST(LeasesTest, NoChangeWaitsForANodeThatHasStopped) {
  LeasedNodes nodes(3);
  nodes[3].stop();
  nodes.run(10);
  nodes.cut_off(3);
  EXPECT_FALSE(nodes[3].is_held());
  EXPECT_LT(nodes.change(), kPromptMs);
}

TEST(LeasesTest, AnEntryThatWaitsForSlowDiscsEndsNoLease) {
  LeasedNodes nodes(3);
  for (const int id : {1, 2, 3}) nodes.lab.at(id).disc_holds = true;
  ASSERT_TRUE(nodes.lab.propose(1, "change"));
  nodes.run(3'000);
  for (const int id : {1, 2, 3}) EXPECT_TRUE(nodes[id].is_held()) << id;
}

TEST(LeasesTest, DistantNodesHoldTheirLeasesWithoutAGap) {
  LeasedNodes nodes(3);
  nodes.delay_ms = 400;
  nodes.run(3'000);
  for (int step = 0; step < 200; ++step, nodes.run(10)) ASSERT_TRUE(nodes[3].is_held());
}

TEST(LeasesTest, OneOfTwoVotersKnowsThatNothingIsCommittedWithoutIt) {
  LeasedNodes nodes(2);
  nodes.cut_off(2);
  ASSERT_TRUE(nodes.lab.propose(1, "never committed"));
  nodes.run(3'000);
  for (const int id : {1, 2}) EXPECT_TRUE(!nodes[id].is_held() && nodes[id].blocks_majority());
}

TEST(LeasesTest, MalformedFramesAreRefused) {
  const std::string whole = encode_lease_frame({.floors = {{raft::NodeId(2), 7}}});
  ASSERT_TRUE(decode_lease_frame(whole));
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_FALSE(decode_lease_frame(whole.substr(0, size))) << size;
  EXPECT_FALSE(decode_lease_frame(whole + "x"));
  EXPECT_FALSE(decode_lease_frame(encode_lease_frame({.length_ms = kLeaseMaxMs + 1})));
  EXPECT_FALSE(decode_lease_frame(encode_lease_frame({.requested_at = -1})));
}

}  // namespace
}  // namespace warren::metadata::test
