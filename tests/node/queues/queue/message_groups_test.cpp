// A queue with message groups. The first letter of a body is its key, and "-" stands for none.
#include "base/prng.h"
#include "node/queues/queue/keys/key_list.h"
#include "node/queues/queue/keys/key_report.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class MessageGroupsTest : public QueueTest {
 protected:
  static QueueSettings grouped(std::uint32_t window = 1) {
    QueueSettings settings;
    settings.grouping = Grouping{{}, window};
    return settings;
  }
  static Message keyed(const std::string& body, std::uint8_t priority = 0,
                       std::uint64_t expiration_ms = kNoExpiration) {
    return {body, true, priority, expiration_ms, body[0] == '-' ? "" : body.substr(0, 1)};
  }
  void send(const Bodies& bodies) {
    std::vector<Message> messages;
    for (const std::string& body : bodies) messages.push_back(keyed(body));
    publish(messages);
    run();
  }
  void finish(const FakeSink& sink, std::size_t nth, Settle how = Settle::ack) {
    settle(sink.got.at(nth).holder, {sink.got.at(nth).position}, how);
    run();
  }
  LookAheadReport look_ahead() {
    LookAheadReport report;
    EXPECT_TRUE(queue_->browser().report_look_ahead(report));
    return report;
  }
};

TEST_F(MessageGroupsTest, OneMessageOfAKeyIsInWorkAndAFreeKeyGoesToAnybody) {
  for (const Kind kind : {transient, durable, journal}) {
    make(kind, grouped());
    const FakeSink& first = consume(1);
    send({"a1", "a2", "b1", "-1", "-2", "a3"});
    EXPECT_EQ(first.bodies(), (Bodies{"a1", "b1", "-1", "-2"}));
    queue_->unsubscribe(1);
    const FakeSink& second = consume(2);
    run();
    EXPECT_EQ(second.bodies(), Bodies{});
    finish(first, 0);
    EXPECT_EQ(second.bodies(), Bodies{"a2"});
  }
}

TEST_F(MessageGroupsTest, ASuccessorWaitsUntilTheAcknowledgementIsCommitted) {
  make(durable, grouped());
  const FakeSink& sink = consume(1);
  send({"a1", "a2"});
  const int appends = log_->appends;
  settle(1, {sink.got[0].position});
  queue_->pump();
  queue_->pump();
  EXPECT_EQ(sink.bodies(), Bodies{"a1"});
  EXPECT_EQ(log_->appends, appends + 1);
  run();
  crash();
  const FakeSink& next = consume(2);
  run();
  EXPECT_EQ(next.bodies(), Bodies{"a2"});
}

TEST_F(MessageGroupsTest, AnAcknowledgementWithoutASuccessorCausesNoSync) {
  make(durable, grouped());
  const FakeSink& sink = consume(1);
  send({"a1", "b1"});
  const int appends = log_->appends;
  finish(sink, 0);
  EXPECT_EQ(log_->appends, appends);
}

TEST_F(MessageGroupsTest, AWindowGivesOneConsumerSeveralMessagesOfAKey) {
  make(durable, grouped(3));
  const FakeSink &first = consume(1), &second = consume(2);
  send({"a1", "a2", "a3", "a4", "a5"});
  finish(first, 0);
  EXPECT_EQ(first.bodies(), (Bodies{"a1", "a2", "a3", "a4"}));
  EXPECT_EQ(second.bodies(), Bodies{});
  queue_->release(1);
  run();
  EXPECT_EQ(second.bodies(), (Bodies{"a2", "a3", "a4"}));
}

TEST_F(MessageGroupsTest, ADelayedRetryBlocksOnlyItsKeyAcrossACheckpointAndARestart) {
  QueueSettings settings = grouped();
  settings.retry = RetryWait{1000, 1000};
  make(durable, settings);
  const FakeSink& sink = consume(1);
  send({"a1", "a2", "b1"});
  finish(sink, 0, Settle::requeue);
  EXPECT_EQ(sink.bodies(), (Bodies{"a1", "b1"}));
  checkpoint();
  restart();
  const FakeSink& next = consume(2);
  run();
  EXPECT_EQ(next.bodies(), Bodies{"b1"});
  advance(1000);
  finish(next, 1);
  EXPECT_EQ(next.bodies(), (Bodies{"b1", "a1", "a2"}));
}

