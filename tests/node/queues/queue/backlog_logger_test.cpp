// A queue that gains a copy logs the transient messages that it holds.
#include "node/queues/queue/backlog/backlog_logger.h"

#include <random>

#include "tests/node/queues/queue/queue_fixture.h"
#include "tests/support/seeds.h"

namespace warren::broker::test {
namespace {

class BacklogLoggerTest : public QueueTest {
 protected:
  ~BacklogLoggerTest() override { queue_.reset(); }

  void make_only_copy(QueueSettings settings = {}) { make(durable, std::move(settings)); }
  void use_little_memory() {
    host_.scratch = &pages_;
    budget_ = MemoryBudget(4096);
    options_.resident_bytes_max = 2048;
    options_.resident_bytes_min = options_.read_ahead_bytes = 1024;
  }
  /// Publishes each body by itself. A body that begins with a capital letter is persistent.
  void send(const Bodies& bodies) {
    for (const std::string& body : bodies) publish({Message{body, body.front() < 'a'}});
  }
  ServedQueue& served() { return *queue_; }
  /// The default allowance is enough for one run.
  void log_slice(std::int64_t bytes = 1'000) {
    log_->has_other_copies = true;
    BacklogAllowance allowance{bytes};
    served().log_backlog(allowance);
  }
  void answer_pages() {
    while (!pages_.pending.empty()) pages_.answer_write(*queue_, true);
    while (!pages_.reads.empty()) pages_.answer_read(*queue_, 0);
  }
  void log_all() {
    for (int turn = 0; served().has_unlogged_backlog(); ++turn) {
      ASSERT_LT(turn, 10'000);
      log_slice(8 << 20);
      answer_pages();
      run();
    }
  }
  /// Another copy, which knows only the log and the checkpoint, becomes the leader.
  void hand_over(std::vector<Holding> holdings = {}) {
    log_all();
    queue_->pump();
    served().close_delivery_window();
    sync();
    answer_pages();
    const auto rows = log_->copy->lead(log_->last)->all_rows();
    queue_.reset();
    log_->reads.clear();
    const auto ledger = log_->lead();
    EXPECT_TRUE(ledger->all_rows() == rows) << "the copies differ";
    EXPECT_TRUE(std::ranges::is_sorted(ledger->live_indexes()));
    lead_with(ledger, std::move(holdings));
  }
  void lead_with(std::shared_ptr<Ledger> ledger, std::vector<Holding> holdings = {}) {
    queue_ = std::make_unique<Queue>(def_, settings_, host_, *log_, std::move(ledger), budget_,
                                     options_);
    for (bool done = queue_->take_over(std::move(holdings)); !done;) done = queue_->take_over();
    queue_->check_invariants();
  }
  /// Consumes the ready messages. A redelivered one ends with '*' if `marks_redelivered`.
  Bodies drain(bool marks_redelivered = false) {
    const FakeSink& sink = consume(77, auto_ack());
    for (int turn = 0; turn < 100'000 && ready() != 0; ++turn) {
      queue_->pump();
      sync();
      answer_reads();
    }
    run();
    Bodies bodies;
    for (const Got& got : sink.got)
      bodies.push_back(got.body + (marks_redelivered && got.redelivered ? "*" : ""));
    return bodies;
  }

  FakePages pages_;
};

TEST_F(BacklogLoggerTest, TransientMessagesKeepTheirPlacesAmongPersistentAndNewOnes) {
  make_only_copy();
  send({"a", "B", "c", "d", "E", "f"});
  EXPECT_EQ(log_->appends, 2);
  log_slice();
  EXPECT_EQ(log_->appends, 3);
  send({"g"});
  log_all();
  EXPECT_EQ(log_->appends, 7) << "no message is written twice";
  EXPECT_EQ(queue_->stats().persistent, 7U);
  hand_over();
  EXPECT_EQ(drain(true), (Bodies{"a", "B", "c", "d", "E", "f", "g"}));
}

TEST_F(BacklogLoggerTest, AHeldMessageStaysWithItsConsumerAndAnAcknowledgedOneStaysAway) {
  make_only_copy();
  publish({{"a", false}, {"b", false}, {"c", false}, {"d", false}, {"e", false}});
  consume(1).room = 4;
  run();
  settle(1, {2});
  log_slice();
  settle(1, {3});
  hand_over({{1, 4, 1}});
  EXPECT_EQ(unacked(), 1U);
  settle(1, {4});
  EXPECT_EQ(drain(true), (Bodies{"a*", "e"}));
  EXPECT_EQ(unacked(), 0U);
}

TEST_F(BacklogLoggerTest, PrioritiesAndExpiryTimesGoWithTheMessages) {
  make_only_copy({.max_priority = 5});
  publish({{"low", false, 1}, {"expires", false, 3, 1'000}, {"held", false, 200}});
  publish({Message{"persistent", true, 2}});
  publish({Message{"high", false, 4, 5'000}});
  EXPECT_EQ(get(1, false), "held");
  advance(600);
  hand_over();
  advance(600);
  EXPECT_EQ(drain(true), (Bodies{"held*", "high", "persistent", "low"}));
}

TEST_F(BacklogLoggerTest, AReturnedMessageKeepsItsCountAndItsPlaceAtTheBack) {
  make_only_copy({.delivery_limit = 5, .requeues_to_back = true});
  send({"a", "b"});
  EXPECT_EQ(get(1, false), "a");
  settle(1, {1}, Settle::requeue);
  send({"c"});
  hand_over();
  ASSERT_EQ(drain(true), (Bodies{"b", "a*", "c"}));
  EXPECT_EQ(sinks_.back()->got[1].delivery_count, 1U);
}

TEST_F(BacklogLoggerTest, AMessageGroupWaitsForItsHeldMessageAtTheNextLeader) {
  make_only_copy({.grouping = Grouping{}});
  for (const std::string& body : Bodies{"a1", "a2", "b1", "c1"})
    publish({Message{body, false, 0, kNoExpiration, body.substr(0, 1)}});
  const FakeSink& before = consume(1, prefetch(2));
  run();
  ASSERT_EQ(before.bodies(), (Bodies{"a1", "b1"}));
  hand_over({{1, 1, 2}});
  const FakeSink& after = consume(2);
  run();
  ASSERT_EQ(after.bodies(), (Bodies{"b1", "c1"}));
  EXPECT_TRUE(after.got.front().redelivered);
  settle(1, {1});
  run();
  EXPECT_EQ(after.bodies().back(), "a2");
}

TEST_F(BacklogLoggerTest, KeptDeadLettersAreLoggedAndOutlastAPurge) {
  constexpr std::size_t kDead = 1'500;  // more than the queue lists one by one
  make_only_copy(
      {.max_length = 1, .dead_letter_exchange = "dlx", .dead_letter_at_least_once = true});
  publish(std::vector<Message>(kDead + 1, {"abc", false}));
  run();
  ASSERT_EQ(queue_->dead_letters(), kDead);
  log_all();
  queue_->purge({}, [](auto) {});
  run();
  hand_over();
  EXPECT_EQ(queue_->stats().persistent, kDead);
  EXPECT_EQ(queue_->stats().persistent_bytes, 3 * kDead);
}

TEST_F(BacklogLoggerTest, PagedBodiesAreLoggedWithinTheMemoryBudget) {
  use_little_memory();
  make_only_copy();
  Bodies sent;
  for (int n = 0; n < 300; ++n) {
    send({sent.emplace_back("m" + std::to_string(n) + std::string(100, '.'))});
    queue_->pump();
    answer_pages();
  }
  ASSERT_GT(pages_.pages.size(), 250U);
  for (int turn = 0; turn < 300; ++turn) {
    log_slice(1 << 20);
    answer_pages();
    ASSERT_LT(budget_.used(), 8192U);
    sync();
  }
  EXPECT_TRUE(pages_.pages.empty());
  hand_over();
  EXPECT_EQ(drain(), sent);
}

TEST_F(BacklogLoggerTest, MessagesThatAreScatteredOverASharedBlockAreLoggedTogether) {
  make_only_copy();
  std::vector<RecordRef> records;
  const auto batch = make_batch(
      publisher_, {{"a", false}, {"elsewhere", false}, {"b", false}, {"c", false}, {"d", false}}, 0,
      0, records);
  records.erase(records.begin() + 1);
  queue_->publish(*batch, records);
  consume(1, auto_ack()).room = 2;
  run();
  log_all();
  EXPECT_EQ(get(), "c");
  hand_over();
  EXPECT_EQ(drain(), Bodies{"d"});
}

TEST_F(BacklogLoggerTest, TheNextLeaderRecognisesAPublishWhoseConfirmWasLost) {
  make_only_copy();
  for (int leader = 0; leader < 2; ++leader) {
    std::vector<RecordRef> records;
    const auto batch = make_batch(publisher_, {{"once", false}}, 1, 0, records);
    batch->origin = {3, 1, 1};
    queue_->expect_from(3, 1, 1);
    queue_->publish(*batch, records);
    hand_over();
  }
  EXPECT_EQ(drain(), Bodies{"once"});
}

TEST_F(BacklogLoggerTest, ACrashLosesOnlyTheTransientMessagesThatAreNotCommitted) {
  make_only_copy();
  send({"a", "B", "c", "D", "e", "F"});
  log_slice();
  checkpoint();
  log_slice();
  crash();
  EXPECT_EQ(drain(), (Bodies{"a", "B", "D", "F"}));
}

TEST_F(BacklogLoggerTest, ADeposedLeaderAppliesItsOwnRecordsThatAreCommittedLater) {
  make_only_copy();
  send({"A", "b", "c", "d", "E"});
  run();
  log_slice();
  log_slice();
  queue_.reset();
  log_->sync(log_->last);
  lead_with(log_->copy->lead(log_->last));
  EXPECT_EQ(drain(), (Bodies{"A", "b", "c", "E"}));
}

TEST_F(BacklogLoggerTest, TheLoggerWaitsForAStalledDisc) {
  constexpr int kBodyBytes = 1 << 20;
  make_only_copy();
  send(Bodies(10, std::string(kBodyBytes, 'x')));
  for (int turn = 0; turn < 10; ++turn) log_slice();
  EXPECT_EQ(log_->appends, BacklogLogger::kUncommittedBytesMax / kBodyBytes);
}

TEST_F(BacklogLoggerTest, ADeepInterleavedBacklogSurvivesACheckpoint) {
  make_only_copy();
  Bodies sent;
  for (int n = 0; n < 30'000; ++n) sent.push_back((n % 3 == 0 ? "P" : "t") + std::to_string(n));
  send(sent);
  checkpoint();
  hand_over();
  checkpoint();
  hand_over();
  EXPECT_TRUE(drain() == sent);
}

TEST_F(BacklogLoggerTest, ACopyRefusesARecordThatIsCutOrOverlapsItsMessages) {
  make_only_copy();
  send({"a", "B"});
  log_all();
  Ledger copy(7, options_, budget_);
  const std::string& record = log_->records.at(2);
  ASSERT_TRUE(copy.replay(1, log_->records.at(1), 1));
  ASSERT_TRUE(copy.replay(2, record, 1));
  EXPECT_FALSE(copy.replay(3, record, 1));
  for (std::size_t size = 0; size < codec::decode_enqueue(record)->head_bytes; ++size)
    EXPECT_FALSE(codec::decode_enqueue(record.substr(0, size))) << size;
}

TEST_F(BacklogLoggerTest, TheNextLeaderHasTheUnsettledMessagesAfterRandomWork) {
  use_little_memory();
  limit_turns(kMicrosecondOfWork / 2);
  for (const std::uint64_t seed : test_seeds(15)) {
    SCOPED_TRACE("WARREN_SEED=" + std::to_string(seed));
    std::mt19937_64 random(seed);
    make_only_copy({.delivery_limit = 1'000});
    FakeSink& sink = consume(1, prefetch(20));
    std::map<Position, std::string> expected;
    for (int step = 0; step < 900; ++step) {
      begin_turn();
      const std::uint64_t choice = random() % 1'000;
      if (choice < 300) {
        std::vector<Message> batch(1 + random() % 4);
        Position position = queue_->next_position();
        for (Message& message : batch) {
          message = {std::to_string(position) + std::string(random() % 50, '.'), random() % 4 == 0};
          expected[position++] = message.body;
        }
        publish(batch);
      } else if (choice < 320) {
        settle(1, sink.positions(), Settle::requeue);  // The last of them wait for a turn.
        sink.got.clear();
      } else if (choice < 450) {
        std::ranges::shuffle(sink.got, random);
        const Settle how = choice < 400 ? Settle::ack : Settle::requeue;
        for (auto n = random() % 6; n > 0 && !sink.got.empty(); --n, sink.got.pop_back()) {
          const Got& got = sink.got.back();
          ASSERT_EQ(got.body, expected[got.position]);
          settle(1, {got.position}, how);
          if (how == Settle::ack) expected.erase(got.position);
        }
      } else if (choice < 452) {
        queue_->purge({}, [](auto) {});
        // A purge acts when the earlier returns are done.
        while (unacked() != sink.got.size()) queue_->pump();
        expected.clear();
        for (const Got& got : sink.got) expected[got.position] = got.body;
      } else if (choice < 460) {
        log_->reads.empty() ? log_->checkpoint_copy() : answer_reads();
      } else if (choice < 540) {
        answer_reads();
        sync();
      } else if (choice < 620) {
        answer_pages();
      } else if (choice < 800 || step < 400) {
        queue_->pump();
      } else {
        log_slice(5'000);
      }
      queue_->check_invariants();
    }
    host_.turn_budget() = {};
    hand_over();
    Bodies bodies;
    for (const auto& [position, body] : expected) bodies.push_back(body);
    ASSERT_EQ(drain(), bodies);
    ASSERT_TRUE(pages_.pages.empty());
  }
}

}  // namespace
}  // namespace warren::broker::test
