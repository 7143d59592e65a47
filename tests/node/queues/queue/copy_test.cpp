// A copy of a replicated queue: what it keeps, and how the queue is served from it while its member
// leads.
#include "node/queues/queue/queue_machine.h"
#include "tests/node/queues/queue/copy_owner.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

/// A log whose entries are committed only when the test says so.
class GroupLog final : public QueueLog {
 public:
  explicit GroupLog(LogIndex last) : last(last) {}
  bool replicated() const override { return true; }
  bool shared() const override { return others; }
  bool has_other_members() const override { return others; }
  bool alone() const override { return !others && !neighbours; }
  LogIndex append(std::string head, std::string_view tail, BlockRef) override {
    head.append(tail);
    waiting.push_back(std::move(head));
    return ++last;
  }
  LogIndex append_lazy(std::string head) override { return append(std::move(head), {}, nullptr); }
  void read(LogIndex index) override { reads.push_back(index); }
  void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>>, LogIndex,
                  std::vector<LogIndex>) override {
    ADD_FAILURE() << "a copy writes its own";
  }
  LogIndex last;
  bool others{true};       ///< members with a copy
  bool neighbours{false};  ///< members without one
  std::deque<std::string> waiting;
  std::vector<LogIndex> reads;
};

class Rows final : public replica::RowSink {
 public:
  void put(std::string_view key, std::string value) override {
    rows[std::string(key)] = std::move(value);
  }
  void erase(std::string_view key) override { rows.erase(std::string(key)); }
  std::map<std::string, std::string> rows;
};

class CopyTest : public QueueTest {
 protected:
  struct Copy {
    explicit Copy(CopyTest& test) : machine(7, test.options_, test.own_budget_, test.copy_owner_) {}
    QueueMachine machine;
    Rows rows;
  };
  CopyTest() { def_.type = metadata::QueueType::quorum; }

  /// The group agrees on one more record.
  void agree(std::uint64_t term, std::string record) {
    agreed_[++applied_] = record;
    const raft::Slice body = raft::Slice::of(std::move(record));
    for (Copy* copy : {&here_, &there_}) {
      do copy->machine.apply({applied_, term, body});
      while (copy->machine.unfinished());
    }
  }
  std::string enqueue(Position first) {
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, {{"body"}}, 0, 0, refs);
    return codec::encode_enqueue(first, 1, 0).append(batch->block->bytes());
  }
  /// Returns the number of take_over() calls that were needed.
  int lead(std::uint64_t term, std::vector<Holding> holdings = {}) {
    term_ = term;
    ++applied_;  // the leader's own first entry
    group_ = std::make_unique<GroupLog>(applied_);
    queue_ = std::make_unique<Queue>(def_, settings_, host_, *group_,
                                     here_.machine.lead(term, applied_), budget_, options_);
    int calls = 1;
    for (bool done = queue_->take_over(std::move(holdings)); !done; done = queue_->take_over()) {
      ++calls;
      begin_turn();
    }
    return calls;
  }
  void commit(std::size_t n = SIZE_MAX) {
    for (; n > 0 && !group_->waiting.empty(); --n) {
      std::string record = std::move(group_->waiting.front());
      group_->waiting.pop_front();
      agree(term_, std::move(record));
    }
    queue_->on_durable(applied_);
    for (const LogIndex index : std::exchange(group_->reads, {}))
      queue_->on_read(index, Block::copy_of(read_.at(index)), {});
    begin_turn();
    queue_->pump();
    queue_->check_invariants();
  }
  void expect_equal() { EXPECT_EQ(here_.machine.all_rows(), there_.machine.all_rows()); }

  MemoryBudget own_budget_;
  ReadingOwner copy_owner_;
  Copy here_{*this}, there_{*this};
  LogIndex applied_{0};
  std::uint64_t term_{0};
  std::unique_ptr<GroupLog> group_;
  std::map<LogIndex, std::string> read_, agreed_;
};

