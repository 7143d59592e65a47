// The conversion of a queue in one node's journal into a Raft group.
#include "node/upgrade/journal_adoption.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/queues/logs/journal.h"
#include "node/queues/queue/ledger.h"
#include "node/queues/queue/queue.h"
#include "storage/journal/inline_committer.h"
#include "storage/memory/memory_store.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::upgrade {
namespace {

using broker::test::Message;

constexpr storage::GroupUid kQueue = 7;

class AdoptTest : public ::testing::Test {
 protected:
  explicit AdoptTest(metadata::QueueType type = metadata::QueueType::classic) {
    queue_logs::LocalLog& log = journal_.open(kQueue);
    metadata::QueueDef def;
    def.name = "q";
    def.uid = kQueue;
    def.type = type;
    queue_ = std::make_shared<broker::Queue>(def, settings_, host_, &log, budget_, options_);
    log.attach(queue_);
    queue_->recovered();
  }
  void publish(const std::vector<Message>& messages) {
    std::vector<broker::RecordRef> refs;
    const auto batch = broker::test::make_batch(publisher_, messages, ++sequence_, 1, refs);
    batch->expect();
    queue_->publish(*batch, refs);
    batch->answered();
    written();
  }
  void written() {
    journal_.flush();
    committer_.pump();
  }
  bool adopt(bool keeps_transients = false) {
    const auto adopted = adopt_log(store_, kQueue, raft::NodeId(1), keeps_transients);
    EXPECT_TRUE(adopted) << adopted.error().text;
    return adopted && *adopted;
  }
  /// What a copy reads.
  std::pair<std::vector<broker::Range>, broker::Tally> copy() {
    broker::Ledger ledger(kQueue, options_, budget_);
    std::vector<std::pair<std::string, std::string>> rows;
    auto states =
        *store_.scan(storage::Keyspace::queue_state, queue_logs::queue_state_key(kQueue, {}),
                     queue_logs::queue_state_key(kQueue + 1, {}));
    for (; states->valid(); states->next())
      rows.emplace_back(states->key().substr(8), states->value());
    EXPECT_TRUE(ledger.restore(rows));
    auto entries = *store_.scan(storage::Keyspace::log, storage::log_key(kQueue, 0),
                                storage::log_key(kQueue + 1, 0));
    for (; entries->valid(); entries->next())
      EXPECT_TRUE(
          ledger.replay(load_be<std::uint64_t>(entries->key().data() + 8), entries->value(), 1));
    std::vector<broker::Range> live;
    ledger.recorded().live.each(1, ledger.recorded().next,
                                [&](const broker::Range& piece) { live.push_back(piece); });
    return {live, ledger.recorded().tally};
  }

  storage::MemoryStore store_;
  storage::InlineCommitter committer_{store_, storage::InlineCommitter::Mode::manual};
  queue_logs::Journal journal_{
      queue_logs::Turns{[] {}, [](const std::function<void()>& work) { work(); }}, store_,
      committer_, [](const Error& error) { ADD_FAILURE() << error.text; }};
  broker::test::FakeHost host_;
  broker::test::FakePublisher publisher_;
  broker::MemoryBudget budget_;
  broker::QueueOptions options_;
  broker::QueueSettings settings_;
  std::shared_ptr<broker::Queue> queue_;
  std::uint64_t sequence_{0};
};

using Ranges = std::vector<broker::Range>;

TEST_F(AdoptTest, TransientMessagesOfTheJournalEnd) {
  publish({{"kept"}, {"gone", false}, {"kept"}});
  EXPECT_TRUE(adopt());
  const auto [live, tally] = copy();
  EXPECT_EQ(live, (Ranges{{1, 2}, {3, 4}}));
  EXPECT_EQ(tally.count, 2U);
  EXPECT_EQ(tally.bytes, 8U);
  EXPECT_FALSE(adopt()) << "it has a group";
}

TEST_F(AdoptTest, AnEntryThatNoNodeCouldReceiveKeepsTheLogOutOfAGroup) {
  const auto fits = [this] { return fits_a_group(store_, kQueue).value(); };
  const auto checkpoint = [this] {
    queue_->checkpoint();
    written();
  };
  EXPECT_TRUE(fits()) << "there is no log";
  publish({{"small"}});
  EXPECT_TRUE(fits());
  publish({{std::string(raft::kMaxBodyBytes, 'x')}});
  EXPECT_FALSE(fits()) << "behind the checkpoint";
  checkpoint();
  EXPECT_FALSE(fits()) << "in the checkpoint";
  queue_->purge({}, [](const auto&) {});
  checkpoint();
  EXPECT_TRUE(fits());
}

TEST_F(AdoptTest, TransientMessagesOfACheckpointEnd) {
  publish({{"kept"}, {"gone", false}, {"kept"}});
  queue_->checkpoint();
  written();
  publish({{"gone", false}, {"kept"}});
  EXPECT_TRUE(adopt());
  const auto [live, tally] = copy();
  EXPECT_EQ(live, (Ranges{{1, 2}, {3, 4}, {5, 6}}));
  EXPECT_EQ(tally.bytes, 12U);
}

TEST_F(AdoptTest, ManyTransientMessagesAreNamedInSeveralRecords) {
  std::vector<Message> messages;
  messages.reserve(10'000);
  for (int i = 0; i < 10'000; ++i) messages.push_back({"body", i % 2 == 0});
  publish(messages);
  EXPECT_TRUE(adopt());
  const auto [live, tally] = copy();
  EXPECT_EQ(live.size(), 5'000U);
  EXPECT_EQ(tally.bytes, 20'000U);
}

class AdoptQuorumTest : public AdoptTest {
 protected:
  AdoptQuorumTest() : AdoptTest(metadata::QueueType::quorum) {}
};

TEST_F(AdoptQuorumTest, KeepsItsTransientMessages) {
  publish({{"kept"}, {"kept", false}});
  EXPECT_TRUE(adopt(true));
  EXPECT_EQ(copy().first, (Ranges{{1, 3}}));
}

}  // namespace
}  // namespace warren::upgrade
