// Sessions, wills, QoS 2 packet ids and retained messages in a cluster of three brokers.
#include "node/protocols/mqtt/state/saved_state.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

using MqttStateTest = StateCluster;

TEST_F(MqttStateTest, ACleanSessionWritesNothingAndIsStillTakenOver) {
  const std::size_t commands = history_.size();
  const auto first = connect(2, {"/", "a"}), other = connect(2, {"/", "b"});
  const auto second = connect(3, {"/", "a"});
  EXPECT_EQ(first->displaced, Displaced::taken_over);
  EXPECT_TRUE(other->is_open());
  EXPECT_EQ(history_.size(), commands);
}

TEST_F(MqttStateTest, AClientThatReturnsToItsNodeAtOnceCostsOnlyTheEndAndTheClaim) {
  const auto first = connect(2, persistent("a"));
  const std::size_t commands = history_.size();
  env_of(2).is_busy = true;
  first->handle.close(Ending::without_will, std::nullopt);
  const auto second = dial(2, persistent("a"));
  settle();
  env_of(2).work_off_backlog();
  settle();
  ASSERT_TRUE(second->is_open());
  EXPECT_TRUE(present(second));
  EXPECT_EQ(history_.size(), commands + 2);
}

TEST_F(MqttStateTest, OfTwoSimultaneousConnectionsOneStays) {
  for (const Connect& both : {Connect{"/", "clean"}, persistent("kept")}) {
    const auto one = dial(2, both), other = dial(3, both);
    run(4'000);
    EXPECT_NE(one->is_open(), other->is_open()) << both.client_id;
  }
}

TEST_F(MqttStateTest, ASessionIsPresentUntilItExpiresWithItsQueues) {
  Connect wish = persistent("a", 5);
  wish.queues = {"own"};
  EXPECT_FALSE(present(connect(2, wish)));
  queue_on(1, "own");
  run(4'000);
  auto again = connect(3, wish);
  EXPECT_TRUE(present(again));
  run(20'000);
  again->handle.close(Ending::without_will, 2);
  run(1'500);
  EXPECT_NE(broker(2).endpoint("/", "own"), nullptr);
  run(1'500);
  EXPECT_EQ(broker(2).endpoint("/", "own"), nullptr);
  EXPECT_EQ(entries(), 0);
  EXPECT_FALSE(present(connect(2, wish)));
}

TEST_F(MqttStateTest, AnImportedQueueIsASessionAndACleanStartDeletesIt) {
  Connect wish = persistent("a");
  wish.queues = {"own"};
  queue_on(1, "own");
  EXPECT_TRUE(present(connect(2, wish)));
  wish.clean_start = true;
  EXPECT_FALSE(present(connect(3, wish)));
  EXPECT_EQ(broker(1).endpoint("/", "own"), nullptr);
}

constexpr const char* kQueueOfA = "mqtt-subscription-aqos1";

TEST_F(MqttStateTest, TheDeadLettersOfADiscardedSessionStillArrive) {
  metadata::PutCluster cluster;
  cluster.def = {std::string(16, 'c'), "rabbit@n1", {"lasting_transfers"}};
  everywhere(cluster);
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue(""));
  arguments.set("x-dead-letter-routing-key", FieldValue("dead"));
  arguments.set("x-dead-letter-strategy", FieldValue("at-least-once"));
  arguments.set("x-message-ttl", FieldValue(std::int32_t{100}));
  queue_on(1, kQueueOfA, true, arguments);
  publish(client_on(1), kQueueOfA, "expired");
  run(1'000);
  Connect wish = persistent("a");
  wish.queues = {kQueueOfA};
  wish.clean_start = true;
  EXPECT_FALSE(present(connect(2, wish)));
  EXPECT_EQ(broker(1).endpoint("/", kQueueOfA), nullptr);
  queue_on(1, "dead");
  run(10'000);
  EXPECT_EQ(broker(1).queue("/", "dead")->depth().ready, 1U);
}

TEST_F(MqttStateTest, ASessionEndsWhenItsOnlyQueueIsDeleted) {
  Connect wish = persistent("a");
  wish.queues = {kQueueOfA};
  for (const bool connected : {false, true}) {
    auto device = connect(2, wish);
    EXPECT_FALSE(present(device));
    queue_on(1, kQueueOfA);
    if (!connected) device.reset();
    settle();
    everywhere(metadata::DeleteQueue{"/", kQueueOfA});
    device.reset();
    run(1'000);
    EXPECT_EQ(entries(), 0) << connected;
  }
}

TEST_F(MqttStateTest, TheLossOfAQueueIsRememberedAcrossARestartOfAllNodes) {
  Connect wish = persistent("a");
  wish.queues = {kQueueOfA};
  auto device = connect(2, wish);
  queue_on(1, kQueueOfA);
  device.reset();
  settle();
  everywhere(metadata::DeleteQueue{"/", kQueueOfA});
  for (const MemberId id : {1, 2, 3}) crash(id);
  for (const MemberId id : {1, 2, 3}) start(id);
  run(5'000);
  EXPECT_FALSE(present(connect(3, wish)));
  EXPECT_TRUE(present(connect(2, wish)));
}

TEST_F(MqttStateTest, TheLossOfOneOfTwoQueuesIsReportedOnceAlsoAfterARestartOfAllNodes) {
  for (const bool connected : {false, true}) {
    Connect wish = persistent(connected ? "a" : "b");
    const std::string prefix = "mqtt-subscription-" + wish.client_id;
    wish.queues = {prefix + "qos0", prefix + "qos1"};
    auto device = connect(2, wish);
    for (const std::string& name : wish.queues) queue_on(1, name);
    if (!connected) device.reset();
    settle();
    everywhere(metadata::DeleteQueue{"/", wish.queues[0]});
    device.reset();
    settle();
    for (const MemberId id : {1, 2, 3}) crash(id);
    for (const MemberId id : {1, 2, 3}) start(id);
    run(5'000);
    EXPECT_TRUE(connect(3, wish)->handle.is_incomplete()) << connected;
    EXPECT_FALSE(connect(2, wish)->handle.is_incomplete()) << connected;
    EXPECT_NE(broker(1).catalogue().find_queue("/", wish.queues[1]), nullptr);
  }
}

TEST_F(MqttStateTest, ASessionOfAnOlderReleaseIsPresentUntilItsQueueIsDeleted) {
  Connect wish = persistent("a");
  wish.queues = {kQueueOfA};
  const SessionRecord older{
      .expiry_s = 60, .queues = wish.queues, .ends_ms = SessionRecord::kNever};
  const Change store{.vhost = "/",
                     .put = {{.key = session_key("a"), .revision = 1, .value = encode(older)}}};
  everywhere(store);
  EXPECT_TRUE(present(connect(2, wish)));
  settle();
  everywhere(store);
  queue_on(1, kQueueOfA);
  everywhere(metadata::DeleteQueue{"/", kQueueOfA});
  EXPECT_FALSE(present(connect(3, wish)));
}

TEST_F(MqttStateTest, AWaitingDisconnectCancelsTheWillOfAConnectionThatIsTakenOver) {
  const auto first = connect(2, with_will(persistent("a"), "gone"));
  first->handle.note_disconnect(Ending::without_will, 60);
  const auto second = dial(3, persistent("a"));
  run(1'000);
  EXPECT_TRUE(second->is_open());
  EXPECT_EQ(published(), Bodies{});
}

TEST_F(MqttStateTest, AWillFollowsALossAndATakeOverButNoDisconnect) {
  connect(2, with_will({"/", "a"}, "lost"))->handle.close(Ending::with_will);
  EXPECT_EQ(published(), Bodies{"lost"});
  const auto old = connect(2, with_will({"/", "a"}, "taken over"));
  const auto next = connect(3, with_will({"/", "a"}, "never"));
  EXPECT_EQ(published(), Bodies{"taken over"});
  // The client is back on another node before its DISCONNECT has been committed.
  next->handle.close(Ending::without_will);
  const auto last = connect(1, {"/", "a"});
  run(15'000);
  EXPECT_EQ(published(), Bodies{});
  EXPECT_EQ(entries(), 0);
}

TEST_F(MqttStateTest, ADelayedWillWaitsForItsDelayOrTheEndOfItsSession) {
  for (const char* id : {"delay", "resumed", "discarded"})
    connect(2, with_will(persistent(id), id, 6)).reset();
  connect(2, with_will(persistent("expiry", 2), "expiry", 6)).reset();
  run(1'000);
  EXPECT_EQ(published(), Bodies{});
  const auto resumed = connect(3, persistent("resumed")), fresh = connect(3, {"/", "discarded"});
  EXPECT_EQ(published(), Bodies{"discarded"});
  run(2'000);
  EXPECT_EQ(published(), Bodies{"expiry"});
  run(10'000);
  EXPECT_EQ(published(), Bodies{"delay"});
}

TEST_F(MqttStateTest, TheWillsOfADeadNodeGoOutOnceUnlessTheClientIsBack) {
  Connect gone = with_will({"/", "gone"}, "gone");
  gone.will->message.retain = true;
  const auto a = connect(2, gone), b = connect(2, with_will({"/", "back"}, "back"));
  crash(2);
  run(kWillGraceMs - 1'000);
  const auto back = connect(3, {"/", "back"});
  EXPECT_EQ(published(), Bodies{});
  run(3'000);
  EXPECT_EQ(published(), Bodies{"gone"});
  EXPECT_EQ(retained(3, "#"), Bodies{"will=gone"});
  start(2);
  run(2 * kWillGraceMs);
  EXPECT_EQ(published(), Bodies{});
}

TEST_F(MqttStateTest, TheWillsOfASilentNodeWaitForTheGraceUnlessItsProcessHasEnded) {
  const auto silent = connect(2, with_will({"/", "silent"}, "silent"));
  const auto ended = connect(3, with_will({"/", "ended"}, "ended"));
  lose_power(2);
  crash(3);
  run(14'000);
  EXPECT_EQ(published(), Bodies{"ended"});
  run(3'000);
  EXPECT_EQ(published(), Bodies{"silent"});
}

TEST_F(MqttStateTest, ANodeThatRestartsQuicklySendsTheWillsOfItsEarlierRun) {
  const auto device = connect(2, with_will({"/", "a"}, "gone"));
  crash(2);
  start(2);
  run(kWillGraceMs - 1'000);
  EXPECT_EQ(published(), Bodies{});
  run(3'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStateTest, AStoredWillIsCheckedAgainstItsUserWhenItIsDue) {
  std::vector<std::unique_ptr<Device>> devices;
  for (const std::string user : {"kept", "deleted", "revoked"}) {
    metadata::UserDef def;
    def.name = user;
    everywhere(metadata::PutUser{def, true});
    everywhere(metadata::PutPermission{{user, "/", "", ".*", ""}});
    Connect delayed = with_will(persistent(user + "-delayed"), user + "-delayed", 60);
    Connect on_dead_node = with_will({"/", user}, user);
    delayed.will->user = on_dead_node.will->user = user;
    connect(3, delayed).reset();
    devices.push_back(connect(2, on_dead_node));
  }
  crash(2);
  everywhere(metadata::DeleteUser{"deleted"});
  everywhere(metadata::PutTopicPermission{{"revoked", "/", "amq.topic", "^other$", ""}});
  run(2 * kWillGraceMs);
  EXPECT_EQ(published(), Bodies{"kept"});
  start(2);
  run(60'000);
  EXPECT_EQ(published(), Bodies{"kept-delayed"});
}

TEST_F(MqttStateTest, AConnectionWaitsForTheMajorityAndYieldsToANewerOneMeanwhile) {
  std::vector<std::function<void()>> repetitions;
  const auto dial_and_wait = [&](const std::string& id) {
    Connect wanted = persistent(id);
    wanted.waits_after = [&repetitions](const Error&, const std::function<void()>& again) {
      repetitions.push_back(again);
      return true;
    };
    return dial(2, std::move(wanted));
  };
  node(2).env->majority = false;
  const auto staying = dial_and_wait("a"), moving = dial_and_wait("b");
  run(1'000);
  ASSERT_EQ(repetitions.size(), 2U);
  EXPECT_FALSE(staying->opened);
  const auto moved = connect(3, persistent("b"));
  node(2).env->majority = true;
  for (const auto& again : std::exchange(repetitions, {})) again();
  run(1'000);
  EXPECT_TRUE(staying->is_open());
  EXPECT_TRUE(moved->is_open());
  EXPECT_EQ(moving->displaced, Displaced::taken_over);
}

TEST_F(MqttStateTest, ARepeatedClaimDoesNotTakeItsOwnEntryForAPresentSession) {
  std::function<void()> repeat;
  Connect wanted = persistent("a");
  wanted.waits_after = [&repeat](const Error&, const std::function<void()>& again) {
    repeat = again;
    return true;
  };
  env_of(2).is_busy = true;
  const auto device = dial(2, std::move(wanted));
  settle();
  for (auto& proposal : env_of(2).backlog)
    proposal.second = [done = proposal.second](const std::vector<Result<void>>& results) {
      done(std::vector<Result<void>>(results.size(), make_error(Errc::timeout, "no answer")));
    };
  env_of(2).work_off_backlog();
  run(1'000);
  ASSERT_TRUE(repeat);
  ASSERT_EQ(entries(), 1);
  repeat();
  run(1'000);
  ASSERT_TRUE(device->is_open());
  EXPECT_FALSE(present(device));
}

TEST_F(MqttStateTest, ADisconnectWithoutAMajorityIsCommittedLater) {
  const auto device = connect(2, with_will({"/", "a"}, "never"));
  node(2).env->majority = false;
  device->handle.close(Ending::without_will);
  run(2 * kWillGraceMs);
  node(2).env->majority = true;
  run(2 * kWillGraceMs);
  EXPECT_EQ(published(), Bodies{});
  EXPECT_EQ(entries(), 0);
}

TEST_F(MqttStateTest, AReleasedDeliveryIsKnownOnAnotherNodeUntilItIsComplete) {
  const auto first = connect(2, persistent("a"));
  const Released delivery{7, broker(1).endpoint("/", "out")->def().uid, 99};
  first->handle.note_released(delivery, [](const Result<void>& noted) { EXPECT_TRUE(noted); });
  settle();
  crash(2);
  const auto second = connect(3, persistent("a"));
  ASSERT_EQ(second->handle.released().size(), 1U);
  EXPECT_EQ(second->handle.released()[0].position, 99U);
  second->handle.note_completed(delivery, {});
  run(1'000);
  EXPECT_TRUE(second->handle.released().empty());
}

TEST_F(MqttStateTest, ARefusedMessageIsSentAgainOnlyToTheQueueThatRefusedIt) {
  FieldTable full;
  full.set("x-max-length", FieldValue(std::int64_t{1}));
  full.set("x-overflow", FieldValue(std::string("reject-publish")));
  queue_on(1, "full", true, full);
  everywhere(metadata::Bind{{"/", "amq.topic", "full", true, "#", {}}});
  const auto device = connect(2, persistent("a"));
  std::optional<Result<bool>> answer;
  for (const std::uint16_t id : {1, 2}) {
    device->handle.receive(id, message("t", "m"), [&](const Result<bool>& got) { answer = got; });
    settle();
  }
  ASSERT_TRUE(answer && !*answer);
  EXPECT_EQ(answer->error().code, resource_refused);
  EXPECT_EQ(drain(1, "full"), Bodies{"m"});
  device->handle.receive(2, message("t", "m"), [&](const Result<bool>& got) { answer = got; });
  settle();
  EXPECT_TRUE(answer->has_value());
  EXPECT_EQ(drain(1, "full"), Bodies{"m"});
  EXPECT_EQ(published(), (Bodies{"m", "m"}));
}

TEST_F(MqttStateTest, RetainedMessagesAreFoundByWildcardsClearedAndExpired) {
  const auto keep = [&](const StoredMessage& kept) {
    retain(broker(2), "/", kept, [](const Result<void>& result) { EXPECT_TRUE(result); });
    settle();
  };
  for (const char* topic : {"a", "a/", "a/b", "a/b.c", "a/b/c", "ab", "$x/b", "/b"})
    keep(message(topic, "1"));
  keep(message("brief", "1", false, "2000"));
  EXPECT_EQ(retained(3, "a"), Bodies{"a=1"});
  EXPECT_EQ(retained(3, "a/+"), (Bodies{"a/=1", "a/b=1", "a/b.c=1"}));
  EXPECT_EQ(retained(3, "a/#"), (Bodies{"a=1", "a/=1", "a/b=1", "a/b.c=1", "a/b/c=1"}));
  EXPECT_EQ(retained(3, "+/b"), (Bodies{"/b=1", "a/b=1"}));
  EXPECT_EQ(retained(3, "$x/#"), Bodies{"$x/b=1"});
  keep(message("a", ""));
  keep(message("ab", "2"));
  EXPECT_EQ(retained(3, "+"), (Bodies{"ab=2", "brief=1"}));
  run(3'000);
  EXPECT_EQ(retained(3, "+"), Bodies{"ab=2"});
  EXPECT_EQ(entries(), 7);
}

TEST_F(MqttStateTest, TheBudgetRefusesGrowthButNoReplacement) {
  metadata::Catalogue catalogue = broker(1).catalogue();
  const auto change_of = [](const char* key, std::size_t bytes) {
    return Change{.vhost = "/",
                  .put = {{.key = key, .revision = 1, .value = std::string(bytes, 'x')}}};
  };
  ASSERT_TRUE(catalogue.apply(change_of("rsmall", 10)));
  const StateBytes budgets{.retained = 10'000, .sessions = 0};
  EXPECT_EQ(check_budget(catalogue, change_of("rlarge", 9'500), budgets).error().code,
            Errc::exhausted);
  EXPECT_TRUE(check_budget(catalogue, change_of("rsmall", 9'500), budgets));
}

TEST_F(MqttStateTest, ASavedSessionIsRestoredWithoutItsWillAndReplacesNothing) {
  const auto device = connect(2, with_will(persistent("a", 5), "never"));
  const auto saved = saved_entry(*find_entry(broker(1), "/", session_key("a")));
  ASSERT_TRUE(saved);
  EXPECT_TRUE(restoring_change(broker(1), *saved)->put.empty());
  device->handle.close(Ending::without_will, 0);
  run(60'000);
  everywhere(*restoring_change(broker(1), *saved));
  run(4'000);
  EXPECT_EQ(entries(), 1);
  run(2'000);
  EXPECT_EQ(entries(), 0);
  EXPECT_EQ(published(), Bodies{});
  EXPECT_FALSE(restoring_change(broker(1), {{"vhost", "/"}, {"topic", "t"}, {"record", "AAAA"}}));
}

TEST(MqttEntriesTest, AValueThatIsCutAnywhereIsRefused) {
  const std::string record = make_record("x", "k", std::string(2, '\0'), "body", nullptr, 1);
  const std::string value = encode(SessionRecord{5, {"q"}, Will{{"t", record, true}, 3}});
  EXPECT_EQ(decode_session(value)->will->message.view().body(), "body");
  for (std::size_t size = 0; size < value.size(); ++size)
    EXPECT_FALSE(decode_session(value.substr(0, size))) << size;
}

}  // namespace
}  // namespace warren::broker::mqtt_state