TEST_F(CopyTest, ALeaderTakesOverALongBacklogAtOnce) {
  constexpr Position kMessages = 200'000;
  for (Position p = 1; p <= kMessages; ++p) agree(1, enqueue(p));
  limit_turns(kSliceOfWork);
  EXPECT_EQ(lead(2), 1) << "neighbours are one step, however many entries they are";
  EXPECT_EQ(queue_->stats().ready, kMessages);
  queue_->check_invariants();
}

TEST_F(CopyTest, ALeaderTakesOverAScatteredBacklogStepByStep) {
  constexpr Position kMessages = 100'000;
  std::vector<Range> settled;
  for (Position p = 1; p <= kMessages; ++p) {
    agree(1, enqueue(p));
    if (p % 2 == 0) settled.push_back({p, p + 1});
  }
  agree(1, codec::encode_remove(codec::Gone::settled, 4 * settled.size(), settled));
  std::vector<Holding> holdings;
  for (Position p = 1; p <= kMessages; p += 10)
    holdings.push_back(p % 20 == 1 ? Holding{5, p, 4} : Holding::acknowledged(p, 4));
  limit_turns(kSliceOfWork);
  EXPECT_GE(lead(2, holdings), 10) << "so many stretches in one turn would stop everybody else";
  EXPECT_EQ(queue_->stats().ready, kMessages / 2 - kMessages / 10);
  EXPECT_EQ(queue_->stats().unacked, kMessages / 20);
  queue_->check_invariants();
}

TEST_F(CopyTest, AnEmptyCopyAtRestKeepsItsRowsAlone) {
  agree(1, enqueue(1));
  agree(1, enqueue(2));
  here_.machine.on_rest();
  EXPECT_NE(here_.machine.ledger(), nullptr) << "it has messages";
  const std::vector<Range> both{{1, 3}};
  agree(1, codec::encode_remove(codec::Gone::settled, 8, both));
  here_.machine.on_rest();
  EXPECT_NE(here_.machine.ledger(), nullptr) << "the next checkpoint has to say that they are gone";
  here_.machine.checkpoint(here_.rows);
  here_.machine.on_rest();
  EXPECT_EQ(here_.machine.ledger(), nullptr);
  EXPECT_EQ(here_.machine.messages(), 0U);
  expect_equal();
  agree(1, enqueue(3));
  expect_equal();
  lead(2);
  EXPECT_EQ(queue_->stats().ready, 1U);
  here_.machine.on_rest();
  EXPECT_NE(here_.machine.ledger(), nullptr) << "the queue is served from it";
}

TEST_F(CopyTest, UncommittedEntriesAreGoneWithTheirLeader) {
  for (Position p = 1; p <= 10; ++p) {
    agree(1, enqueue(p));
    read_[applied_] = enqueue(p);
  }
  lead(2);
  FakeSink& sink = consume(5);
  for (int i = 0; i < 20; ++i) commit();
  ASSERT_EQ(sink.got.size(), 10U);
  settle(5, {1, 2, 3});
  queue_->pump();
  commit();  // these are gone for good
  expect_equal();
  settle(5, {4, 5, 7}, Settle::ack);
  settle(5, {6}, Settle::requeue);
  publish({{"new"}}, 1);
  queue_->pump();
  settle(5, {8});
  agree(3, enqueue(11));  // another member's, at the index of ours
  publish({{"later"}}, 2);
  queue_->on_deposed();
  queue_->ask_depth(
      [](const Asked<QueueDepth>& depth) { EXPECT_EQ(depth.error, QueueError::home_down); });
  queue_->ask_stats(
      [](const Asked<QueueStats>& stats) { EXPECT_EQ(stats.error, QueueError::home_down); });
  queue_->ask_consumers(
      [](const auto& consumers) { EXPECT_EQ(consumers.error, QueueError::home_down); });
  EXPECT_TRUE(publisher_.is_settled(1) && publisher_.is_settled(2));
  EXPECT_EQ(here_.machine.messages(), 8U);
  expect_equal();

  while (here_.machine.cool_down()) {
  }
  EXPECT_EQ(own_budget_.used(), 0U);
  EXPECT_EQ(budget_.used(), 0U);
  lead(4);
  queue_->check_invariants();
  EXPECT_EQ(queue_->stats().ready, 8U);
}

