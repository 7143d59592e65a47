// Large deletions take effect at once, and their parts are freed over many turns.

#include "cluster/metadata/machine.h"
#include "cluster/replica/records.h"
#include "storage/memory/memory_store.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// A broker under the state machine of the metadata, with a log and a store. The vhost "v" has
/// transient queues of another node, which are all bound to the exchange "x".
class CatalogueSweeperTest : public BrokerTest {
 protected:
  static constexpr std::size_t kQueues = 2'500;
  static constexpr std::uint64_t kOther = 2;
  static constexpr storage::GroupUid kLog = 7;

  CatalogueSweeperTest() {
    commit(metadata::PutVhost{{"v"}});
    commit(metadata::DeclareExchange{{"v", "x", "direct"}});
    for (std::size_t n = 0; n < kQueues; ++n) {
      commit(declaration(std::to_string(n)));
      commit(metadata::Bind{{"v", "x", std::to_string(n), true, "all"}});
    }
    turn();
  }

  static metadata::DeclareQueue declaration(const std::string& name) {
    return {{.vhost = "v", .name = name, .durable = false, .home = kOther}};
  }
  /// Returns the number of turns for which the command has waited.
  int commit(const metadata::Command& command) {
    const raft::Index index = ++last_index_;
    const metadata::EncodedPart part = metadata::encode_part(1, {command});
    const metadata::BatchHead head{kOther, 1, index, index, 0, part.declares};
    log_.push_back({index, 1, raft::Slice::of(encode_head(head) + part.bytes)});
    return apply_entry(log_.back());
  }
  int apply_entry(const replica::Command& entry) {
    for (int turns = 0;; ++turns) {
      machine_->apply(entry);
      if (!machine_->unfinished()) return turns;
      broker_->end_turn();
    }
  }
  /// Returns false if the machine is not ready for a checkpoint.
  bool try_checkpoint() {
    storage::WriteBatch batch;
    replica::BatchRows rows(batch, kLog);
    const bool is_ready = machine_->prepare_checkpoint(rows);
    if (is_ready) {
      machine_->checkpoint(rows);
      log_.clear();
    }
    EXPECT_TRUE(store_.write(batch, storage::Durability::synced));
    return is_ready;
  }
  void checkpoint() {
    while (!try_checkpoint()) broker_->end_turn();
  }
  void crash() {
    start({});
    machine_ = make_machine();
    ASSERT_TRUE(machine_->restore(replica::StoredRows(store_, kLog), 0));
    for (const replica::Command& entry : log_) apply_entry(entry);
    turn();
  }
  std::unique_ptr<metadata::Machine> make_machine() {
    return std::make_unique<metadata::Machine>(*broker_, raft::NodeId(1), 1,
                                               metadata::MachineHooks{});
  }
  const metadata::Catalogue& catalogue() const { return broker_->catalogue(); }
  std::size_t routed(std::string_view exchange, std::string_view key) {
    std::vector<metadata::QueueUid> uids;
    broker_->vhost("v")->router.route(exchange, key, {}, {}, uids);
    return uids.size();
  }

  storage::MemoryStore store_;
  std::vector<replica::Command> log_;  ///< since the last checkpoint
  raft::Index last_index_{0};
  std::unique_ptr<metadata::Machine> machine_{make_machine()};
};

TEST_F(CatalogueSweeperTest, TheQueuesOfADeadNodeVanishAtOnceAndAreFreedInSlices) {
  commit(metadata::DropTransient{kOther});
  EXPECT_EQ(broker_->endpoint("v", "1000"), nullptr);
  EXPECT_EQ(count_queues(catalogue()), 0U);
  EXPECT_EQ(routed("x", "all"), 0U);
  EXPECT_TRUE(catalogue().bindings_from("v", "x").empty());
  metadata::VhostWalk<> listing({std::string("v")});
  listing.some(catalogue(), &metadata::Vhost::queues, kQueues,
               [](const auto& name, const auto&) { ADD_FAILURE() << name; });
  for (std::size_t before = kQueues; before != 0; broker_->end_turn()) {
    ASSERT_LT(catalogue().queue_count(), before);
    ASSERT_LE(before - catalogue().queue_count(), 128U);
    before = catalogue().queue_count();
  }
  EXPECT_EQ(broker_->vhost("v")->router.binding_count(), 0U);
}

TEST_F(CatalogueSweeperTest, AQueueThatIsDeclaredAgainStaysAndInheritsNoBinding) {
  commit(metadata::DropTransient{kOther});
  commit(declaration("1000"));
  ASSERT_TRUE(catalogue().is_sweeping());
  EXPECT_EQ(routed("x", "all"), 0U);
  commit(metadata::Bind{{"v", "x", "1000", true, "all"}});
  turn();
  EXPECT_EQ(catalogue().queue_count(), 1U);
  EXPECT_EQ(routed("x", "all"), 1U);
  EXPECT_EQ(routed("", "1000"), 1U);
}

