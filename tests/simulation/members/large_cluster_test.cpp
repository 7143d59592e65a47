// The traffic of large clusters. The shipped replica runs on every node with the metadata's
// group, whose members the shipped rules choose.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/membership/duties.h"
#include "cluster/membership/voter_choice.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::simulation {
namespace {

using replica::testing::ListMachine;
using replica::testing::Nodes;

class LargeCluster {
 public:
  /// What one node sends.
  struct Traffic {
    std::uint64_t frames{0}, bytes{0};
  };

  explicit LargeCluster(int size)
      : size_(size), nodes_(size), sent_(static_cast<std::size_t>(size)) {
    nodes_.lose = [this](const Nodes::InFlight& frame) {
      Traffic& sent = sent_[frame.from.value - 1];
      ++sent.frames;
      sent.bytes += frame.frame->size();
      return false;
    };
    nodes_.found(kGroup, 1);
    nodes_.run(100);
    for (int node = 1; node <= size; ++node) add(node);
    for (int node = 1; node <= size; ++node) watch_others(node);
    nodes_.run(1'000);
  }

  const raft::Config& config() { return leader().config(); }
  std::set<std::string> zones_of_voters() {
    std::set<std::string> zones;
    for (const raft::NodeId voter : config().voters)
      zones.insert(members_[voter.value].tags["zone"]);
    return zones;
  }
  Traffic idle_second() {
    return busiest([this] { nodes_.run(1'000); });
  }
  /// A change of the metadata with so many bytes, which every node must get.
  Traffic change(std::size_t bytes) {
    const Traffic traffic = busiest([&] {
      nodes_.replica(1).propose(kGroup, leader().term(), {raft::Slice::of(std::string(bytes, 'x'))},
                                [](const Result<raft::Index>& done) { EXPECT_TRUE(done); });
      nodes_.settle();
    });
    nodes_.run(200);
    for (int node = 1; node <= size_; ++node)
      EXPECT_EQ(nodes_.machine(node, kGroup).items.size(), 1U) << "node " << node;
    return traffic;
  }

 private:
  static constexpr storage::GroupUid kGroup = 1;

  const raft::Core& leader() { return *nodes_.replica(1).core(kGroup); }

  void add(int node) {
    metadata::MemberDef& member = members_[static_cast<std::uint64_t>(node)];
    member.id = static_cast<std::uint64_t>(node);
    member.tags["zone"] = fmt::format("z{}", node % 3);
    if (node != 1) {
      ASSERT_TRUE(nodes_.replica(node).join(kGroup, std::make_unique<ListMachine>()));
    }
    const membership::Look look = [this](raft::NodeId other) {
      return membership::Reachability{true, membership::caught_up(leader(), other), false};
    };
    const auto is_lost = [](raft::NodeId) { return false; };
    while (const auto step =
               membership::next_metadata_step(members_, config(), raft::NodeId(1), look, is_lost)) {
      const auto changed = nodes_.replica(1).change_config(kGroup, leader().term(), *step);
      ASSERT_TRUE(changed) << "node " << node << ": " << changed.error().text;
      nodes_.settle();
    }
  }

  /// As the cluster service: each node exchanges heartbeats with all others.
  void watch_others(int node) {
    constexpr std::uint64_t kClusterOfNodes = 5;
    std::vector<raft::NodeId> others;
    for (const auto& [id, member] : members_)
      if (id != static_cast<std::uint64_t>(node)) others.emplace_back(id);
    nodes_.replica(node).set_cluster(kClusterOfNodes, std::move(others));
  }

  template <class Work>
  Traffic busiest(const Work& work) {
    std::ranges::fill(sent_, Traffic{});
    work();
    return std::ranges::max(sent_, {}, &Traffic::bytes);
  }

  const int size_;
  Nodes nodes_;
  std::vector<Traffic> sent_;
  std::map<std::uint64_t, metadata::MemberDef> members_;
};

TEST(LargeClusterTest, SevenNodesVoteAndTheTrafficOfANodeGrowsOnlyWithItsPeers) {
  constexpr std::size_t kChangeBytes = 200;
  for (const int size : {9, 25, 100}) {
    LargeCluster cluster(size);
    const auto peers = static_cast<std::uint64_t>(size - 1);
    EXPECT_EQ(cluster.config().members().size(), peers + 1);
    EXPECT_EQ(cluster.config().voters.size(), 7U);
    EXPECT_EQ(cluster.zones_of_voters().size(), 3U);
    const auto idle = cluster.idle_second();
    const auto change = cluster.change(kChangeBytes);
    fmt::print(
        "nodes={} idle_frames_per_s={} idle_bytes_per_s={} change_frames={} change_bytes={}\n",
        size, idle.frames, idle.bytes, change.frames, change.bytes);
    // Ten heartbeats a second and their answers; the entry, and the news of its commit.
    EXPECT_LE(idle.frames, 22 * peers);
    EXPECT_LE(idle.bytes, 2'000 * peers);
    EXPECT_LE(change.bytes, (kChangeBytes + 200) * peers);
  }
}

}  // namespace
}  // namespace warren::simulation