TEST_F(MessageGroupsTest, AKeyGoesOnWhileItsDeadQueueDebtsForATarget) {
  QueueSettings settings = grouped();
  settings.dead_letter_exchange = "dead";
  settings.dead_letter_at_least_once = true;
  for (const Kind kind : {durable, journal}) {
    make(kind, settings);
    const FakeSink& sink = consume(1);
    send({"a1", "a2"});
    finish(sink, 0, Settle::reject);
    EXPECT_EQ(queue_->dead_letters(), 1U);
    EXPECT_EQ(sink.bodies(), (Bodies{"a1", "a2"}));
  }
}

TEST_F(MessageGroupsTest, AnExpiredMessageBehindTheHeadIsNotDelivered) {
  make(durable, grouped());
  const FakeSink& sink = consume(1);
  publish({keyed("a1"), keyed("a2"), keyed("b1"), keyed("b2", 0, 100), keyed("b3")});
  run();
  advance(100);
  finish(sink, 1);
  EXPECT_EQ(sink.bodies(), (Bodies{"a1", "b1", "b3"}));
  EXPECT_EQ(ready(), 1U);
}

TEST_F(MessageGroupsTest, PrioritiesChooseAmongKeysAndNeverReorderOne) {
  QueueSettings settings = grouped();
  settings.max_priority = 9;
  make(transient, settings);
  send(Bodies(300, "a-early"));
  publish({keyed("a-urgent", 9), keyed("b", 5)});
  EXPECT_EQ(get(), "b");
  EXPECT_EQ(get(), "a-early");
}

TEST_F(MessageGroupsTest, GetSkipsAHeldKeyAndWaitsForTheCommitOfAnAcknowledgement) {
  make(durable, grouped());
  send({"a1", "a2", "b1"});
  EXPECT_EQ(get(1, false), "a1");
  const Position held = got_position_;
  EXPECT_EQ(get(2), "b1");
  EXPECT_EQ(get(2), std::nullopt);
  settle(1, {held});
  EXPECT_EQ(get(2), "a2");
}

TEST_F(MessageGroupsTest, AnIdleConsumerDoesNotLiftTheLengthLimit) {
  QueueSettings settings = grouped();
  settings.max_length = 2;
  for (const Overflow overflow : {Overflow::reject_publish, Overflow::drop_head}) {
    settings.overflow = overflow;
    make(durable, settings);
    consume(1);
    send({"a1"});
    publish({keyed("a2"), keyed("a3"), keyed("a4"), keyed("b1")});
    queue_->pump();
    EXPECT_EQ(ready(), 2U);
  }
}

TEST_F(MessageGroupsTest, APolicyGroupsABacklogAndWaitsForEarlierDeliveries) {
  make(durable);
  const FakeSink &first = consume(1, prefetch(1)), &second = consume(2, prefetch(1));
  send({"a1", "a2", "a3", "a4", "b1"});
  queue_->apply_settings(grouped());
  const FakeSink& third = consume(3);
  queue_->unsubscribe(1);
  queue_->unsubscribe(2);
  finish(first, 0);
  EXPECT_EQ(third.bodies(), Bodies{"b1"});
  finish(second, 0);
  EXPECT_EQ(third.bodies(), (Bodies{"b1", "a3"}));
  queue_->apply_settings({});
  run();
  EXPECT_EQ(third.bodies(), (Bodies{"b1", "a3", "a4"}));
  EXPECT_EQ(host_.message_groups.used(), 0U);
}

TEST_F(MessageGroupsTest, APurgeLeavesAHeldKeyWithItsConsumer) {
  make(durable, grouped());
  const FakeSink& sink = consume(1);
  send({"a1", "a2"});
  queue_->purge({}, [](Asked<std::uint64_t>) {});
  send({"a3", "b1"});
  EXPECT_EQ(sink.bodies(), (Bodies{"a1", "b1"}));
  finish(sink, 0);
  EXPECT_EQ(sink.bodies().back(), "a3");
}