class PurgeTest : public CopyTest {
 protected:
  static constexpr Position kMessages = 100;
  PurgeTest() {
    copy_owner_.slice = 1;
    for (Position p = 1; p <= kMessages; ++p) {
      agree(1, enqueue(p));
      read_[applied_] = enqueue(p);
    }
    lead(2);
    FakeSink& sink = consume(5, prefetch(3));
    for (int i = 0; i < 20 && sink.got.size() < 3; ++i) commit();
    EXPECT_EQ(sink.got.size(), 3U);
    queue_->purge({}, [this](Asked<std::uint64_t> answer) { answer_ = answer; });
  }
  std::optional<Asked<std::uint64_t>> answer_;
};

TEST_F(PurgeTest, ManyMessagesGoInSteps) {
  EXPECT_EQ(queue_->stats().ready, 0U) << "whatever memory they still take";
  publish({"later"});
  queue_->check_invariants();
  EXPECT_FALSE(answer_) << "no majority has it";
  const std::string record = group_->waiting.front();
  int turns = 0;
  do {
    for (Copy* copy : {&here_, &there_})
      copy->machine.apply({applied_ + 1, term_, raft::Slice::of(record)});
    for (Copy* copy : {&here_, &there_}) copy->machine.checkpoint(copy->rows);
    ASSERT_EQ(here_.rows.rows, there_.rows.rows);
    queue_->check_invariants();
    ++turns;
  } while (there_.machine.unfinished());
  EXPECT_FALSE(here_.machine.unfinished());
  EXPECT_GE(turns, 9);
  ++applied_;
  group_->waiting.pop_front();
  commit();
  ASSERT_TRUE(answer_);
  EXPECT_EQ(answer_->value, kMessages - 3);
  settle(5, {1, 2});
  queue_->pump();
  commit();
  EXPECT_EQ(here_.machine.messages(), 2U) << "one is held, and one came later";
  expect_equal();
  EXPECT_EQ(here_.machine.live().size(), 2U);
}

TEST_F(PurgeTest, AllCopiesShareOneBudget) {
  copy_owner_.slice.reset();
  copy_owner_.turn_budget()->grant(5 * kMicrosecondOfWork);
  const raft::Slice record = raft::Slice::of(std::string(group_->waiting.front()));
  for (int round = 0; round < 32; ++round)
    for (Copy* copy : {&here_, &there_}) copy->machine.apply({applied_ + 1, term_, record});
  EXPECT_TRUE(here_.machine.unfinished());
  EXPECT_GT(there_.machine.messages(), here_.machine.messages());
  copy_owner_.slice = kSliceOfWork;
  commit();
  EXPECT_EQ(there_.machine.messages(), 3U);
  expect_equal();
}

TEST_F(PurgeTest, WhatTheGroupHasNotAgreedOnComesBack) {
  publish({"later"});
  settle(5, {2});
  queue_->pump();
  queue_->on_deposed();
  ASSERT_TRUE(answer_);
  EXPECT_EQ(answer_->error, QueueError::home_down) << "it is asked again";
  lead(3);
  EXPECT_EQ(queue_->stats().ready, kMessages);
  queue_->check_invariants();
}

/// As many acknowledgements may come in one turn.
TEST_F(CopyTest, ALeaderThatFallsWhileManyRemovalsAreReplayedKeepsTheRest) {
  copy_owner_.slice = 1;
  for (Position p = 1; p <= 30; ++p) {
    agree(1, enqueue(p));
    read_[applied_] = enqueue(p);
  }
  lead(2);
  FakeSink& sink = consume(5);
  for (int i = 0; i < 60 && sink.got.size() < 30; ++i) commit();
  ASSERT_EQ(sink.got.size(), 30U);
  std::vector<Position> acked;
  for (Position p = 1; p <= 20; ++p) acked.push_back(p);
  settle(5, acked);
  queue_->pump();
  const raft::Slice record = raft::Slice::of(std::string(group_->waiting.front()));
  ++applied_;
  here_.machine.apply({applied_, 2, record});
  here_.machine.apply({applied_, 2, record});
  ASSERT_TRUE(here_.machine.unfinished());
  queue_->on_deposed();
  for (Copy* copy : {&here_, &there_}) {
    do copy->machine.apply({applied_, 2, record});
    while (copy->machine.unfinished());
  }
  expect_equal();
  lead(3);
  EXPECT_EQ(queue_->stats().ready, 10U);
  queue_->check_invariants();
}

