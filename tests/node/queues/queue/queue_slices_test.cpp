// The long passes of one queue stop when the turn's budget is spent, and go on later.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class QueueSlicesTest : public QueueTest {
 protected:
  static constexpr int kMessages = 2'000;
  static constexpr WorkUnits kSmallSlice = 20 * kMicrosecondOfWork;

  void fill(Kind kind = durable, const QueueSettings& settings = {}) {
    make(kind, settings);
    publish_numbered(0, kMessages);
    run();
  }
  /// Holders 1 and 2 get the messages in turn, and then stop consuming.
  void share_out() {
    consume(1);
    consume(2);
    run();
    queue_->unsubscribe(1);
    queue_->unsubscribe(2);
  }
  void pump_slice() {
    TurnBudget& budget = host_.turn_budget();
    const WorkUnits before = budget.spent();
    budget.grant(kSmallSlice);
    queue_->pump();
    queue_->check_invariants();
    EXPECT_LT(budget.spent() - before, 2 * kSmallSlice);
  }
  void expect_many_slices() {
    int slices = 1;
    for (pump_slice(); queue_->had_its_turn() && slices < kMessages; ++slices) pump_slice();
    EXPECT_GT(slices, 10);
    EXPECT_LT(slices, kMessages);
    host_.turn_budget() = {};
    run();
  }
};

TEST_F(QueueSlicesTest, AnUnusedQueueStaysUntilItsMessagesHaveExpired) {
  settings_.message_ttl_ms = settings_.expires_ms = 100;
  settings_.dead_letter_exchange = "dlx";
  fill(durable, settings_);
  host_.clock.advance(100);
  pump_slice();
  EXPECT_FALSE(queue_->life_is_over());
  expect_many_slices();
  EXPECT_EQ(std::ssize(host_.dead), kMessages);
  EXPECT_TRUE(queue_->life_is_over());
}

TEST_F(QueueSlicesTest, AGetWaitsForALoweredLimit) {
  fill();
  settings_.max_length = 1;
  queue_->apply_settings(settings_);
  host_.turn_budget().grant(0);
  std::string got;
  queue_->get(1, false, [&](const GetResult& result) {
    if (result.delivery) got = result.delivery->message.body();
  });
  expect_many_slices();
  EXPECT_EQ(got, std::to_string(kMessages - 1));
}

TEST_F(QueueSlicesTest, APublisherDoesNotOutrunTheLimit) {
  settings_.max_length = 1;
  make(transient, settings_);
  for (int turn = 0; turn < 20; ++turn) {
    publish_numbered(0, 500);
    host_.turn_budget().grant(kSmallSlice);
    queue_->pump();
    EXPECT_LE(ready(), 500U);
  }
}

TEST_F(QueueSlicesTest, APurgeWaitsForReturnsAndLeavesTheHeldMessages) {
  fill();
  share_out();
  host_.turn_budget().grant(0);
  queue_->release(1);
  std::uint64_t purged = 0;
  queue_->purge({}, [&](Asked<std::uint64_t> answer) { purged = answer.value; });
  expect_many_slices();
  EXPECT_EQ(purged, kMessages / 2U);
  checkpoint();
  crash();
  const FakeSink& sink = consume(3);
  run();
  EXPECT_EQ(sink.positions(), sinks_[1]->positions());
}

TEST_F(QueueSlicesTest, APurgeWhoseCallerLeavesDuringTheReturnsRemovesNothing) {
  fill();
  share_out();
  host_.turn_budget().grant(0);
  queue_->release(1);
  bool is_waiting = true;
  QueueError error = QueueError::none;
  queue_->purge({RequestKind::purge, Requester([&] { return is_waiting; })},
                [&](Asked<std::uint64_t> answer) { error = answer.error; });
  is_waiting = false;
  expect_many_slices();
  EXPECT_EQ(error, QueueError::expired);
  EXPECT_EQ(ready(), kMessages / 2U);
}

TEST_F(QueueSlicesTest, PurgedRetriesAreReleasedInSlices) {
  settings_.retry = RetryWait{1'000, 1'000};
  fill(transient, settings_);
  share_out();
  queue_->release(1);
  queue_->purge({}, [](Asked<std::uint64_t> answer) { EXPECT_EQ(answer.value, kMessages / 2U); });
  expect_many_slices();
  advance(1'000);
  EXPECT_EQ(ready(), 0U);
}

TEST_F(QueueSlicesTest, ReturnsGoBackToTheirPlacesWhenMessageGroupsBegin) {
  def_.type = metadata::QueueType::quorum;
  fill();
  share_out();
  queue_->release(2);
  queue_->release(1);
  run();
  settings_.grouping = Grouping{};
  queue_->apply_settings(settings_);
  expect_many_slices();
  EXPECT_EQ(get(), "0");
  EXPECT_EQ(get(), "1");
}

TEST_F(QueueSlicesTest, DueMessagesLeaveInSlices) {
  settings_.delays = true;
  make(durable, settings_);
  publish_numbered(0, 400);
  sync();
  queue_->pump();  // It logs the decisions.
  sync();
  expect_many_slices();
  EXPECT_EQ(host_.kept.size(), 400U);
}

TEST_F(QueueSlicesTest, APurgeKeepsOnlyTheKeysOfHeldMessages) {
  settings_.deduplicates = true;
  make(durable, settings_);
  std::vector<Message> messages;
  for (std::uint8_t key = 1; key <= 200; ++key) messages.push_back({"m", true, key});
  publish(messages);
  get(1, false);
  queue_->purge({}, [](Asked<std::uint64_t> /*answer*/) {});
  publish(messages);
  run();
  publish(messages);
  EXPECT_EQ(ready(), 199U);
}

TEST_F(QueueSlicesTest, ADeletionLeavesItsIndexToTheHost) {
  fill();
  share_out();
  queue_->release(1);
  const WorkUnits before = host_.turn_budget().spent();
  queue_->on_deleted();
  EXPECT_GT(host_.turn_budget().spent() - before, kSmallSlice);
}

}  // namespace
}  // namespace warren::broker::test
