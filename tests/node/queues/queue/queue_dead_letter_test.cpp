// Dead letters that a queue keeps until they have arrived.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class QueueDeadLetters : public QueueTest {
 protected:
  Queue& make_kept(std::optional<std::int64_t> ttl = {}) {
    def_.type = metadata::QueueType::quorum;
    QueueSettings s;
    s.dead_letter_exchange = "dlx";
    s.overflow = Overflow::reject_publish;
    s.dead_letter_at_least_once = true;
    s.message_ttl_ms = ttl;
    return make(durable, s);
  }
  void answer(bool accepted) {
    const auto kept = std::exchange(host_.kept, {});
    for (const auto& k : kept) queue_->on_dead_letter(k.position, accepted);
    run();
  }
  std::vector<std::string> kept_bodies() const {
    std::vector<std::string> out;
    for (const auto& k : host_.kept) out.push_back(k.body);
    return out;
  }
  void reject_all(FakeSink& sink) { settle(1, sink.positions(), Settle::reject); }
  void take_and_reject() {
    FakeSink& sink = consume(1);
    run();
    reject_all(sink);
    run();
  }
};

TEST_F(QueueDeadLetters, EqualSettingsWakeOnlyAQueueWhoseTargetsMayHaveChanged) {
  const auto is_woken_by_equal_settings = [this](Queue& queue) {
    run();
    host_.pumps_wanted = 0;
    queue.apply_settings(queue.settings());
    return host_.pumps_wanted != 0;
  };
  EXPECT_FALSE(is_woken_by_equal_settings(make(durable, {})));
  EXPECT_TRUE(is_woken_by_equal_settings(make_kept()));
}