TEST_F(PurgeTest, ALeaderThatFallsInTheMiddleEndsItAsAFollower) {
  settle(5, {2});
  queue_->pump();
  const raft::Slice record = raft::Slice::of(std::string(group_->waiting.front()));
  ++applied_;
  for (int i = 0; i < 4; ++i) here_.machine.apply({applied_, 2, record});
  ASSERT_TRUE(here_.machine.unfinished());
  queue_->on_deposed();
  for (Copy* copy : {&here_, &there_}) {
    do copy->machine.apply({applied_, 2, record});
    while (copy->machine.unfinished());
  }
  expect_equal();
  lead(3);
  EXPECT_EQ(queue_->stats().ready, 3U)
      << "nobody claims what the client held, and nobody knows that it was settled";
  queue_->check_invariants();
}

TEST_F(CopyTest, AMessageStaysUntilItsDeadLetterHasArrived) {
  host_.awaits = true;
  settings_.dead_letter_exchange = "dlx";
  settings_.message_ttl_ms = 0;
  lead(2);
  publish({"a", "b"});
  queue_->pump();
  EXPECT_TRUE(host_.kept.empty()) << "the group may never have these messages";
  commit();
  ASSERT_EQ(host_.kept.size(), 2U);
  EXPECT_EQ(queue_->stats().ready, 0U);
  queue_->on_dead_letter(std::exchange(host_.kept, {}).front().position, true);
  queue_->pump();
  commit();
  queue_->on_deposed();
  read_ = agreed_;
  lead(3);
  for (int i = 0; i < 3; ++i) commit();
  ASSERT_EQ(host_.kept.size(), 1U);
  EXPECT_EQ(host_.kept.front().body, "b");
  EXPECT_EQ(host_.kept.front().reason, DeathReason::expired);
}

TEST_F(CopyTest, TheNextLeaderKnowsWhichQueuesALetterWaitsFor) {
  settings_.dead_letter_exchange = "dlx";
  host_.awaits = true;
  lead(1);
  publish({"a"});
  const FakeSink& sink = consume(1);
  for (int i = 0; i < 3; ++i) commit();
  using namespace std::string_view_literals;
  queue_->settle(1, sink.positions(), Settle::reject, "\3whyS\0\0\0\4late"sv);
  for (int i = 0; i < 3; ++i) commit();
  ASSERT_EQ(host_.kept.size(), 1U);
  const Position p = std::exchange(host_.kept, {}).front().position;
  const std::string properties = std::exchange(host_.last_properties, {});
  ASSERT_NE(properties.find("late"), std::string::npos);

  const std::size_t without_route = outbox_of(*queue_)->memory_bytes();
  outbox_of(*queue_)->letter_routes().awaited.add(p, 42);
  EXPECT_GT(outbox_of(*queue_)->memory_bytes(), without_route);
  queue_->on_dead_letter(p, false);
  queue_->pump();
  EXPECT_EQ(outbox_of(*queue_)->unsaved_routes(), (Range{p, p + 1})) << "an unbind has to wait";
  commit();
  EXPECT_EQ(outbox_of(*queue_)->unsaved_routes(), Range{});

  queue_->on_deposed();
  read_ = agreed_;
  lead(2);
  for (int i = 0; i < 3; ++i) commit();
  EXPECT_EQ(outbox_of(*queue_)->letter_routes().awaited.targets_of(p),
            std::vector<std::uint64_t>{42});
  EXPECT_EQ(host_.last_properties, properties);
  queue_->on_dead_letter(p, true);
  EXPECT_EQ(outbox_of(*queue_)->owed_to(42), 0U);
}

