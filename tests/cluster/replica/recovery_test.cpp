// Members that come back, are brought in, and read from where they are.
#include "bench_nodes.h"

#include <set>

namespace warren::replica::testing {
namespace {

using raft::Slice;

class RecoveryTest : public ::testing::Test {
 protected:
  static ReplicaOptions small_snapshots() {
    ReplicaOptions options;
    options.group.checkpoint_entries = 8;
    options.group.trailing_entries = 0;
    options.group.chunk_bytes = 60;
    return options;
  }

  void propose(Nodes& nodes, int count, std::size_t bytes = 4) {
    int leader = nodes.leader(7);
    ASSERT_NE(leader, 0);
    for (int i = 0; i < count; ++i) {
      nodes.replica(leader).propose(7, nodes.replica(leader).core(7)->term(),
                                    {Slice::of(std::string(bytes, 'x'))}, [](Result<Index>) {});
      nodes.settle();
    }
  }

  void change(Nodes& nodes, std::vector<NodeId> voters, std::vector<NodeId> learners) {
    int leader = nodes.leader(7);
    ASSERT_NE(leader, 0);
    auto target = raft::make_config(std::move(voters), std::move(learners));
    auto changed = nodes.replica(leader).change_config(7, nodes.replica(leader).core(7)->term(), target);
    ASSERT_TRUE(changed) << changed.error().text;
    nodes.run(500);
  }