TEST_F(MessageGroupsTest, ABusyKeyWithALongBacklogHoldsUpNoOtherAndItsBodiesStayOnDisc) {
  options_.resident_bytes_max = 1 << 20;
  options_.resident_bytes_min = 64 << 10;
  make(journal, grouped());  // It stores no keys.
  for (int batch = 0; batch < 120; ++batch) send(Bodies(1000, std::string(100, 'a')));
  send({"b1"});
  restart();
  const FakeSink& sink = consume(1);
  run();
  ASSERT_EQ(sink.got.size(), 2U);
  EXPECT_EQ(sink.got[1].body, "b1");
  EXPECT_LE(queue_->stats().bytes_ram, options_.resident_bytes_max);
  EXPECT_GT(host_.message_groups.used(), 120'000U * 64);
}

TEST_F(MessageGroupsTest, TheLookAheadStopsAtItsShareAndNamesTheKey) {
  host_.message_groups.set_share(200 << 10);
  make(transient, grouped());
  const FakeSink& sink = consume(1);
  send({"c1"});
  send(Bodies(3000, "a"));
  send({"b1"});
  const LookAheadReport report = look_ahead();
  EXPECT_TRUE(report.is_full);
  EXPECT_EQ(report.messages + report.unread, 3002U);
  const KeyReport largest = report.largest.value_or(KeyReport());
  EXPECT_EQ(largest.key, "a");
  EXPECT_EQ(largest.consumer.value_or(ConsumerSpec()).tag, "c1");
  EXPECT_LE(host_.message_groups.used(), 110U << 10);
  EXPECT_EQ(sink.got.size(), 2U);
  host_.message_groups.set_share(1 << 20);
  run();
  EXPECT_EQ(sink.bodies().back(), "b1");
}

TEST_F(MessageGroupsTest, ALookAheadKeepsToItsUsualSizeWhenOthersHaveHalfOfTheAccount) {
  host_.message_groups.set_share(200 << 20);
  const MemoryCharge others(host_.message_groups, 100 << 20);
  make(transient, grouped());
  consume(1);
  send(Bodies(140'000, "a"));
  EXPECT_TRUE(look_ahead().is_full);
  EXPECT_GT(look_ahead().messages, 100'000U);
}

TEST_F(MessageGroupsTest, AHeldMessageBeyondTheLookAheadBlocksOnlyItsKey) {
  options_.look_ahead_messages = 10;
  QueueSettings settings;
  settings.max_priority = 1;
  make(durable, settings);
  send({"a1", "b1"});
  send(Bodies(300, "b"));
  publish({keyed("a2", 1)});
  EXPECT_EQ(get(1, false), "a2");
  queue_->apply_settings(grouped());
  const FakeSink& sink = consume(2);
  run();
  EXPECT_EQ(sink.bodies(), Bodies{"b1"});
  queue_->release(1);
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"b1", "a1"}));
}

TEST_F(MessageGroupsTest, MixedPrioritiesThatPassABlockedKeyLeaveNoMemoryBehind) {
  QueueSettings settings = grouped();
  settings.max_priority = 1;
  make(transient, settings);
  send({"a1", "a2"});
  EXPECT_EQ(get(1, false), "a1");
  const FakeSink& sink = consume(2, auto_ack());
  for (int n = 0; n < 10'000; ++n) {
    publish({keyed("b", 1), keyed("c")});
    queue_->pump();
  }
  run();
  EXPECT_EQ(sink.got.size(), 20'000U);
  EXPECT_LT(queue_->stats().memory_bytes, 200U << 10);
}

TEST_F(MessageGroupsTest, TheSearchForAFreeKeyTakesAsManyTurnsAsTheBudgetDemands) {
  for (const WorkUnits slice : {kSliceOfWork / 5, 100 * kSliceOfWork}) {
    make(transient, grouped());
    send(Bodies(10'000, "a"));
    send({"b"});
    const FakeSink& sink = consume(1);
    int turns = 0;
    for (; sink.got.size() < 2 && turns < 100; ++turns) {
      limit_turns(slice);
      const WorkUnits before = host_.turn_budget().spent();
      queue_->pump();
      EXPECT_LT(host_.turn_budget().spent() - before, 2 * slice);
    }
    EXPECT_EQ(sink.bodies(), (Bodies{"a", "b"}));
    EXPECT_EQ(turns == 1, slice > kSliceOfWork);
  }
}

TEST_F(MessageGroupsTest, NoSuccessorPassesAMessageWhoseReturnWaitsForATurn) {
  make(durable, grouped());
  Bodies firsts;
  for (char key = 'A'; key <= 'z'; ++key) {
    firsts.push_back({key, '1'});
    send({firsts.back(), std::string{key, '2'}});
  }
  consume(1);
  run();
  const FakeSink& sink = consume(2);
  limit_turns(1);
  queue_->release(1);
  EXPECT_NE(unacked(), 0U);
  run();
  EXPECT_EQ(sink.bodies(), firsts);
}

TEST_F(MessageGroupsTest, AQueueWithoutConsumersReadsKeysOnlyForAnOperator) {
  make(journal, grouped());  // It stores no keys.
  send({"a1", "a2", "b1"});
  EXPECT_EQ(look_ahead().unread, 3U);
  queue_->browser().read_keys();
  run();
  EXPECT_FALSE(queue_->browser().is_reading_keys());
  EXPECT_EQ(look_ahead().keys, 2U);
  advance(60'000);
  ReviewReads reads;
  static_cast<ServedQueue&>(*queue_).review(reads);
  EXPECT_EQ(host_.message_groups.used(), 0U);
}

class ConsumerChoiceTest : public MessageGroupsTest {
 protected:
  void send_rounds(std::string_view keys, int rounds) {
    Bodies bodies;
    for (int round = 1; round <= rounds; ++round)
      for (const char key : keys) bodies.push_back(key + std::to_string(round));
    send(bodies);
  }
};

TEST_F(ConsumerChoiceTest, AFreeKeyGoesToTheConsumerThatHoldsTheFewest) {
  make(durable, grouped());
  const FakeSink &busy = consume(1), &quick = consume(2), &spare = consume(3, {.priority = -1});
  send_rounds("ab", 4);
  for (std::size_t n = 0; n < 3; ++n) finish(quick, n);
  EXPECT_EQ(busy.bodies(), Bodies{"a1"});
  EXPECT_EQ(quick.bodies(), (Bodies{"b1", "b2", "b3", "b4"}));
  EXPECT_EQ(spare.bodies(), Bodies{});
}

TEST_F(ConsumerChoiceTest, TheRoundRobinEndsAndReturnsWithThePolicy) {
  make(durable);
  const FakeSink& first = consume(1);
  send_rounds("abcde", 1);
  const FakeSink& second = consume(2);
  queue_->apply_settings(grouped());
  send_rounds("fg", 1);
  EXPECT_EQ(second.bodies(), (Bodies{"f1", "g1"}));
  queue_->apply_settings({});
  send_rounds("hi", 1);
  EXPECT_EQ(first.got.size(), 6U);
}

TEST_F(ConsumerChoiceTest, WindowsDrainUntilAnIdleConsumerHasAKey) {
  for (const Kind kind : {transient, durable}) {
    make(kind, grouped(2));
    const FakeSink& first = consume(1);
    send_rounds("ab", 5);
    const FakeSink& second = consume(2);
    for (std::size_t n = 0; n < 3; ++n) finish(first, n);
    EXPECT_EQ(second.bodies(), (Bodies{"a3", "a4"}));
    EXPECT_EQ(first.bodies(), (Bodies{"a1", "b1", "a2", "b2", "b3"}));
  }
}

TEST_F(ConsumerChoiceTest, AWindowFillsAgainWhenTheIdleConsumerLeaves) {
  make(durable, grouped(2));
  const FakeSink& first = consume(1);
  send_rounds("ab", 3);
  consume(2);
  consume(3, {.priority = -1});
  finish(first, 0);
  EXPECT_EQ(first.bodies().back(), "b2");
  queue_->unsubscribe(2);
  run();
  EXPECT_EQ(first.bodies().back(), "a3");
}

TEST_F(ConsumerChoiceTest, AWindowDrainsForAConsumerOfAHigherPriority) {
  make(durable, grouped(2));
  const FakeSink& first = consume(1);
  send_rounds("a", 3);
  const FakeSink& preferred = consume(2, {.priority = 1});
  finish(first, 0);
  finish(first, 1);
  EXPECT_EQ(preferred.bodies(), Bodies{"a3"});
}

TEST_F(ConsumerChoiceTest, AnAcknowledgementDoesNotVisitTheOwnersOfOtherKeys) {
  make(transient, grouped(2));
  const FakeSink& working = consume(1);
  send_rounds("a", 9);
  FakeSink& blocked = consume(2);
  send({"b1", "c1", "d1", "e1", "f1", "g1"});
  blocked.room = 0;
  finish(working, 2);
  send({"b2"});
  blocked.visits = 0;
  finish(working, 0);
  EXPECT_EQ(working.bodies().back(), "a3");
  EXPECT_EQ(blocked.visits, 0U);
  blocked.room = 1;
  queue_->resume(2);
  run();
  EXPECT_EQ(blocked.bodies().back(), "b2");
}

TEST_F(ConsumerChoiceTest, ASuspectedNodeKeepsItsMessagesAndGetsNoMoreUntilItAnswers) {
  for (const QueueSettings& settings : {QueueSettings(), grouped(), grouped(2)}) {
    make(durable, settings);
    const FakeSink &remote = consume(1, {.priority = 1, .node = 7}),
                   &local = consume(2, prefetch(1));
    send({"a1"});
    host_.suspected.members = {7};
    send({"b1", "c1"});
    EXPECT_EQ(remote.bodies(), Bodies{"a1"});
    EXPECT_EQ(local.bodies(), Bodies{"b1"});
    EXPECT_EQ(std::exchange(host_.timer, 0), host_.steady_ms() + 100);
    host_.suspected.members.clear();
    advance(100);
    EXPECT_EQ(remote.bodies(), (Bodies{"a1", "c1"}));
  }
}

TEST_F(ConsumerChoiceTest, ASuspectedNodeIsServedIfNoOtherConsumerMayTakeItsPlace) {
  host_.suspected.members = {7};
  for (const bool single_active : {false, true}) {
    make(durable, {.single_active = single_active});
    const FakeSink& remote = consume(1, {.node = 7});
    consume(2);
    run();
    if (!single_active) queue_->unsubscribe(2);
    send({"a1"});
    EXPECT_EQ(remote.bodies(), Bodies{"a1"});
  }
}

class StoredKeysTest : public MessageGroupsTest {
 protected:
  /// The number of messages whose keys the queue finds while its disc answers no read.
  std::uint64_t found_without_reads() {
    queue_->browser().read_keys();
    for (int turn = 0; turn < 10; ++turn) queue_->pump();
    return look_ahead().messages;
  }
};

TEST_F(StoredKeysTest, ANewLeaderFindsTheKeysInItsCheckpointAndInItsLog) {
  make(durable, grouped());
  const Millis first_arrival = host_.wall_ms();
  send({"a1", "a2", "b1", "-1", "a3"});
  checkpoint();
  advance(1000);
  send({"c1", "b2"});
  restart();
  EXPECT_EQ(found_without_reads(), 7U);
  EXPECT_EQ(look_ahead().largest.value_or(KeyReport()).oldest_arrived_ms, first_arrival);
  const FakeSink& sink = consume(1);
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"a1", "b1", "-1", "c1"}));
}

TEST_F(StoredKeysTest, NoKeysAreStoredWithoutMemory) {
  make(durable, grouped());
  host_.message_groups.set_share(1 << 20);
  const MemoryCharge others(host_.message_groups, 1 << 19);
  send({"a1", "a2", "b1"});
  restart();
  EXPECT_EQ(found_without_reads(), 0U);
  run();
  EXPECT_EQ(look_ahead().keys, 2U);
}

TEST_F(StoredKeysTest, TheKeysOfAnEarlierPolicyAreNotUsed) {
  QueueSettings by_header;
  by_header.grouping = Grouping{{GroupBy::Part::header, "customer"}};
  make(durable, by_header);
  send({"a1", "a2", "b1"});
  settings_ = grouped();
  restart();
  EXPECT_EQ(found_without_reads(), 0U);
  run();
  EXPECT_EQ(look_ahead().keys, 2U);
}

TEST_F(StoredKeysTest, TheListsOfABacklogKeepToTheirPartOfTheAccount) {
  host_.message_groups.set_share(100'000);
  make(durable, grouped());
  for (int n = 0; n < 500; ++n) publish({keyed("a")});
  EXPECT_GT(host_.message_groups.used(), 15'000U);
  EXPECT_LT(host_.message_groups.used(), 25'000U);
}

TEST_F(StoredKeysTest, AListThatIsCutShortOrHasAnotherCountIsIgnored) {
  std::vector<RecordRef> records;
  const auto batch = make_batch(publisher_, {keyed("a"), keyed("b"), keyed("b")}, 0, 77, records);
  const std::string bytes = KeyList::encode({}, *batch->block, records);
  EXPECT_EQ(KeyList::decode(bytes, {}, 3).at(2).key, "b");
  for (const std::uint32_t count : {1, 2, 4})
    EXPECT_TRUE(KeyList::decode(bytes, {}, count).empty());
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_TRUE(KeyList::decode(bytes.substr(0, size), {}, 3).empty());
}

/// Three consumers work on five keys, while the disc and the queue take their turns at random.
class MessageGroupsWalk : public MessageGroupsTest {
 protected:
  void begin(std::uint64_t seed) {
    options_.resident_bytes_max = 2000;
    options_.resident_bytes_min = 200;
    options_.read_ahead_bytes = 1000;
    options_.look_ahead_messages = 20;
    def_.type = seed % 2 == 0 ? metadata::QueueType::quorum : metadata::QueueType::classic;
    def_.level = seed % 4 == 0 ? metadata::CompatLevel::v4_3 : metadata::CompatLevel::v4_2;
    QueueSettings settings = grouped();
    if (seed % 3 == 0) settings.retry = RetryWait{10, 10};
    make(durable, settings);
    keys_.clear();
    subscribe_all();
  }
  void subscribe_all() {
    for (auto& [name, key] : keys_) key.held.reset();
    for (HolderId holder = 1; holder <= 3; ++holder) consume(holder, prefetch(2));
  }
  void step(Prng& random) {
    const auto name = static_cast<char>('a' + random.below(5));
    Key& key = keys_[name];
    const std::uint64_t choice = random.below(100);
    if (choice < 12) {
      const auto priority = static_cast<std::uint8_t>(random.below(9));
      publish({keyed(name + std::to_string(++key.sent), priority)});
      sync();
    } else if (choice < 50) {
      settle_held(key, choice < 42 ? Settle::ack : Settle::requeue);
    } else if (choice < 75) {
      queue_->pump();
    } else if (choice < 85) {
      sync();
    } else if (choice < 98) {
      answer_reads();
      host_.clock.advance(3);
    } else {
      crash();
      subscribe_all();
    }
    check_deliveries();
  }
  void drain() {
    for (int round = 0; round < 500 && ready() + unacked() != 0; ++round) {
      advance(10);
      check_deliveries();
      for (auto& [name, key] : keys_) settle_held(key, Settle::ack);
    }
    for (const auto& [name, key] : keys_) EXPECT_EQ(key.delivered, key.sent) << name;
  }

 private:
  struct Key {
    int sent{0}, delivered{0}, acknowledged{0};
    std::optional<Got> held;
  };

  void settle_held(Key& key, Settle how) {
    if (!key.held) return;
    settle(key.held->holder, {key.held->position}, how);
    if (how == Settle::ack) key.acknowledged = key.delivered;
    key.held.reset();
  }
  void check_deliveries() {
    queue_->check_invariants();
    for (auto sink = sinks_.end() - 3; sink != sinks_.end(); ++sink)
      for (const Got& got : std::exchange((*sink)->got, {})) {
        Key& key = keys_[got.body[0]];
        const int number = std::stoi(got.body.substr(1));
        EXPECT_FALSE(key.held) << got.body;
        EXPECT_TRUE(number == key.delivered ? got.redelivered : number == key.acknowledged + 1)
            << got.body;
        key.delivered = number;
        key.held = got;
      }
  }

  std::map<char, Key> keys_;
};

TEST_F(MessageGroupsWalk, NoKeyEverGoesBackThroughReturnsPagingAndCrashes) {
  for (std::uint64_t seed = 1; seed <= 48 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Prng random(seed);
    begin(seed);
    for (int n = 0; n < 600; ++n) step(random);
    drain();
  }
}

}  // namespace
}  // namespace warren::broker::test