TEST_F(CopyTest, APartlyRefusedBatchIsOneRecord) {
  settings_.dead_letter_exchange = "dlx";
  settings_.overflow = Overflow::reject_publish_dlx;
  settings_.max_length = 1;
  const auto send = [&] {
    queue_->expect_from(3, 1, 1);
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, {{"fits"}, {"refused"}}, 1, 0, refs);
    batch->origin = {3, 1, 1};
    batch->is_unconfirmed = true;
    batch->expect();
    queue_->publish(*batch, refs);
    batch->answered();
  };
  lead(1);
  commit();
  send();
  queue_->check_invariants();
  agree(1, group_->waiting.front());
  queue_->on_deposed();
  read_ = agreed_;
  lead(2);
  send();
  for (int i = 0; i < 4; ++i) commit();
  EXPECT_EQ(host_.dead, (std::vector<Dead>{{"refused", DeathReason::maxlen}}));
  EXPECT_EQ(queue_->stats().ready, 1U);
  EXPECT_EQ(queue_->stats().ready_bytes, 4U);
}

TEST_F(CopyTest, ManyKeptDeadLettersAreNotCountedAsReadyBytesByTheNextLeader) {
  constexpr Position kKept = 5'000;  // more than one step of a take-over
  settings_.dead_letter_exchange = "dlx";
  settings_.dead_letter_at_least_once = true;
  codec::ReturnedMessages marks;
  for (Position p = 1; p <= kKept + 1; ++p) agree(1, enqueue(p));
  for (Position p = 1; p <= kKept; ++p) marks.push_back({p, codec::Returns::of_dead(0, false, 4)});
  agree(1, codec::encode_returned(marks));
  limit_turns(kSliceOfWork);
  EXPECT_GT(lead(2), 1);
  EXPECT_EQ(queue_->dead_letters(), kKept);
  EXPECT_EQ(queue_->stats().ready, 1U);
  EXPECT_EQ(queue_->stats().ready_bytes, 4U);
}

TEST_F(CopyTest, AMessageThatStaysKeepsNoPlaceForThoseBehindIt) {
  agree(1, enqueue(1));
  for (Position p = 2; p <= 100'000; ++p) {
    agree(1, enqueue(p));
    agree(1, codec::encode_remove(codec::Gone::settled, 4, {{p, p + 1}}));
  }
  EXPECT_EQ(there_.machine.live(), std::vector<LogIndex>{1});
  EXPECT_LT(there_.machine.lead(1, 0)->memory_bytes(), 1U << 20);
}

TEST_F(CopyTest, CheckpointsOfALeaderAreThoseOfItsGroup) {
  lead(2);
  FakeSink& sink = consume(5, prefetch(3));
  for (int round = 0; round < 300; ++round) {
    publish({"a", "b"});
    queue_->pump();
    if (round % 3 == 0) commit(static_cast<std::size_t>(round % 5));
    if (!sink.got.empty() && round % 2 == 0) {
      settle(5, {sink.got.front().position});
      sink.got.erase(sink.got.begin());
    }
    if (round % 50 != 0) continue;
    for (Copy* copy : {&here_, &there_}) copy->machine.checkpoint(copy->rows);
    ASSERT_EQ(here_.rows.rows, there_.rows.rows);
    ASSERT_EQ(here_.machine.live(), there_.machine.live());
  }
  commit();
  expect_equal();
}

// ---- messages that an exchange held back

class TransferTest : public CopyTest {
 protected:
  PublishBatchRef due(const MessageSource& source) {
    std::vector<RecordRef> refs;
    PublishBatchRef batch = make_batch(publisher_, {{"due"}}, 0, 0, refs);
    const std::string_view made = batch->block->bytes();
    const BlockRef block = Block::make(made.size() + sizeof source);
    std::memcpy(block->append(made.size()), made.data(), made.size());
    append_source(*block, block->data(), source);
    batch->block = block;
    return batch;
  }
  void arrive(const MessageSource& source) {
    const PublishBatchRef batch = due(source);
    const RecordRef record{0, 0};
    batch->expect();
    queue_->publish(*batch, {&record, 1});
    batch->answered();
    queue_->pump();
  }
  static constexpr MessageSource kFirst{70, 1, 1000}, kSecond{70, 2, 1000};
};

