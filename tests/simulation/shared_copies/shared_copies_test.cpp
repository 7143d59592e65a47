// A copy that is filled or repaired fetches and stores a shared body about once.

#include <gtest/gtest.h>

#include "tests/simulation/shared_copies/fan_out_cluster.h"
#include "tests/support/seeds.h"

namespace warren::shared_copies {
namespace {

constexpr GroupUid kQueues = FanOutCluster::kQueues;
constexpr int kMessages = 3;

template <class Script>
void simulate(std::uint64_t seed, const Script& script) {
  try {
    FanOutCluster cluster(seed);
    script(cluster);
  } catch (const Violation& broken) {
    ADD_FAILURE() << "seed " << seed << ": " << broken.invariant << ": " << broken.text;
  }
}

void publish(FanOutCluster& cluster, int messages) {
  for (int i = 0; i < messages; ++i) cluster.publish();
  cluster.run(500);
}

double bodies_received(FanOutCluster& cluster, int node) {
  return static_cast<double>(cluster.received[node]) / FanOutCluster::kBodyBytes;
}

/// The pauses are longer than a node keeps a body in memory.
void fill_new_node_slowly(FanOutCluster& cluster, GroupUid first, GroupUid last) {
  for (GroupUid uid = first; uid <= last; ++uid) {
    cluster.add_copy(uid);
    cluster.run(2'500);
  }
  cluster.settle();
}

TEST(SharedCopiesTest, ANewNodeGetsEachBodyOnceAlsoAcrossItsRestart) {
  simulate(1, [](FanOutCluster& cluster) {
    publish(cluster, kMessages);
    cluster.checkpoint();
    fill_new_node_slowly(cluster, 1, kQueues / 2);
    EXPECT_LT(cluster.stored_bodies(4), kMessages + 1);
    fill_new_node_slowly(cluster, kQueues / 2 + 1, kQueues);
    EXPECT_LT(cluster.stored_bodies(4), kMessages + 1);
    EXPECT_LT(bodies_received(cluster, 4), kMessages + kQueues / 2.0) << "with all heartbeats";
  });
}

TEST(SharedCopiesTest, AReturningNodeGetsEachBodyOnceFromTheLogs) {
  simulate(1, [](FanOutCluster& cluster) {
    cluster.stop(3);
    cluster.run(1'000);
    publish(cluster, kMessages);
    cluster.writes_each_frame = true;
    cluster.received.clear();
    cluster.start(3);
    cluster.settle();
    EXPECT_LT(bodies_received(cluster, 3), kMessages + 2);
    EXPECT_LT(cluster.stored_bodies(3), kMessages + 1);
  });
}

TEST(SharedCopiesTest, ARepairFetchesTheBodyOnceFromEachPeerAndStoresItOnce) {
  simulate(1, [](FanOutCluster& cluster) {
    publish(cluster, kMessages);
    cluster.damage(2, {3});
    cluster.writes_each_frame = true;
    cluster.received.clear();
    cluster.run(1'000);
    cluster.settle();
    EXPECT_EQ(cluster.host(3).copies->counts().entries_repaired, kQueues);
    EXPECT_LT(bodies_received(cluster, 3), 4);
    EXPECT_LT(cluster.host(3).bytes_written(), 2 * FanOutCluster::kBodyBytes);

    // The peers now take it that the node has the body.
    cluster.damage(2, {3});
    cluster.run(1'000);
    cluster.settle();
    EXPECT_EQ(cluster.host(3).copies->counts().entries_repaired, kQueues);
    EXPECT_LT(cluster.stored_bodies(3), kMessages + 1);
  });
}

TEST(SharedCopiesTest, OneBatchRepairsAllQueuesThatHaveLostABody) {
  simulate(1, [](FanOutCluster& cluster) {
    publish(cluster, kMessages);
    cluster.damage(2, {1, 2, 3});
    cluster.run(7'000);
    EXPECT_EQ(cluster.repair_all(2), kQueues);
    cluster.settle();
    EXPECT_EQ(cluster.live_bodies(), kMessages - 1U);
  });
}

void heal(FanOutCluster& cluster) {
  cluster.loss_percent = 0;
  for (int n = 1; n <= FanOutCluster::kHosts; ++n) cluster.start(n);
  cluster.run(500);
  cluster.settle();
}

void lose_a_body_everywhere(FanOutCluster& cluster) {
  heal(cluster);
  const Position position = cluster.publish();
  cluster.settle();
  cluster.damage(position, {1, 2, 3, 4});
  cluster.run(7'000);
  EXPECT_EQ(cluster.repair_all(position), kQueues);
}

void do_something(FanOutCluster& cluster, GroupUid& copied) {
  Prng& random = cluster.random;
  const int node = 1 + static_cast<int>(random.below(FanOutCluster::kHosts));
  const std::uint64_t dice = random.below(100);
  if (dice < 30) {
    cluster.publish();
  } else if (dice < 55) {
    const GroupUid slow = 1 + random.below(2 * kQueues);
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      if (uid != slow) cluster.consume(uid);
  } else if (dice < 70) {
    for (int i = 0; i < 3 && copied < kQueues; ++i) cluster.add_copy(++copied);
  } else if (dice < 78) {
    cluster.checkpoint();
    if (cluster.host(node).node) cluster.host(node).compact();
  } else if (dice < 83) {
    cluster.stop(node);
  } else if (dice < 93) {
    cluster.start(node);
  } else if (dice < 97) {
    cluster.loss_percent = random.below(15);
  } else if (cluster.published() != 0) {
    heal(cluster);
    cluster.damage(cluster.published(), {node});
    cluster.run(500);
    cluster.settle();
  }
  cluster.run(random.between(20, 400));
}

TEST(SharedCopiesTest, SeededFaultsLoseNothingAndLeaveTheDiscsSmall) {
  // Each of three leaders may have stored its own copy, and each may have sent it twice.
  constexpr double kCopiesOfABody = 6;
  constexpr double kKept = double{FanOutCluster::kKeptBytes} / FanOutCluster::kBodyBytes / kQueues;
  for (const std::uint64_t seed : test_seeds(4)) {
    simulate(seed, [seed](FanOutCluster& cluster) {
      GroupUid copied = 0;
      for (int step = 0; step < 80; ++step) {
        if (step == 50 && seed % 2 == 0) lose_a_body_everywhere(cluster);
        do_something(cluster, copied);
      }
      heal(cluster);
      const double bound = kCopiesOfABody * (static_cast<double>(cluster.live_bodies()) + kKept);
      for (int n = 1; n <= FanOutCluster::kHosts; ++n)
        if (const double stored = cluster.stored_bodies(n); stored > bound)
          throw Violation{"disc-use-is-bounded",
                          fmt::format("n{} stores {:.1f} bodies, more than {}", n, stored, bound)};
      cluster.settle();
    });
  }
}

}  // namespace
}  // namespace warren::shared_copies
