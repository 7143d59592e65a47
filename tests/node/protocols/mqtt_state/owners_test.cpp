// Client ids and node-local queues of clients that move while nodes are out of reach.
#include <deque>

#include "node/broker/owners/local_owners.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class OwnersTest : public StateCluster {
 protected:
  static std::string queue_of(const std::string& id) { return "mqtt-subscription-" + id + "qos0"; }

  /// Declares and binds the queue of a clean session.
  test::TestClient& subscribe(MemberId at, const std::string& id, std::uint64_t stamp) {
    test::TestClient& client = client_on(at);
    client.session().owner_stamp = stamp;
    const std::string name = queue_of(id);
    client.send(declare_frame(1, name, false, {}, true, false));
    settle();
    amqp::QueueBind bind;
    bind.queue = name;
    bind.exchange = "amq.direct";
    bind.routing_key = id;
    client.send(1, bind);
    settle();
    return client;
  }
  std::unique_ptr<Device> subscriber(MemberId at, const std::string& id) {
    auto device = connect(at, {"/", id});
    subscribe(at, id, device->handle.stamp());
    return device;
  }
  /// The node on which `asked` believes the bound queue of the client to be; 0 = it has none.
  MemberId home(MemberId asked, const std::string& id) {
    const metadata::Catalogue& catalogue = broker(asked).catalogue();
    const metadata::QueueDef* def = catalogue.find_queue("/", queue_of(id));
    return def == nullptr || catalogue.bindings_to("/", def->name, true).empty() ? 0 : def->home;
  }
  std::vector<MemberId> homes(const std::string& id) {
    return {home(1, id), home(2, id), home(3, id)};
  }
  static std::vector<MemberId> all_say(MemberId id) { return {id, id, id}; }

  void cut(MemberId a, MemberId b) {
    part(a, b);
    give_up(a, b);
    give_up(b, a);
  }
  void isolate(MemberId id) {
    for (const MemberId other : {1, 2, 3})
      if (other != id) cut(id, other);
    pass(100);
  }
  void mend(MemberId a, MemberId b) {
    join(a, b);
    settle();
  }
};

TEST_F(OwnersTest, TheOldOwnerYieldsWhicheverNodeItMeetsFirst) {
  for (const MemberId first : {1, 3}) {
    const std::string id = "lamp" + std::to_string(first);
    const auto old = subscriber(2, id), resident = subscriber(2, "resident" + id);
    isolate(2);
    const auto moved = subscriber(3, id);
    mend(2, first);
    EXPECT_EQ(old->displaced, Displaced::taken_over) << "a third node tells it too";
    EXPECT_EQ(home(1, id), 3U);
    mend(2, 4 - first);
    EXPECT_TRUE(moved->is_open() && resident->is_open());
    EXPECT_EQ(homes(id), all_say(3));
    EXPECT_EQ(homes("resident" + id), all_say(2));
  }
}