TEST_F(CatalogueSweeperTest, ANewExchangeOrVhostWaitsForThePartsOfItsPredecessor) {
  commit(metadata::DeleteExchange{"v", "x"});
  EXPECT_EQ(routed("x", "all"), 0U);
  EXPECT_TRUE(catalogue().bindings_to("v", "999", true).empty());
  EXPECT_GT(commit(metadata::DeclareExchange{{"v", "x", "direct"}}), 1);
  EXPECT_TRUE(catalogue().bindings_from("v", "x").empty());

  commit(metadata::DeleteVhost{"v"});
  EXPECT_EQ(broker_->vhost("v"), nullptr);
  EXPECT_GT(commit(metadata::PutVhost{{"v"}}), 1);
  EXPECT_EQ(catalogue().queue_count(), 0U);
}

TEST_F(CatalogueSweeperTest, ACrashDuringASweepRepeatsTheDeletion) {
  checkpoint();
  commit(metadata::DeleteVhost{"v"});
  broker_->end_turn();
  EXPECT_FALSE(try_checkpoint());
  crash();
  EXPECT_EQ(catalogue().find_vhost("v"), nullptr);
  EXPECT_EQ(catalogue().queue_count(), 0U);
}

TEST_F(CatalogueSweeperTest, ACheckpointHasTheChangesThatCameWhileItWasPrepared) {
  ASSERT_FALSE(try_checkpoint()) << "It is too large for one turn.";
  commit(metadata::DropTransient{kOther});
  commit(declaration("1000"));
  checkpoint();
  crash();
  EXPECT_EQ(catalogue().queue_count(), 1U);
  EXPECT_TRUE(catalogue().find_vhost("v")->bindings.empty());
}

TEST_F(CatalogueSweeperTest, ASnapshotReplacesACatalogueThatIsBeingSwept) {
  checkpoint();
  commit(metadata::DropTransient{kOther});
  ASSERT_TRUE(machine_->restore(replica::StoredRows(store_, kLog), 0));
  checkpoint();
  EXPECT_EQ(routed("x", "all"), kQueues);
  crash();
  EXPECT_EQ(routed("x", "all"), kQueues);
}

TEST_F(CatalogueSweeperTest, DeclarationsCannotOutrunTheSweep) {
  commit(metadata::DropTransient{kOther});
  for (std::size_t n = 0; n < kQueues; ++n)
    ASSERT_TRUE(broker_->commit(declaration("new" + std::to_string(n)), false));
  EXPECT_FALSE(catalogue().is_sweeping());
}

TEST_F(CatalogueSweeperTest, AMemberIsRemovedOverSeveralTurns) {
  commit(metadata::PutMember{{1, std::string(16, 'a'), "a"}});
  commit(metadata::PutMember{{kOther, std::string(16, 'b'), "b"}});
  EXPECT_GT(commit(metadata::RemoveMember{kOther}), 5);
  EXPECT_EQ(catalogue().queue_count(), 0U);
}

TEST_F(CatalogueSweeperTest, TheProposingNodeEmitsTheEventsOfASweep) {
  std::size_t unbound = 0;
  const auto listener = std::make_shared<const Events::Listener>(
      [&](std::string_view key, const FieldTable&) { unbound += key == "binding.deleted"; });
  broker_->events().listen(listener);
  apply(metadata::DeleteExchange{"v", "x"});
  EXPECT_EQ(unbound, kQueues);
}

class ManyExclusiveQueuesTest : public BrokerTest {
 protected:
  static constexpr std::size_t kQueues = 1'000;
  ManyExclusiveQueuesTest() {
    TestClient& owner = connect();
    for (std::size_t n = 0; n < kQueues; ++n) {
      owner.send(declare_frame(1, std::to_string(n), false, {}, true));
      sync();
    }
    owner.disconnect();
  }
};

TEST_F(ManyExclusiveQueuesTest, TheyGoInPortionsAndANameThatIsWantedGoesFirst) {
  TestClient& next = connect();
  next.send(declare_frame(1, "0", false, {}, true));
  for (int commits = 0; commits < 2; ++commits) {
    env_.sync_metadata();
    turn();
  }
  EXPECT_GT(broker_->catalogue().queue_count(), kQueues / 4);
  const auto answers = next.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].id(), amqp::QueueDeclareOk::kId);
  sync();
  EXPECT_EQ(broker_->catalogue().queue_count(), 1U);
}

TEST_F(ManyExclusiveQueuesTest, TheyGoWhenTheMajorityReturns) {
  env_.majority = false;
  sync();
  advance(1'500);
  EXPECT_EQ(broker_->catalogue().queue_count(), kQueues);
  env_.majority = true;
  advance(1'500);
  EXPECT_EQ(broker_->catalogue().queue_count(), 0U);
}

}  // namespace
}  // namespace warren::broker::test
