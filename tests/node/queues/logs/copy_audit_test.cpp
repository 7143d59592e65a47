// Copies compare digests of their state, and the one that differs is rebuilt.
#include "node/queues/logs/copy_audit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "node/broker/groups_owner.h"
#include "node/message/message.h"
#include "node/queues/logs/extra_messages.h"
#include "node/queues/logs/group_members.h"
#include "tests/cluster/replica/bench_nodes.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::queue_logs {
namespace {

TEST(RecordDigestTest, EveryPieceOfALargeRecordCounts) {
  std::vector<raft::Slice> log = broker::entries_of(std::string(raft::kMaxBodyBytes + 1, 'x'));
  const auto digest = [&log] {
    return record_digest(log.size(), [&log](raft::Index index) -> Result<raft::Slice> {
      if (log.at(index - 1).size() == 0) return make_error(Errc::corruption, "unreadable");
      return log.at(index - 1);
    });
  };
  const std::uint64_t sound = digest();
  std::string changed(log.front().bytes);
  changed.back() = 'y';
  log.front() = raft::Slice::of(std::move(changed));
  EXPECT_NE(digest(), sound);
  EXPECT_NE(digest(), 0U);
  log.front() = {};
  EXPECT_EQ(digest(), 0U);
}

TEST(CopyVerdictTest, OnlyAMajorityAtTheSameEntryOutvotesACopy) {
  const std::vector<StateDigest> good{{9, 2, 100}}, bad{{9, 2, 666}}, later{{10, 2, 101}};
  EXPECT_EQ(judge_copy(good, {good, bad}, 3), CopyVerdict::agrees);
  EXPECT_EQ(judge_copy(bad, {good, good}, 3), CopyVerdict::outvoted);
  EXPECT_EQ(judge_copy(bad, {good, good}, 5), CopyVerdict::undecided);
  EXPECT_EQ(judge_copy(bad, {good}, 2), CopyVerdict::undecided);
  EXPECT_EQ(judge_copy(bad, {good, later}, 3), CopyVerdict::undecided);
  EXPECT_EQ(judge_copy(bad, {later, later}, 3), CopyVerdict::unknown);
  EXPECT_EQ(judge_copy({{9, 1, 666}}, {good, good}, 3), CopyVerdict::unknown) << "another term";
  EXPECT_EQ(judge_copy({{11, 2, 7}, bad[0]}, {{later[0], good[0]}, good}, 3), CopyVerdict::outvoted)
      << "busy copies have an earlier entry in common";
}

/// The mutant: a copy that does not carry out the entry at one index.
class ForgetfulCopy final : public replica::StateMachine {
 public:
  ForgetfulCopy(const broker::QueueOptions& options, broker::MemoryBudget& budget,
                broker::CopyOwner& owner)
      : copy(7, options, budget, owner) {}

  bool followers_wait() const override { return false; }
  void apply(const replica::Command& command) override {
    if (command.index != drops) copy.apply(command);
  }
  bool unfinished() const override { return copy.unfinished(); }
  void checkpoint(replica::RowSink& rows) override { copy.checkpoint(rows); }
  std::vector<raft::Index> live() const override { return copy.live(); }
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override {
    return copy.restore(rows, index);
  }

  CopyMachine copy;
  raft::Index drops{0};
};

class CopyAuditTest : public ::testing::Test, public broker::CopyOwner {
 protected:
  static constexpr metadata::QueueUid kUid = 7;