TEST_F(TransferTest, WhatAFormerLeaderSentIsInTheQueueOnce) {
  lead(2);
  arrive(kFirst);
  arrive(kFirst);
  EXPECT_EQ(queue_->stats().ready, 1U);
  commit();
  arrive(kSecond);  // the group does not agree on this one
  queue_->on_deposed();
  lead(3);
  arrive(kFirst);
  EXPECT_EQ(queue_->stats().ready, 1U) << "another member's queue knows it";
  arrive(kSecond);
  EXPECT_EQ(queue_->stats().ready, 2U) << "this one never came";
  arrive({70, 1, 2000});
  EXPECT_EQ(queue_->stats().ready, 3U) << "another message, where a queue lost the former one";
  arrive({71, 1, 1000});
  EXPECT_EQ(queue_->stats().ready, 4U) << "of another exchange";
  commit();
  expect_equal();
}

TEST_F(TransferTest, ACheckpointKeepsWhatCame) {
  lead(2);
  arrive(kFirst);
  commit();
  queue_->on_deposed();
  Ledger restored(7, options_, own_budget_);
  ASSERT_TRUE(restored.restore(here_.machine.all_rows()));
  EXPECT_EQ(restored.all_rows(), here_.machine.all_rows());
  EXPECT_FALSE(restored.recovered().empty());
  const auto knows = [&](const MessageSource& source) {
    return restored.repeats().has_come(MessageView(due(source)->block->data()));
  };
  EXPECT_TRUE(knows(kFirst));
  EXPECT_FALSE(knows(kSecond));
}

// ---- classic queues

class ClassicCopyTest : public CopyTest {
 protected:
  ClassicCopyTest() { def_.type = metadata::QueueType::classic; }
  /// Nobody else has a copy.
  void lead_alone(std::uint64_t term, std::vector<Holding> holdings = {}) {
    lead(term, std::move(holdings));
    group_->others = false;
  }
};

TEST_F(ClassicCopyTest, ALoneNodesTransientMessagesEndWithItAndAreNotWritten) {
  lead_alone(1);
  publish({{"a"}, {"b", false}, {"c", false}, {"d"}}, 1);
  publish({{"e", false}}, 2);
  EXPECT_TRUE(publisher_.is_settled(2)) << "no disc is waited for";
  EXPECT_FALSE(publisher_.is_settled(1));
  EXPECT_EQ(group_->waiting.size(), 2U);
  commit();
  EXPECT_TRUE(publisher_.is_settled(1));
  EXPECT_EQ(queue_->stats().persistent, 2U);
  FakeSink& sink = consume(5);
  for (int i = 0; i < 2; ++i) commit();
  EXPECT_EQ(sink.bodies(), (std::vector<std::string>{"a", "b", "c", "d", "e"}));
  settle(5, {1, 2});
  queue_->pump();
  commit();
  EXPECT_EQ(queue_->stats().persistent, 1U);
  queue_->on_deposed();
  expect_equal();
  lead_alone(2);
  EXPECT_EQ(queue_->stats().ready, 1U);
  queue_->check_invariants();
}

/// Else a node would find its own checkpoint damaged when it starts again.
TEST_F(ClassicCopyTest, CheckpointsStayValidAfterTransientMessagesAreRemoved) {
  constexpr Position kPairs = 700;  // more records than a row has
  lead_alone(1);
  for (Position i = 0; i < kPairs; ++i) {
    publish({{"transient", false}});
    publish({"kept"});
  }
  consume(5);
  for (int i = 0; i < 3; ++i) commit();
  for (Position p = 1; p < kPairs; p += 2)
    settle(5, {p});  // some went before, others go with their leader
  queue_->pump();
  commit();
  queue_->on_deposed();
  expect_equal();
  Ledger ledger(7, options_, own_budget_);
  ASSERT_TRUE(ledger.restore(here_.machine.all_rows()));
  EXPECT_EQ(ledger.recorded().tally.count, kPairs);
  lead_alone(2);
  queue_->check_invariants();
}

