#pragma once
// The fixture of the tests that damage chosen rows: three nodes with a queue of ten messages.

#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/bit_flips/rotting_cluster.h"

namespace warren::bit_flips {

class BitFlips : public testing::Test {
 protected:
  BitFlips() { publish(10); }
  void publish(int count) {
    for (int i = 0; i < count; ++i) {
      cluster.propose("message " + std::to_string(++published));
      cluster.run(100);
    }
    cluster.run(500);
  }
  void restart_all() {
    for (int n = 1; n <= 3; ++n) cluster.start(n);
    cluster.run(5'000);
  }
  /// Stops the node, and makes its record one of a release that stored no terms.
  void forget_terms(int n) {
    cluster.crash(n);
    replica::GroupRecord record = cluster.record(n);
    record.terms = {};
    store_record(n, record);
  }
  /// Stops the node, and damages an entry that its store does not know to be committed.
  void rot_uncommitted(int n, Index index) {
    cluster.crash(n);
    replica::GroupRecord record = cluster.record(n);
    record.hard.commit = record.base.index;  // the stored commit index is only a hint
    store_record(n, record);
    ASSERT_TRUE(cluster.rot_entry(n, index));
  }
  void store_record(int n, const replica::GroupRecord& record) {
    storage::WriteBatch batch;
    batch.put(Keyspace::hard_state, replica::group_key(kGroup), replica::encode_record(record));
    ASSERT_TRUE(cluster.host(n).store.write(batch, storage::Durability::synced));
  }
  int follower(int which = 1) { return (cluster.leader() + which - 1) % 3 + 1; }
  Index message(std::size_t number) { return cluster.messages().at(number); }
  const replica::CopyRepair::Counts& counts(int n) { return cluster.host(n).repair->counts(); }

  RottingCluster cluster{3, 1};
  int published{0};
};

}  // namespace warren::bit_flips