  void on_leadership(metadata::QueueUid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { ADD_FAILURE() << error.text; }
  void on_overruled(metadata::QueueUid) override {}

  static replica::ReplicaOptions frequent_checkpoints() {
    replica::ReplicaOptions options;
    options.group.checkpoint_entries = 8;
    options.group.trailing_entries = 2;
    return options;
  }

  void SetUp() override {
    env.broker = &broker;
    broker.begin_boot();
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.uid = kUid;
    def.home = 1;
    def.copies = 3;
    def.replicas = {1, 2, 3};
    for (const std::uint64_t id : def.replicas) {
      const std::string node_id(16, static_cast<char>(id));
      ASSERT_TRUE(broker.commit(
          metadata::PutMember{{id, node_id, "rabbit@n" + std::to_string(id), false}, 0}, true));
      ASSERT_TRUE(nodes.replica(static_cast<int>(id)).found(kUid, all, machine()));
    }
    ASSERT_TRUE(broker.commit(metadata::PutVhost{{"/"}}, true));
    ASSERT_TRUE(broker.commit(metadata::DeclareQueue{def}, true));
    nodes.run(3'000);
    leader = nodes.leader(kUid);
    follower = leader % 3 + 1;
  }

  std::unique_ptr<ForgetfulCopy> machine() {
    return std::make_unique<ForgetfulCopy>(options_, budget_, *this);
  }
  ForgetfulCopy& copy_on(int node) {
    return static_cast<ForgetfulCopy&>(*nodes.replica(node).machine(kUid));
  }
  const raft::Core& core() { return *nodes.replica(leader).core(kUid); }

  void append(std::string record) {
    nodes.replica(leader).propose(kUid, core().term(), {raft::Slice::of(std::move(record))},
                                  [](const Result<raft::Index>&) {});
    nodes.settle();
  }
  void enqueue(int messages, std::uint32_t body_size = 0) {
    for (int i = 0; i < messages; ++i)
      append(broker::codec::encode_enqueue(next_++, 1, 0) + blank_message(body_size));
  }
  void remove(broker::Position position) {
    append(
        broker::codec::encode_remove(broker::codec::Gone::settled, 0, {{position, position + 1}}));
  }
  static std::string blank_message(std::uint32_t body_size) {
    broker::RecordHeader header{};
    header.props_size = 2;
    header.body_size = body_size;
    header.record_size = static_cast<std::uint32_t>(sizeof header) + header.props_size + body_size;
    header.expiration_ms = broker::kNoExpiration;
    std::string record(header.record_size, '\0');
    std::memcpy(record.data(), &header, sizeof header);
    return record;
  }

  std::vector<StateDigest> digests(int node) {
    return digests_of(*nodes.replica(node).core(kUid), copy_on(node).copy);
  }
  CopyVerdict verdict(int node) {
    return judge_copy(digests(node), {digests(node % 3 + 1), digests((node + 1) % 3 + 1)}, 3);
  }

 private:
  broker::QueueOptions options_;
  broker::MemoryBudget budget_{1 << 20};
  broker::Position next_{1};

 protected:
  broker::test::FakeEnv env;
  broker::Broker broker{env, {}};
  broker::GroupsOwner owner{broker};
  replica::testing::Nodes nodes{3, frequent_checkpoints()};
  const raft::Config all = raft::make_config({raft::NodeId(1), raft::NodeId(2), raft::NodeId(3)});
  int leader{0}, follower{0};
};

TEST_F(CopyAuditTest, ACopyAtRestAgreesWithOneThatIsAwake) {
  enqueue(2);
  remove(1);
  remove(2);
  nodes.run(300);
  const std::vector<StateDigest> awake = digests(follower);
  nodes.replica(follower).write_checkpoints([] {});  // A copy rests only behind a checkpoint.
  nodes.settle();
  copy_on(follower).copy.on_rest();
  ASSERT_EQ(copy_on(follower).copy.ledger(), nullptr);
  EXPECT_EQ(digests(follower), awake);
  EXPECT_EQ(copy_on(follower).copy.ledger(), nullptr) << "it rests on";
}

TEST_F(CopyAuditTest, AFollowerThatDropsOneRemovalIsOutvotedAndRebuilt) {
  enqueue(20);
  remove(3);
  nodes.run(300);
  for (int node = 1; node <= 3; ++node) ASSERT_EQ(verdict(node), CopyVerdict::agrees);
  copy_on(follower).drops = core().log().last_index() + 1;
  remove(5);
  enqueue(20);
  nodes.run(300);
  for (int node = 1; node <= 3; ++node)
    ASSERT_EQ(verdict(node), node == follower ? CopyVerdict::outvoted : CopyVerdict::agrees);

  const raft::NodeId outvoted(static_cast<std::uint64_t>(follower));
  const membership::Standings all_good;
  GroupMembers members({nodes.replica(leader), owner, core().self(), all_good,
                        [](const metadata::QueueDef&) {
                          return CopyPlan{3, {}};
                        },
                        [](metadata::QueueUid) { return true; }, [](metadata::QueueUid) {},
                        [](metadata::QueueUid) { return std::uint64_t{0}; },
                        [](metadata::QueueUid) {},
                        [](metadata::QueueUid) { return metadata::QueueUid{0}; }});
  EXPECT_FALSE(members.set_aside(kUid, outvoted)) << "the group has not agreed yet";
  for (int i = 0; i < 5; ++i) members.step(), nodes.run(50);
  ASSERT_TRUE(members.set_aside(kUid, outvoted));
  nodes.replica(follower).leave(kUid);
  ASSERT_TRUE(nodes.replica(follower).join(kUid, machine()));
  for (int i = 0; i < 100; ++i) members.step(), nodes.run(50);
  EXPECT_EQ(core().config(), all);
  EXPECT_EQ(verdict(follower), CopyVerdict::agrees);
  EXPECT_EQ(copy_on(follower).copy.messages(), 38U);
  EXPECT_TRUE(nodes.replica(leader).lost_entries().empty());
}

TEST_F(CopyAuditTest, TheMessagesThatOnlyTheOutvotedCopyHoldsCanBeSaved) {
  enqueue(20);
  remove(3);
  copy_on(follower).drops = core().log().last_index() + 1;
  remove(5);
  nodes.run(300);
  const std::vector<std::uint64_t> held = held_positions(copy_on(leader).copy);
  EXPECT_EQ(held, (std::vector<std::uint64_t>{1, 3, 4, 5, 6, 21}));
  const broker::FetchEntry fetch = [this](raft::Index index) {
    return nodes.replica(follower).entry(kUid, index);
  };
  const auto extra = extra_messages(copy_on(follower).copy, held, fetch, 1 << 20);
  ASSERT_TRUE(extra.has_value());
  ASSERT_EQ(extra->size(), 1U);
  EXPECT_EQ(extra->front().position, 5U);
  EXPECT_EQ(extra->front().properties, std::string(2, '\0'));
  EXPECT_EQ(extra_messages(copy_on(follower).copy, {}, fetch, 1 << 20)->size(), 19U);
  EXPECT_EQ(extra_messages(copy_on(follower).copy, {}, fetch, 100).error().code, Errc::exhausted);
  EXPECT_EQ(extra_messages(copy_on(follower).copy, {4, 9, 1, 3}, fetch, 1 << 20).error().code,
            Errc::corruption);
}

TEST_F(CopyAuditTest, CopiesAtDifferentIndexesAreComparedAtAnEarlierOne) {
  enqueue(5);
  copy_on(follower).drops = core().log().last_index() + 1;
  remove(2);
  enqueue(300);
  ASSERT_NE(digests(follower).front().index, digests(leader).front().index);
  EXPECT_EQ(verdict(follower), CopyVerdict::outvoted);
}

TEST(ContentVerdictTest, ACopyWithoutDigestsIsNoDifference) {
  EXPECT_EQ(judge_contents({7, 8}, {}, 2).next, CopyVerdict::unknown);
  const ContentVerdict partly = judge_contents({7, 8, 9}, {{7, 0, 1}}, 2);
  EXPECT_EQ(partly.equal, 1U);
  EXPECT_EQ(partly.next, CopyVerdict::unknown);
  EXPECT_EQ(judge_contents({7, 8}, {{7, 1}}, 2).next, CopyVerdict::undecided);
}

TEST_F(CopyAuditTest, ACopyWithAnotherMessageOfTheSameSizeIsOutvoted) {
  enqueue(4);
  const raft::Index changed = core().log().last_index();
  enqueue(3);
  remove(1);
  nodes.run(300);
  storage::Store& store = *nodes.at(follower).store;
  std::string row = **store.get(storage::Keyspace::log, storage::log_key(kUid, changed));
  row.back() ^= 1;
  storage::WriteBatch batch;
  batch.put(storage::Keyspace::log, storage::log_key(kUid, changed), row);
  ASSERT_TRUE(store.write(batch, storage::Durability::synced));
  nodes.run(6'000);  // An idle group empties its cache.
  ASSERT_EQ(verdict(follower), CopyVerdict::agrees) << "the states are equal";

  const std::vector<ContentCursor> entries = entries_to_compare(copy_on(follower).copy, 100);
  ASSERT_EQ(entries.size(), 6U);
  const auto on = [&](int node) {
    replica::EntryLoader loader;
    std::vector<std::uint64_t> digests(entries.size());
    for (std::size_t n = 0; n < entries.size(); ++n)
      digests[n] = content_digest(nodes.replica(node), kUid, entries[n].index, loader).value_or(0);
    return digests;
  };
  const int third = 6 - leader - follower;
  EXPECT_EQ(judge_contents(on(leader), {on(follower), on(third)}, 3).equal, 6U);
  const ContentVerdict found = judge_contents(on(follower), {on(leader), on(third)}, 3);
  ASSERT_EQ(found.next, CopyVerdict::outvoted);
  EXPECT_EQ(entries[found.equal].position, 4U);

  std::vector<std::uint64_t> held = held_positions(copy_on(leader).copy);
  keep_positions_below(held, 4);
  EXPECT_EQ(held, (std::vector<std::uint64_t>{2, 4}));
  copy_on(follower).copy.comparison().equal_to = entries[1];
  EXPECT_EQ(entries_to_compare(copy_on(follower).copy, 1).front().index, changed);
}

TEST_F(CopyAuditTest, ALargeEntryIsComparedByItself) {
  enqueue(2);
  enqueue(1, 5 << 20);
  enqueue(1);
  nodes.run(300);
  CopyMachine& copy = copy_on(follower).copy;
  for (const auto& [count, is_large] : {std::pair(2U, false), {1U, true}, {1U, false}}) {
    const std::vector<ContentCursor> entries = entries_to_compare(copy, 100);
    ASSERT_EQ(entries.size(), count);
    EXPECT_EQ(entries.back().is_large, is_large);
    copy.comparison().equal_to = entries.back();
  }
}

}  // namespace
}  // namespace warren::queue_logs