TEST_F(ClassicCopyTest, TheOnlyCopyAmongSeveralNodesDeliversWhatItsDiscHas) {
  lead_alone(1);
  FakeSink& sink = consume(5);
  publish({{"a"}}, 1);
  queue_->pump();
  EXPECT_EQ(sink.bodies(), std::vector<std::string>{"a"}) << "nobody would send it again";
  group_->neighbours = true;
  publish({{"b"}}, 2);
  queue_->pump();
  EXPECT_EQ(sink.bodies(), std::vector<std::string>{"a"});
  commit();
  EXPECT_EQ(sink.bodies(), (std::vector<std::string>{"a", "b"}));
}

TEST_F(ClassicCopyTest, AConsumerThatWaitsGetsWhatTheLengthWouldDrop) {
  settings_.max_length = 2;
  lead(1);
  FakeSink& sink = consume(5, prefetch(3));
  publish({"a", "b", "c", "d", "e", "f"});
  queue_->pump();
  EXPECT_EQ(sink.bodies(), std::vector<std::string>{}) << "the group has none of them";
  commit();
  EXPECT_EQ(sink.bodies(), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_EQ(queue_->stats().ready, 2U) << "nobody waits for the others";
}

TEST_F(ClassicCopyTest, AConsumerThatWaitsGetsWhatMayNotWait) {
  settings_.message_ttl_ms = 0;
  lead(1);
  FakeSink& sink = consume(5, prefetch(1));
  publish({"a", "b"});
  queue_->pump();
  commit();
  EXPECT_EQ(sink.bodies(), std::vector<std::string>{"a"});
  EXPECT_EQ(queue_->stats().ready, 0U);
}

TEST_F(ClassicCopyTest, PurgedTransientMessagesGoInStepsToo) {
  limit_turns(kMicrosecondOfWork);
  lead_alone(1);
  for (int i = 0; i < 40; ++i) publish({{"a", i % 4 == 0}});
  std::uint64_t removed = 0;
  queue_->purge({}, [&](Asked<std::uint64_t> answer) { removed = answer.value; });
  publish({{"later", false}});
  int turns = 0;
  for (; budget_.used() > 100; ++turns) {
    queue_->check_invariants();
    commit(1);
  }
  EXPECT_GE(turns, 40 / 5);
  for (int i = 0; i < 20; ++i) commit();
  EXPECT_EQ(removed, 40U);
  EXPECT_EQ(queue_->stats().ready, 1U);
  queue_->on_deposed();
  lead_alone(2);
  EXPECT_EQ(queue_->stats().ready, 0U);
}

/// No record of it asks for a turn.
TEST_F(ClassicCopyTest, ARejectedTransientMessageIsDeadLetteredThoughNothingElseHappens) {
  settings_.dead_letter_exchange = "dlx";
  lead_alone(1);
  publish({{"a", false}});
  const auto turns = [this] {
    while (std::exchange(host_.pumps_wanted, 0) != 0) queue_->pump();
  };
  turns();
  const HolderId holder = 5;
  queue_->get(holder, false, [](const GetResult&) {});
  turns();
  const Position first = 1;
  queue_->settle(holder, {&first, 1}, Settle::reject);
  turns();
  EXPECT_EQ(host_.dead, (std::vector<Dead>{{"a", DeathReason::rejected}}));
}

TEST_F(ClassicCopyTest, ABatchWhoseLastMessageIsNotWrittenIsKnownToTheNextLeader) {
  lead_alone(1);
  queue_->expect_from(3, 1, 1);
  const auto send = [&] {
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, {{"kept"}, {"transient", false}}, 1, 0, refs);
    batch->origin = {3, 1, 1};
    batch->expect();
    queue_->publish(*batch, refs);
    batch->answered();
    queue_->pump();
    commit();
  };
  send();
  queue_->on_deposed();
  lead(2);
  queue_->expect_from(3, 1, 1);
  send();
  EXPECT_EQ(queue_->stats().ready, 1U) << "sent again, it is there once";
}