/// An auto-delete queue has lost its consumer, and still has a dead letter.
class LingeringQueueTest : public QueueDeadLetters {
 protected:
  void SetUp() override {
    def_.auto_delete = true;
    QueueSettings settings;
    settings.dead_letter_exchange = "dlx";
    settings.dead_letter_at_least_once = true;
    make(durable, settings);
    publish({"rejected"});
    take_and_reject();
    queue_->unsubscribe(1);
    run();
    ASSERT_EQ(queue_->dead_letters(), 1U);
    ASSERT_TRUE(is_marked());
    ASSERT_TRUE(queue_->life_is_over());
  }
  bool is_marked() const { return static_cast<const ServedQueue&>(*queue_).remembers_consumer(); }
  /// The node of the former consumer reports it, and the wait for reconnecting clients passes.
  void change_leader() {
    reports_.had_consumer = true;
    restart();
    run();
    advance(20'000);
  }
};

TEST_F(LingeringQueueTest, ADeclarationDuringAHoldKeepsItUnderTheNextLeader) {
  host_.has_holds = true;
  queue_->touched();
  EXPECT_FALSE(queue_->life_is_over());
  change_leader();
  EXPECT_FALSE(is_marked());
  EXPECT_FALSE(queue_->life_is_over());
}

TEST_F(LingeringQueueTest, ADeclarationKeepsItWhileHeldLettersLeaveUntilItHasHadAnotherConsumer) {
  host_.has_held_letters = true;
  queue_->touched();
  answer(true);
  EXPECT_FALSE(queue_->life_is_over());
  consume(2);
  run();
  queue_->unsubscribe(2);
  EXPECT_TRUE(is_marked());
  EXPECT_TRUE(queue_->life_is_over());
}

TEST_F(LingeringQueueTest, ADeclarationWithoutAHoldDoesNotKeepIt) {
  queue_->touched();
  EXPECT_TRUE(queue_->life_is_over());
  change_leader();
  EXPECT_TRUE(queue_->life_is_over());
}

TEST_F(QueueDeadLetters, DLX07_StaysUntilItHasArrived) {
  make_kept();
  publish({"a", "b"});
  take_and_reject();
  EXPECT_EQ(kept_bodies(), (Bodies{"a", "b"}));
  EXPECT_EQ(host_.kept[0].reason, DeathReason::rejected);
  EXPECT_TRUE(host_.dead.empty());
  EXPECT_EQ(unacked(), 2u);
  EXPECT_EQ(ready(), 0u) << "nobody gets it meanwhile";
  EXPECT_EQ(queue_->stats().counters.kept[DeathReason::rejected], 2u);
  EXPECT_EQ(queue_->stats().counters.died(), 0u) << "they have not left";
  queue_->check_invariants();
  answer(true);
  EXPECT_EQ(unacked(), 0u);
  EXPECT_EQ(queue_->stats().counters.kept[DeathReason::rejected], 2u);
  EXPECT_EQ(queue_->stats().counters.died(), 2u);
  EXPECT_EQ(queue_->stats().persistent, 0u);
  restart();
  EXPECT_EQ(ready(), 0u);
}

TEST_F(QueueDeadLetters, DLX07_IsTriedAgainFromItsPlace) {
  make_kept();
  publish({"a"});
  take_and_reject();
  answer(false);
  EXPECT_TRUE(host_.kept.empty()) << "not at once";
  EXPECT_EQ(unacked(), 1u);
  advance(1'000);
  ASSERT_EQ(kept_bodies(), Bodies{"a"});
  answer(true);
  EXPECT_EQ(unacked(), 0u);
}

TEST_F(QueueDeadLetters, DLX07_ACrashBeforeTheAnswerLosesNothing) {
  make_kept();
  publish({"a"});
  sync();
  take_and_reject();
  EXPECT_EQ(host_.kept.size(), 1u);
  crash();
  EXPECT_EQ(queue_->dead_letters(), 1u);
  queue_->on_dead_letter(1, true);  // of the former life: asked for nothing
  run();
  EXPECT_EQ(kept_bodies(), (std::vector<std::string>{"a", "a"}));
}

TEST_F(QueueDeadLetters, DLX07_ExpiredOnes) {
  make_kept(100);
  publish({"a", "b"});
  run();
  advance(100);
  EXPECT_EQ(kept_bodies(), (Bodies{"a", "b"}));
  EXPECT_EQ(ready(), 0u);
  EXPECT_EQ(unacked(), 2u);
  queue_->check_invariants();
  answer(true);
  EXPECT_EQ(unacked(), 0u);
  EXPECT_EQ(queue_->stats().counters.kept[DeathReason::expired], 2u);
  EXPECT_EQ(queue_->stats().persistent, 0u);
}

TEST_F(QueueDeadLetters, DLX08_AWindowIsUnderWay) {
  make_kept(100);
  publish_numbered(0, 100);
  run();
  advance(100);
  EXPECT_EQ(host_.kept.size(), 32u);
  std::size_t seen = 0;
  while (!host_.kept.empty()) {
    EXPECT_LE(host_.kept.size(), 32u);
    seen += host_.kept.size();
    answer(true);
    queue_->check_invariants();
  }
  EXPECT_EQ(seen, 100u);
  EXPECT_EQ(unacked(), 0u);
}

TEST_F(QueueDeadLetters, DLX08_WhoFailsDoesNotHoldUpOthers) {
  make_kept(100);
  publish_numbered(0, 100);
  run();
  advance(100);
  ASSERT_EQ(host_.kept.size(), 32u);
  answer(false);  // the oldest cannot go now
  ASSERT_EQ(host_.kept.size(), 32u);
  EXPECT_EQ(host_.kept.front().body, "32");
  answer(true);
  answer(true);
  answer(true);
  EXPECT_EQ(unacked(), 32u);
  queue_->check_invariants();
  advance(1'000);
  EXPECT_EQ(host_.kept.size(), 32u);
  answer(true);
  EXPECT_EQ(unacked(), 0u);
}

TEST_F(QueueDeadLetters, QUE14_KeptOnesCountTowardsTheLimit) {
  make_kept();
  QueueSettings s = settings_;
  s.max_length = 2;
  queue_->apply_settings(s);
  publish({"a", "b"});
  FakeSink& sink = consume(1);
  run();
  queue_->unsubscribe(1);
  reject_all(sink);
  run();
  publish({{"c"}}, 7);
  EXPECT_EQ(publisher_.rejected[7], (std::vector<std::uint32_t>{0}));
  answer(true);
  publish({{"d"}}, 8);
  EXPECT_TRUE(publisher_.rejected[8].empty());
}

TEST_F(QueueDeadLetters, QUE21_APolicyMayBeginIt) {
  make_kept();
  QueueSettings off = settings_, on = settings_;
  off.dead_letter_at_least_once = false;
  queue_->apply_settings(off);
  options_.resident_bytes_max = options_.resident_bytes_min = 0;
  publish({"a"});
  FakeSink& sink = consume(1);
  run();
  log_->reads.clear();
  reject_all(sink);  // its body may have to be read first
  queue_->apply_settings(on);
  run();
  run();
  EXPECT_EQ(host_.kept.size() + host_.dead.size(), 1u);
}

TEST_F(QueueDeadLetters, QUE21_APolicyMayEndIt) {
  make_kept();
  publish({"a", "b"});
  take_and_reject();
  queue_->on_dead_letter(host_.kept[0].position, false);
  QueueSettings s = settings_;
  s.dead_letter_at_least_once = false;
  queue_->apply_settings(s);
  run();
  EXPECT_EQ(host_.dead, (std::vector<Dead>{{"a", DeathReason::rejected}})) << "the other one is under way";
  queue_->on_dead_letter(host_.kept[1].position, true);
  run();
  EXPECT_EQ(unacked(), 0u);
}

TEST_F(QueueDeadLetters, DLX07_ManyWithoutATargetTakeLittleMemory) {
  constexpr int kMessages = 4'000;
  make_kept(100);
  for (int from = 0; from < kMessages; from += 500) publish_numbered(from, 500);
  run();
  advance(100);
  const auto answer_all = [this](bool accepted) {
    std::set<std::string> seen;
    while (!host_.kept.empty()) {
      for (const auto& k : std::exchange(host_.kept, {})) {
        EXPECT_TRUE(seen.insert(k.body).second) << k.body << " came twice in one round";
        queue_->on_dead_letter(k.position, accepted);
      }
      run();
    }
    return seen.size();
  };
  EXPECT_EQ(answer_all(false), std::size_t{kMessages}) << "each one is tried";
  EXPECT_EQ(unacked(), std::uint64_t{kMessages});
  const QueueStats stats = queue_->stats();
  EXPECT_LT(stats.memory_bytes - stats.bytes_ram, 100'000U) << "one by one they take 130 bytes each";
  publish({"purged"});
  queue_->purge({}, [](Asked<std::uint64_t> removed) { EXPECT_EQ(removed.value, 1U); });
  run();
  advance(1'000);
  EXPECT_EQ(answer_all(true), std::size_t{kMessages}) << "each one is tried again";
  EXPECT_EQ(unacked(), 0U);
  EXPECT_EQ(queue_->stats().unacked_bytes + queue_->stats().persistent_bytes, 0U);
  EXPECT_EQ(queue_->stats().counters.kept[DeathReason::expired], std::uint64_t{kMessages});
  restart();
  EXPECT_EQ(ready(), 0U);
}

TEST_F(QueueDeadLetters, QUE21_KeptOnesDoNotEmptyAQueueThatDropsItsHead) {
  QueueSettings s;
  s.dead_letter_exchange = "dlx";
  s.dead_letter_at_least_once = true;
  s.max_length = 2;
  make(durable, s);
  publish({"a", "b", "c", "d"});
  run();
  EXPECT_EQ(kept_bodies(), (Bodies{"a", "b"}));
  EXPECT_EQ(ready(), 2U);
}

TEST_F(QueueDeadLetters, DLX07_ACrashDoublesADeadLetterOfTheDefaultStrategy) {
  host_.awaits = true;
  for (const Kind kind : {durable, journal}) {
    QueueSettings s;
    s.dead_letter_exchange = "dlx";
    s.message_ttl_ms = 100;
    make(kind, s);
    publish({"a", "b"});
    run();
    advance(100);
    ASSERT_EQ(kept_bodies(), (Bodies{"a", "b"}));
    EXPECT_EQ(queue_->stats().counters.dead_lettered[DeathReason::expired], 2U);
    queue_->on_dead_letter(std::exchange(host_.kept, {}).front().position, true);
    checkpoint();
    run();
    crash();
    run();
    EXPECT_EQ(kept_bodies(), Bodies{"b"});
    answer(true);
    EXPECT_EQ(queue_->stats().counters.died(), 1U);
    restart();
    EXPECT_EQ(ready(), 0U);
  }
}

TEST_F(QueueDeadLetters, ATransientQueueRepeatsALetterWithItsNumber) {
  host_.awaits = host_.is_in_cluster = true;
  QueueSettings s;
  s.dead_letter_exchange = "dlx";
  make(transient, s);
  publish({"a"});
  take_and_reject();
  const TransferId first = std::exchange(host_.last_number, {});
  ASSERT_TRUE(first);
  answer(false);
  advance(1'000);
  EXPECT_EQ(host_.last_number, first);
  answer(true);
  queue_->pump();  // A number ends in the turn after its removal.
  EXPECT_FALSE(outbox_of(*queue_)->numbers().is_open(first));
  EXPECT_EQ(unacked(), 0U);
}

TEST_F(QueueDeadLetters, AHandOverWaitsForTheLettersUnderWayAndPausesTheOthers) {
  make_kept(100);
  publish_numbered(0, 40);
  run();
  advance(100);
  EXPECT_TRUE(awaits_dead_letters(*queue_));
  answer(true);
  EXPECT_FALSE(awaits_dead_letters(*queue_));
  EXPECT_TRUE(host_.kept.empty());
  EXPECT_EQ(host_.timer, host_.steady_ms() + 1'500);
  advance(1'500);
  EXPECT_EQ(host_.kept.size(), 8U) << "the hand-over has failed";
  EXPECT_FALSE(awaits_dead_letters(*queue_)) << "a silent target cannot prevent it";
}

TEST_F(QueueDeadLetters, DeletedMeanwhile) {
  make_kept();
  publish({"a"});
  take_and_reject();
  const Position position = host_.kept.at(0).position;
  queue_->on_deleted();
  queue_->on_dead_letter(position, false);
  advance(60'000);
  EXPECT_EQ(host_.kept.size(), 1u) << "not sent again";
}

}  // namespace
}  // namespace warren::broker::test