TEST_F(OwnersTest, ANewerConnectionOnTheCutOffNodeStays) {
  const auto first = subscriber(2, "lamp");
  isolate(2);
  const auto second = subscriber(3, "lamp");
  pass(100);
  const auto back = connect(2, {"/", "lamp"});
  node(2).clients.clear();
  subscribe(2, "lamp", back->handle.stamp());
  run(10'000);
  mend(2, 1);
  mend(2, 3);
  EXPECT_TRUE(back->is_open());
  EXPECT_EQ(second->displaced, Displaced::taken_over);
  EXPECT_EQ(homes("lamp"), all_say(2));
}

TEST_F(OwnersTest, AllClientIdsAreReconciledInSeveralSlices) {
  constexpr int kDevices = 1'500;
  std::deque<std::unique_ptr<Device>> old, moved;
  for (int n = 0; n < kDevices; ++n) old.push_back(dial(2, {"/", std::to_string(n)}));
  settle();
  isolate(2);
  for (int n = 0; n < kDevices; n += 2) moved.push_back(dial(3, {"/", std::to_string(n)}));
  settle();
  const auto open_on_2 = [&] { return sessions_of(broker(2)).connection_count(); };
  join(2, 3);
  while (open_on_2() == kDevices) {
    turn(node(2));
    turn(node(3));
    ASSERT_TRUE(deliver_one());
  }
  EXPECT_GT(open_on_2(), moved.size()) << "the first frame has only a part";
  settle();
  for (int n = 0; n < kDevices; ++n) ASSERT_EQ(old[n]->is_open(), n % 2 == 1) << n;
  EXPECT_EQ(sessions_of(broker(3)).connection_count(), moved.size());
}

TEST_F(OwnersTest, ManyQueuesAreForgottenAndAnnouncedAgain) {
  constexpr int kQueues = 200;
  for (int n = 0; n < kQueues; ++n) subscribe(2, std::to_string(n), 1 + n);
  cut(2, 3);
  run(defaults::kNetTicktimeS * 1000 / 2);
  ASSERT_EQ(home(3, "0"), 2U) << "the member may return";
  run(defaults::kNetTicktimeS * 1000);
  for (int n = 0; n < kQueues; ++n) ASSERT_EQ(home(3, std::to_string(n)), 0U) << n;
  mend(2, 3);
  for (int n = 0; n < kQueues; ++n) ASSERT_EQ(home(3, std::to_string(n)), 2U) << n;
}

TEST_F(OwnersTest, ACutOffNodeWithAFastClockStillHasTheOlderConnection) {
  node(2).env->clock.jump_wall(600'000);
  const auto earlier = connect(2, {"/", "other"});
  isolate(2);
  run(5'000);
  const auto old = connect(2, {"/", "lamp"});
  run(1'000);
  const auto moved = connect(3, {"/", "lamp"});
  mend(2, 3);
  EXPECT_TRUE(moved->is_open());
  EXPECT_EQ(old->displaced, Displaced::taken_over);
}

TEST_F(OwnersTest, ALateNoticeDoesNotCloseANewerConnection) {
  part(2, 3);
  const auto old = dial(2, {"/", "lamp"});
  run(1'000);
  const auto moved = dial(3, {"/", "lamp"});
  run(20'000);
  ASSERT_TRUE(old->is_open() && moved->is_open());
  mend(2, 3);
  EXPECT_TRUE(moved->is_open());
  EXPECT_EQ(old->displaced, Displaced::taken_over);
}

TEST_F(OwnersTest, AWaitingConnectDoesNotTakeTheSessionFromANewerOne) {
  isolate(2);
  env_of(2).is_busy = true;
  const auto old = dial(2, persistent("lamp"));
  run(5'000);
  const auto moved = connect(3, persistent("lamp"));
  env_of(2).work_off_backlog();
  run(10'000);
  EXPECT_EQ(old->displaced, Displaced::taken_over);
  EXPECT_TRUE(moved->is_open());
}

TEST_F(OwnersTest, AConnectThatHasWaitedInItsSocketYieldsToOneThatCameMeanwhile) {
  for (Connect wish : {Connect{"/", "clean"}, persistent("kept")}) {
    const auto live = connect(3, wish);
    run(1'000);
    wish.unread_ms = 3'000;
    const auto abandoned = dial(2, wish);
    run(4'000);
    EXPECT_EQ(abandoned->displaced, Displaced::taken_over);
    EXPECT_FALSE(abandoned->opened);
    EXPECT_TRUE(live->is_open());
    const auto slow = connect(2, wish);
    EXPECT_EQ(live->displaced, Displaced::taken_over);
  }
}

TEST_F(OwnersTest, ADeviceThatHasMovedLeavesNoWillWhenItsOldNodeReturns) {
  const auto old = connect(2, with_will({"/", "lamp"}, "never"));
  isolate(2);
  const auto moved = dial(3, {"/", "lamp"});
  env_of(2).is_busy = true;
  run(5'000);
  ASSERT_TRUE(moved->is_open());
  mend(2, 1);
  mend(2, 3);
  env_of(2).work_off_backlog();
  run(2 * kWillGraceMs);
  EXPECT_EQ(old->displaced, Displaced::taken_over);
  EXPECT_EQ(published(), Bodies{});
  EXPECT_EQ(entries(), 0);
}

TEST_F(OwnersTest, ASilentNodeDelaysOneConnectAndNotTheNextOnes) {
  const auto old = subscriber(2, "lamp");
  part(2, 3);
  pass(100);
  Connect wish{"/", "lamp"};
  wish.queues = {queue_of("lamp")};
  node(3).env->majority = false;
  const auto moved = dial(3, wish);
  run(1'500);
  EXPECT_FALSE(moved->opened) << "the node may answer in a moment";
  run(500);
  ASSERT_TRUE(moved->is_open());
  EXPECT_EQ(subscribe(3, "lamp", moved->handle.stamp()).receive().size(), 2U);
  EXPECT_EQ(home(1, "lamp"), 3U);
  mend(2, 3);
  EXPECT_EQ(homes("lamp"), all_say(3));
  part(2, 3);
  const auto next = dial(3, {"/", "next"});
  settle();
  EXPECT_FALSE(next->opened) << "a node that has answered again is waited for";
}

TEST_F(OwnersTest, AQueueThatWaitedForTheDeletionOfALoggedOneIsAskedForAgain) {
  queue_on(1, queue_of("lamp"));
  const metadata::DeleteQueue discard{"/", queue_of("lamp"), 0};
  for (const MemberId id : {1, 2}) ASSERT_TRUE(broker(id).commit(discard, false));
  const auto device = subscriber(2, "lamp");
  ASSERT_TRUE(broker(3).commit(discard, false));
  run(1'500);
  EXPECT_EQ(homes("lamp"), all_say(2));
}

TEST_F(OwnersTest, AQueueThatAnOldEntryOfTheLogReplacesIsAskedForAgain) {
  const auto device = subscriber(2, "lamp");
  metadata::QueueDef logged;
  logged.vhost = "/";
  logged.name = queue_of("lamp");
  logged.home = 1;
  ASSERT_TRUE(broker(3).commit(metadata::DeclareQueue{logged}, false));
  ASSERT_TRUE(broker(3).commit(metadata::DeleteQueue{"/", logged.name, 0}, false));
  ASSERT_EQ(home(3, "lamp"), 0U);
  run(1'500);
  EXPECT_EQ(homes("lamp"), all_say(2));
}

// An AMQP client may declare an exclusive queue with the name of a session's queue.
TEST_F(OwnersTest, AQueueWithoutAStampYieldsToTheQueueOfASession) {
  isolate(2);
  const auto device = dial(2, {"/", "lamp"});
  run(5'000);
  ASSERT_TRUE(device->is_open());
  subscribe(2, "lamp", device->handle.stamp());
  subscribe(3, "lamp", 0);
  ASSERT_EQ(home(1, "lamp"), 3U);
  mend(2, 1);
  mend(2, 3);
  run(1'500);
  EXPECT_TRUE(device->is_open());
  EXPECT_EQ(homes("lamp"), all_say(2));
}

TEST(OwnerClockTest, StampsRiseAndDoNotRunAheadOfTheTime) {
  ManualClock time;
  OwnerClock one(time), other(time);
  std::uint64_t last = 0;
  for (std::uint64_t n = 0; n < 20'000; ++n) {
    if (n % 20 == 0) time.advance(1);
    const std::uint64_t stamp = (n % 2 == 0 ? one : other).next(n * 7'919);
    ASSERT_GT(stamp, last);
    (n % 2 == 0 ? other : one).observe(last = stamp);
  }
  EXPECT_EQ(static_cast<Millis>(last >> 16U), time.wall_ms());
  one.observe(~std::uint64_t{0});
  EXPECT_EQ(one.now(), last);
}

TEST(MqttEntriesTest, TheStampOfASessionIsAnOptionalLastField) {
  const std::string record = make_record("x", "k", std::string(2, '\0'), "body", nullptr, 1);
  for (const auto& will : {std::optional<Will>(), std::optional(Will{{"t", record, true}, 3})}) {
    const std::string plain = encode(SessionRecord{.will = will});
    const std::string stamped = encode(SessionRecord{.will = will, .stamp = 77});
    EXPECT_TRUE(stamped.starts_with(plain));
    EXPECT_EQ(decode_session(plain)->stamp, 0U);
    EXPECT_EQ(decode_session(stamped)->stamp, 77U);
  }
}

}  // namespace
}  // namespace warren::broker::mqtt_state