TEST_F(ClassicCopyTest, TransientMessagesAreInEveryCopy) {
  lead(1);
  publish({{"a"}, {"b", false}}, 1);
  publish({{"c", false}}, 2);
  EXPECT_FALSE(publisher_.is_settled(2));
  commit();
  EXPECT_TRUE(publisher_.is_settled(1) && publisher_.is_settled(2));
  queue_->on_deposed();
  lead(2);
  EXPECT_EQ(queue_->stats().ready, 3U);
}

TEST_F(ClassicCopyTest, APositionThatAClientKnowsIsNotGivenAgain) {
  lead_alone(1);
  publish({{"lost", false}});
  FakeSink& sink = consume(5);
  queue_->pump();
  ASSERT_EQ(sink.positions(), std::vector<Position>{1});
  queue_->on_deposed();
  lead(2, {{5, 1, 4}});
  publish({"new"});
  commit();
  FakeSink& again = consume(5);
  queue_->pump();
  commit();
  ASSERT_EQ(again.bodies(), Bodies{"new"});
  EXPECT_GT(again.got.front().position, 1U);
  settle(5, {1});
  EXPECT_EQ(queue_->stats().unacked, 1U) << "an acknowledgement of what is lost";
}

TEST_F(ClassicCopyTest, APositionIsNotGivenAgainByALeaderThatHearsNothingOfItsClient) {
  lead_alone(1);
  group_->neighbours = true;
  publish({{"lost", false}});
  FakeSink& sink = consume(5);
  queue_->pump();
  EXPECT_TRUE(sink.got.empty()) << "the disc does not know yet that its position is taken";
  commit();
  ASSERT_EQ(sink.positions(), std::vector<Position>{1});
  const LogIndex records = group_->last;
  for (int i = 0; i < 1'000; ++i) {
    publish({{"lost", false}});
    queue_->pump();
  }
  EXPECT_EQ(sink.got.size(), 1'001U);
  EXPECT_EQ(group_->last, records) << "one record reserves many positions";
  queue_->on_deposed();
  lead_alone(2);
  publish({"confirmed"});
  commit();
  queue_->on_deposed();
  std::vector<Holding> acknowledged;
  for (const Position p : sink.positions()) acknowledged.push_back(Holding::acknowledged(p, 4));
  lead(3, acknowledged);
  EXPECT_EQ(queue_->stats().ready, 1U);
}

TEST_F(ClassicCopyTest, PrioritiesOutliveTheirLeader) {
  settings_.max_priority = 10;
  lead(1);
  publish({{"low", true, 1}, {"high", true, 9}, {"above", false, 200}});
  commit();
  queue_->on_deposed();
  expect_equal();
  limit_turns(kSliceOfWork);
  EXPECT_EQ(lead(2), 1);
  read_ = agreed_;
  FakeSink& sink = consume(5);
  for (int i = 0; i < 8; ++i) commit();  // Each priority has its own watermark.
  EXPECT_EQ(sink.bodies(), (std::vector<std::string>{"above", "high", "low"}));
}

TEST_F(ClassicCopyTest, TheExclusiveConsumerComesBackToANewLeader) {
  lead(1);
  queue_->on_deposed();
  term_ = 2;
  ++applied_;
  group_ = std::make_unique<GroupLog>(applied_);
  queue_ = std::make_unique<Queue>(def_, settings_, host_, *group_, here_.machine.lead(2, applied_),
                                   budget_, options_);
  ASSERT_TRUE(queue_->take_over(
      {}, {.reported = {{0, {.active = 5, .count = 1, .again = 1}}}, .had_consumer = true}));
  ConsumerSpec other;
  other.holder = 6;
  FakeSink sink, own;
  EXPECT_EQ(queue_->subscribe(other, sink), QueueError::exclusive_use);
  ConsumerSpec exclusive;
  exclusive.holder = 5;
  exclusive.exclusive = exclusive.again = true;
  EXPECT_EQ(queue_->subscribe(exclusive, own), QueueError::none);
  EXPECT_EQ(queue_->subscribe(other, sink), QueueError::exclusive_use);
  queue_->release(5);
  EXPECT_EQ(queue_->subscribe(other, sink), QueueError::none);
}

}  // namespace
}  // namespace warren::broker::test