  static std::vector<NodeId> ids(std::vector<std::uint64_t> list) {
    return {list.begin(), list.end()};
  }
};

TEST_F(RecoveryTest, D06_ANewCopyOfAQueueIsFilledAtTheRateThatIsSet) {
  ReplicaOptions options = small_snapshots();
  options.group.rebuild_bytes_per_s = 1'000;
  for (const bool queue : {true, false}) {
    Nodes nodes(3, options);
    const auto machine = [queue] {
      auto made = std::make_unique<ListMachine>();
      made->waits = !queue;
      return made;
    };
    for (int node : {1, 2})
      ASSERT_TRUE(nodes.replica(node).found(7, raft::make_config(ids({1, 2})), machine()));
    nodes.run(1'000);
    propose(nodes, 40, 100);
    nodes.run(1'000);
    ASSERT_TRUE(nodes.replica(3).join(7, machine()));
    change(nodes, ids({1, 2}), ids({3}));
    nodes.run(2'500);
    EXPECT_EQ(nodes.machine(3, 7).items.size(), queue ? 0U : 40U) << "4 kB take four seconds";
    nodes.run(3'000);
    EXPECT_EQ(nodes.machine(3, 7).items.size(), 40U);
  }
}

TEST_F(RecoveryTest, ARamLearnerThatRestartsEmptyIsFilledAgain) {
  Nodes nodes(3, small_snapshots());
  nodes.found(7, 2);
  nodes.at(3).ram = true;
  nodes.run(3'000);
  change(nodes, ids({1, 2}), ids({3}));
  ASSERT_TRUE(nodes.start(3));
  ASSERT_TRUE(nodes.replica(3).join(7, std::make_unique<ListMachine>()));
  propose(nodes, 40);
  nodes.run(1'000);
  ASSERT_EQ(nodes.machine(3, 7).items.size(), 40u);
  for (int again = 0; again < 3; ++again) {
    ASSERT_TRUE(nodes.start(3));
    ASSERT_TRUE(nodes.replica(3).join(7, std::make_unique<ListMachine>()));
    nodes.run(1'500);
    ASSERT_EQ(nodes.machine(3, 7).items.size(), 40u) << again;
  }
  propose(nodes, 1);
  nodes.run(300);
  EXPECT_EQ(nodes.machine(3, 7).items.size(), 41u);
  EXPECT_EQ(nodes.replica(3).core(7)->role(), raft::Role::follower);
}

TEST_F(RecoveryTest, ALearnerIsPromotedAndThenCounts) {
  Nodes nodes(3, small_snapshots());
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 20);
  for (int joiner : {2, 3}) {
    ASSERT_TRUE(nodes.replica(joiner).join(7, std::make_unique<ListMachine>()));
  }
  change(nodes, ids({1}), ids({2, 3}));
  nodes.run(500);
  EXPECT_EQ(nodes.machine(3, 7).items.size(), 20u);
  change(nodes, ids({1, 2, 3}), {});
  EXPECT_EQ(nodes.machine(2, 7).members.voters.size(), 3u);
  ASSERT_TRUE(nodes.replica(1).transfer(7, NodeId(3)));
  nodes.run(300);
  EXPECT_EQ(nodes.leader(7), 3);
}

TEST_F(RecoveryTest, TheLeaderRemovesItself) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  int old_leader = nodes.leader(7);
  std::vector<NodeId> rest;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    if (static_cast<int>(id) != old_leader) rest.emplace_back(id);
  }
  change(nodes, rest, {});
  EXPECT_FALSE(nodes.machine(old_leader, 7).members.is_member(NodeId(static_cast<std::uint64_t>(old_leader))));
  nodes.replica(old_leader).remove(7);
  nodes.run(100);
  EXPECT_NE(nodes.leader(7), 0);
  EXPECT_NE(nodes.leader(7), old_leader);
  propose(nodes, 3);
  EXPECT_EQ(nodes.machine(nodes.leader(7), 7).items.size(), 3u);
}

/// Found by the simulator (queues, seed 2035): who came back empty under its old name voted for a member that had not
/// heard of its own removal, and a second group began.
TEST_F(RecoveryTest, WhoGaveUpItsCopyIsBoundByItsWord) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  const int leader = nodes.leader(7);
  const int left = leader % 3 + 1, away = left % 3 + 1;
  const auto id = [](int node) { return static_cast<std::uint64_t>(node); };
  nodes.lose = [&](const Nodes::InFlight& f) { return f.from.value == id(away) || f.to.value == id(away); };
  propose(nodes, 5);
  change(nodes, ids({id(leader), id(left)}), {});
  change(nodes, ids({id(leader)}), {});
  for (const bool restarted : {false, true}) {
    nodes.lose = nullptr;
    nodes.replica(left).leave(7);
    nodes.settle();
    if (restarted) {
      ASSERT_TRUE(nodes.start(left));
    }
    ASSERT_TRUE(nodes.replica(left).join(7, std::make_unique<ListMachine>()));
    nodes.lose = [&](const Nodes::InFlight& f) { return f.from.value == id(leader) || f.to.value == id(leader); };
    nodes.run(10'000);
    EXPECT_FALSE(nodes.replica(away).core(7)->effective()) << restarted;
    EXPECT_TRUE(nodes.replica(leader).core(7)->effective());
  }
  // Once it has caught up it is a member like any other.
  nodes.lose = nullptr;
  change(nodes, ids({id(leader)}), ids({id(left)}));
  change(nodes, ids({id(leader), id(left)}), {});
  ASSERT_TRUE(nodes.replica(leader).transfer(7, NodeId(id(left))));
  nodes.run(500);
  EXPECT_TRUE(nodes.replica(left).core(7)->effective());
  EXPECT_EQ(nodes.machine(left, 7).items.size(), 5U);
  EXPECT_EQ(nodes.replica(left).left().size(), 1U);
  EXPECT_TRUE(nodes.replica(left).left().contains(7));
  nodes.replica(left).remove(7);
  EXPECT_TRUE(nodes.replica(left).left().empty());
}

/// Found by the simulator (seed 6010321): who died in the middle of its snapshot held all the room for pieces,
/// and another member waited until its transfer was given up.
TEST_F(RecoveryTest, WhoFallsSilentHoldsNoRoomForPieces) {
  ReplicaOptions options = small_snapshots();
  options.group.transfer_bytes = 2 * options.group.chunk_bytes;
  Nodes nodes(3, options);
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 100);
  bool silent = false;
  nodes.lose = [&](const Nodes::InFlight& f) {
    if (f.to != NodeId(2) && f.from != NodeId(2)) return false;
    auto frame = decode_frame(f.frame);
    EXPECT_TRUE(frame);
    for (auto& m : frame->messages) {
      const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload);
      silent |= chunk != nullptr && chunk->number > 4;
    }
    return silent;
  };
  ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
  change(nodes, ids({1}), ids({2}));
  ASSERT_TRUE(silent);
  ASSERT_TRUE(nodes.replica(3).join(7, std::make_unique<ListMachine>()));
  change(nodes, ids({1}), ids({2, 3}));
  nodes.run(3'000);
  EXPECT_EQ(nodes.machine(3, 7).items.size(), 100u);
  EXPECT_LT(nodes.machine(2, 7).items.size(), 100u);
  // Back again, it goes on where it was.
  std::set<std::uint64_t> again;
  nodes.lose = [&](const Nodes::InFlight& f) {
    auto frame = decode_frame(f.frame);
    EXPECT_TRUE(frame);
    for (auto& m : frame->messages)
      if (const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload)) again.insert(chunk->number);
    return false;
  };
  nodes.run(3'000);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 100u);
  EXPECT_FALSE(again.contains(0));
}

/// A member that runs an older release keeps its good log instead of a snapshot that it cannot read; after its
/// upgrade it takes it.
TEST_F(RecoveryTest, ASnapshotThatCannotBeReadReplacesNothing) {
  ReplicaOptions options = small_snapshots();
  options.group.laggard_entries = 10;
  Nodes nodes(3, options);
  nodes.found(7, 3);
  nodes.run(3'000);
  const int leader = nodes.leader(7);
  const int old = leader == 1 ? 2 : 1;
  propose(nodes, 5);
  nodes.run(200);
  ASSERT_EQ(nodes.machine(old, 7).items.size(), 5u);
  nodes.lose = [&](const Nodes::InFlight& f) {
    const NodeId node(static_cast<std::uint64_t>(old));
    return f.to == node || f.from == node;
  };
  propose(nodes, 100);
  nodes.machine(old, 7).unreadable = "xxxx";
  nodes.lose = nullptr;
  nodes.run(15'000);
  EXPECT_EQ(nodes.machine(old, 7).items.size(), 5u);
  ASSERT_TRUE(nodes.start(old)) << "its own log is as it was";
  nodes.run(5'000);
  EXPECT_EQ(nodes.machine(old, 7).items.size(), 105u);
}

/// Found by the simulator (seed 9036849): while one node leads a group that the other does not follow, its
/// heartbeats vouch for nothing; a snapshot in the other direction waited for that for ever.
TEST_F(RecoveryTest, ASnapshotDoesNotWaitForAgreementAboutOtherGroups) {
  Nodes nodes(2, small_snapshots());
  nodes.found(7, 1);
  ASSERT_TRUE(nodes.replica(2).found(8, raft::make_config(ids({2})), std::make_unique<ListMachine>()));
  nodes.run(3'000);
  auto with_1 = raft::make_config(ids({2}), ids({1}));
  ASSERT_TRUE(nodes.replica(2).change_config(8, nodes.replica(2).core(8)->term(), with_1));
  propose(nodes, 100);  // number 1 never comes up in group 8
  nodes.run(3'000);
  ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
  change(nodes, ids({1}), ids({2}));
  nodes.run(3'000);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 100u);
}

/// Several pieces travel at once, some are lost, the receiver dies in the middle: nothing it has
/// on disc is sent twice, and all of it arrives.
TEST_F(RecoveryTest, AnInterruptedSnapshotIsResumed) {
  Nodes nodes(2, small_snapshots());
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 200);
  std::map<std::uint64_t, int> sent;
  std::size_t most_at_once = 0, lost = 0;
  nodes.lose = [&](const Nodes::InFlight& f) {
    auto frame = decode_frame(f.frame);
    EXPECT_TRUE(frame);
    std::size_t chunks = 0;
    for (auto& m : frame->messages) {
      auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload);
      if (!chunk) continue;
      ++chunks;
      ++sent[chunk->number];
    }
    most_at_once = std::max(most_at_once, chunks);
    bool lose_it = chunks > 0 && sent.size() % 7 == 3 && lost < 5;
    lost += lose_it;
    return lose_it;
  };
  ASSERT_TRUE(nodes.replica(2).join(7, std::make_unique<ListMachine>()));
  auto target = raft::make_config({NodeId(1)}, {NodeId(2)});
  ASSERT_TRUE(nodes.replica(1).change_config(7, nodes.replica(1).core(7)->term(), target));
  int restarts = 0;
  for (int i = 0; i < 300 && nodes.machine(2, 7).items.size() < 200; ++i) {
    nodes.clock.advance(20);
    for (auto& node : nodes.nodes) node->replica->tick();
    // A few steps of the wire only, so that the restart falls into the middle.
    for (int step = 0; step < 3; ++step) {
      for (auto& node : nodes.nodes) {
        while (!node->posted.empty()) {
          auto what = std::move(node->posted.front());
          node->posted.pop_front();
          what();
        }
        if (std::exchange(node->due, false)) node->replica->turn();
      }
      std::deque<Nodes::InFlight> batch;
      batch.swap(nodes.wire);
      for (auto& f : batch) {
        if (!nodes.lose(f)) nodes.replica(static_cast<int>(f.to.value)).on_frame(f.from, f.frame);
      }
    }
    if (sent.size() > 12 && restarts == 0) {
      ++restarts;
      ASSERT_TRUE(nodes.start(2));
    }
  }
  nodes.run(1'000);
  EXPECT_EQ(restarts, 1);
  EXPECT_EQ(lost, 5u);
  EXPECT_EQ(nodes.machine(2, 7).items.size(), 200u);
  EXPECT_GT(most_at_once, 1u);
  ASSERT_GT(sent.size(), 20u);
  EXPECT_LE(sent[0], 3) << "the start is not sent again after the restart";
  // What was staged and given up is swept at the next start.
  ASSERT_TRUE(nodes.start(2));
  nodes.settle();
  storage::GroupUid own = 0;
  auto rows = nodes.at(2).store->scan(storage::Keyspace::queue_state, "", "");
  ASSERT_TRUE(rows);
  for (; (*rows)->valid(); (*rows)->next()) {
    auto uid = load_be<std::uint64_t>((*rows)->key().data());
    if (own == 0) own = uid;
    EXPECT_EQ(uid, own) << "rows of an abandoned snapshot";
  }
}

TEST_F(RecoveryTest, EveryMemberReads) {
  Nodes nodes(4);
  nodes.found(7, 3);
  nodes.run(3'000);
  ASSERT_TRUE(nodes.replica(4).join(7, std::make_unique<ListMachine>()));
  change(nodes, ids({1, 2, 3}), ids({4}));
  propose(nodes, 5);
  nodes.run(1'000);
  for (int i = 1; i <= 4; ++i) {
    std::size_t seen = 0;
    nodes.replica(i).read(7, [&](Result<Index> at) {
      ASSERT_TRUE(at) << at.error().text;
      seen = nodes.machine(i, 7).items.size();
    });
    nodes.run(200);
    EXPECT_EQ(seen, 5u) << "member " << i;
  }
}

TEST_F(RecoveryTest, AReadOutlivesALostAnswerAndAnElection) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  propose(nodes, 1);
  int leader = nodes.leader(7);
  int reader = leader % 3 + 1;
  nodes.lose = [&](const Nodes::InFlight& f) {
    return f.from.value == static_cast<std::uint64_t>(leader) || f.to.value == static_cast<std::uint64_t>(leader);
  };
  int answers = 0;
  nodes.replica(reader).read(7, [&](Result<Index> at) {
    ++answers;
    EXPECT_TRUE(at) << at.error().text;
  });
  nodes.run(1'900);
  EXPECT_EQ(answers, 1);
  EXPECT_NE(nodes.leader(7), 0);
}

TEST_F(RecoveryTest, AnAnswerToAReadCountsAfterTheReadHasBeenRepeated) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  const int reader = nodes.leader(7) % 3 + 1;
  std::vector<Nodes::InFlight> held;
  nodes.lose = [&](const Nodes::InFlight& f) {
    const auto frame = decode_frame(f.frame);
    for (const auto& m : frame->messages)
      if (std::holds_alternative<raft::ReadReply>(m.message.payload)) return held.push_back(f), true;
    return false;
  };
  int answers = 0;
  nodes.replica(reader).read(7, [&](const Result<Index>& at) { answers += at ? 1 : 100; });
  nodes.run(400);
  ASSERT_EQ(held.size(), 2u);
  nodes.replica(reader).on_frame(held.front().from, held.front().frame);
  nodes.run(20);
  EXPECT_EQ(answers, 1);
}

/// A read of the former life of a process is answered late: the new life must not take it for its own.
TEST_F(RecoveryTest, AnAnswerToAReadOfAFormerLifeIsNotTaken) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  int leader = nodes.leader(7);
  int reader = leader % 3 + 1;
  std::vector<std::uint64_t> tickets;
  nodes.lose = [&](const Nodes::InFlight& f) {
    auto frame = decode_frame(f.frame);
    EXPECT_TRUE(frame);
    for (auto& m : frame->messages) {
      if (auto* ask = std::get_if<raft::ReadRequest>(&m.message.payload)) tickets.push_back(ask->ticket);
    }
    return false;
  };
  for (int life = 0; life < 3; ++life) {
    nodes.replica(reader).read(7, [](Result<Index>) {});
    nodes.run(100);
    ASSERT_TRUE(nodes.start(reader));
    nodes.run(500);
  }
  std::sort(tickets.begin(), tickets.end());
  EXPECT_GE(tickets.size(), 3u);
  EXPECT_EQ(std::unique(tickets.begin(), tickets.end()), tickets.end());
}

TEST_F(RecoveryTest, AReadWithoutAMajorityEndsAtItsDeadline) {
  Nodes nodes(3);
  nodes.found(7, 3);
  nodes.run(3'000);
  nodes.lose = [](const Nodes::InFlight&) { return true; };
  for (int i = 1; i <= 3; ++i) {
    std::optional<Errc> why;
    nodes.replica(i).read(7, [&](Result<Index> at) { why = at ? Errc::conflict : at.error().code; });
    nodes.run(1'900);
    EXPECT_FALSE(why) << i;
    nodes.run(200);
    EXPECT_EQ(why, Errc::timeout) << i;
  }
}

TEST_F(RecoveryTest, CheckpointsAreWrittenWhenTheStoreWantsFloors) {
  Nodes nodes(1);
  nodes.found(7, 1);
  nodes.found(8, 1);
  nodes.run(3'000);
  propose(nodes, 300, 100);
  ASSERT_EQ(nodes.replica(1).core(7)->log().base_index(), 1u);
  int done = 0;
  nodes.replica(1).write_checkpoints([&] { ++done; });
  EXPECT_EQ(done, 0);
  nodes.settle();
  EXPECT_EQ(done, 1);
  EXPECT_GT(nodes.replica(1).core(7)->log().base_index(), 290u);
  // The dead entries may vanish now; a restart finds everything in the rows.
  ASSERT_TRUE(nodes.start(1));
  nodes.run(3'000);
  EXPECT_EQ(nodes.machine(1, 7).items.size(), 300u);
  nodes.replica(1).write_checkpoints([&] { ++done; });
  nodes.settle();
  EXPECT_EQ(done, 2) << "also when there is nothing to write";
}

TEST_F(RecoveryTest, ACheckpointInFlightFreesItsEntriesWhenTheStoreWantsFloors) {
  Nodes nodes(1);
  nodes.found(7, 1);
  nodes.run(3'000);
  propose(nodes, 300);
  ReplicaNode& node = nodes.replica(1);
  const std::string large(GroupOptions().checkpoint_bytes, 'x');
  node.propose(7, node.core(7)->term(), {Slice::of(large)}, [](Result<Index>) {});
  node.turn();
  Index floor = 0;
  node.write_checkpoints([&] { floor = node.core(7)->log().base_index(); });
  node.turn();
  nodes.settle();
  EXPECT_GT(floor, 290u);
}

TEST_F(RecoveryTest, RowsOfOthersInTheSameKeyspaceAreLeftAlone) {
  Nodes nodes(1);
  nodes.found(7, 1);
  nodes.settle();
  storage::WriteBatch batch;
  batch.put(storage::Keyspace::hard_state, std::string("\0\0\0\0\0\0\0\5", 8), "retired");
  batch.put(storage::Keyspace::hard_state, "gxxxxxxx", "eight bytes, and not ours");
  batch.put(storage::Keyspace::queue_state, std::string("\0\0\0\0\0\0\0\5k", 9), "v");
  ASSERT_TRUE(nodes.at(1).store->write(batch, storage::Durability::synced));
  ASSERT_TRUE(nodes.start(1));
  nodes.run(3'000);
  EXPECT_EQ(nodes.replica(1).groups(), std::vector<storage::GroupUid>{7});
  auto kept = nodes.at(1).store->get(storage::Keyspace::queue_state, std::string("\0\0\0\0\0\0\0\5k", 9));
  ASSERT_TRUE(kept);
  EXPECT_TRUE(kept->has_value());
}

TEST_F(RecoveryTest, ARecordOfTheFirstVersionIsRead) {
  GroupRecord record;
  record.log_uid = 7;
  record.hard = {3, NodeId(2), 9};
  record.base = {5, 2, raft::make_config({NodeId(1), NodeId(2)}), 1};
  std::string bytes = encode_record(record);
  ASSERT_EQ(bytes.front(), 2);
  bytes.front() = 1;
  bytes.pop_back();  // what the second version added
  auto old = decode_record(bytes);
  ASSERT_TRUE(old);
  EXPECT_EQ(*old, record);
  bytes.front() = 6;
  EXPECT_EQ(decode_record(bytes).error().code, Errc::unsupported);
  record.staged = std::make_shared<const raft::StagedSnapshot>(
      raft::StagedSnapshot{NodeId(1), 3, 4, 5, record.base});
  EXPECT_EQ(*decode_record(encode_record(record)), record);
}

}  // namespace
}  // namespace warren::replica::testing
