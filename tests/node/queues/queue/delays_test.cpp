// The queue of a delayed exchange: its messages leave it when they are due.
#include "node/queues/queue/delays/stored_route.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class DelaysTest : public QueueTest {
 protected:
  DelaysTest() {
    def_.type = metadata::QueueType::quorum;
    def_.delays = true;
    QueueSettings settings;
    settings.delays = true;
    make(durable, settings);
  }
  void delay(const char* body, std::uint64_t ms) { publish({Message{body, true, 0, ms}}); }
  /// Returns the messages sent since the previous call, and answers for their targets.
  Bodies sent(bool accepted = true) {
    Bodies out;
    for (const auto& k : std::exchange(host_.kept, {})) {
      out.push_back(k.body);
      answer_delayed(k.position, accepted);
    }
    run();
    return out;
  }
};

TEST_F(DelaysTest, MessagesLeaveInTheOrderInWhichTheyAreDue) {
  delay("late", 5'000);
  delay("early", 1'000);
  delay("also early", 1'000);
  run();
  EXPECT_EQ(sent(), Bodies{});
  advance(999);
  EXPECT_EQ(sent(), Bodies{});
  advance(1);
  EXPECT_EQ(sent(), (Bodies{"early", "also early"}));
  advance(4'000);
  EXPECT_EQ(sent(), Bodies{"late"});
  EXPECT_EQ(ready() + unacked(), 0u);
}

class StoredRouteTest : public DelaysTest {
 protected:
  using Targets = std::vector<TargetLines::Target>;

  /// Routes the due messages to `bound`, where only `accepting` takes them. Returns the targets of
  /// the last message.
  Targets attempt(const Targets& bound, TargetLines::Target accepting = 0) {
    using enum TargetLines::Answer;
    TargetLines& lines = *target_lines_of(*queue_);
    std::vector<TargetLines::Stop> route;
    route.reserve(bound.size());
    for (const auto target : bound) route.push_back({target, target});
    Targets targets;
    for (run(); !host_.kept.empty(); run()) {
      for (const auto& kept : std::exchange(host_.kept, {})) {
        targets.clear();
        lines.set_route(kept.position, route, true);
        for (const auto target : bound) {
          const auto verdict = lines.offer(kept.position, target, host_.steady_ms());
          if (verdict != TargetLines::Verdict::skip) targets.push_back(target);
          if (verdict == TargetLines::Verdict::send)
            lines.on_answer(kept.position, target, target == accepting ? accepted : refused,
                            host_.steady_ms());
        }
        queue_->on_dead_letter(kept.position, targets.empty());
      }
    }
    return targets;
  }
};

TEST_F(StoredRouteTest, ACheckpointKeepsTheRoutesOfALongLine) {
  for (std::size_t n = 0; n <= codec::kReturnedWithHeadersMax; n += 500)
    publish(std::vector<Message>(500, {"m", true, 0, 0}));
  ASSERT_EQ(attempt({1, 2}, 1), (Targets{1, 2}));
  checkpoint();
  restart();
  EXPECT_EQ(attempt({1, 2, 3}), Targets{2});
}

TEST_F(StoredRouteTest, TheNextLeaderStartsOverOnlyIfNoQueueHasTheMessage) {
  delay("m", 0);
  attempt({1});
  restart();
  EXPECT_EQ(attempt({2, 3}, 2), (Targets{2, 3}));
  restart();
  EXPECT_EQ(attempt({2, 4}), Targets{});
}

TEST_F(StoredRouteTest, ARouteToThousandsOfQueuesOutlastsARestartAndACheckpoint) {
  Targets many;
  while (many.size() < 2'000) many.push_back(many.size() + 2);
  delay("m", 0);
  ASSERT_EQ(attempt(many), many);
  restart();
  checkpoint();
  restart();
  EXPECT_EQ(attempt({1, 2, 2'001}), (Targets{2, 2'001}));
}

TEST(UnsharedRouteTest, WithoutTheFeatureFlagARouteHasTheFormAndTheLimitOfRelease080) {
  const std::string route = StoredRoute{true, {{1, 1}}}.encode();
  codec::Returns mark;
  set_route_in(mark, route, false);
  EXPECT_TRUE(mark.headers == route && !mark.route);
  set_route_in(mark, route + std::string(kAddedHeadersBytesMax, 'x'), false);
  EXPECT_TRUE(mark.headers == StoredRoute::kMark && !mark.route);
  set_route_in(mark, route, true);
  EXPECT_EQ(route_in(mark), route);
}

TEST_F(DelaysTest, AfterARestartWhatIsOverdueLeavesInOrder) {
  for (int i = 0; i < 100; ++i)
    delay(std::to_string(i).c_str(), static_cast<std::uint64_t>(1'000 - i));
  delay("not yet", 10'000);
  sync();
  crash();
  host_.clock.advance(2'000);
  run();
  Bodies all;
  for (Bodies some = sent(); !some.empty(); some = sent())
    all.insert(all.end(), some.begin(), some.end());
  ASSERT_EQ(all.size(), 100u);
  EXPECT_EQ(all.front(), "99");
  EXPECT_EQ(all.back(), "0");
  restart();
  run();
  EXPECT_EQ(sent(), Bodies{}) << "what has left does not come back";
  advance(8'000);
  EXPECT_EQ(sent(), Bodies{"not yet"});
}

TEST_F(DelaysTest, ALossBeforeTheAnswerSendsAgain) {
  delay("a", 10);
  sync();
  advance(10);
  EXPECT_EQ(host_.kept.size(), 1u);
  host_.kept.clear();
  crash();
  run();
  EXPECT_EQ(sent(), Bodies{"a"});
}

TEST_F(DelaysTest, ARefusedMessageIsSentAgainLater) {
  delay("a", 10);
  advance(10);
  EXPECT_EQ(sent(false), Bodies{"a"});
  EXPECT_EQ(sent(), Bodies{}) << "not at once";
  EXPECT_EQ(unacked(), 1u);
  advance(1'000);
  EXPECT_EQ(sent(), Bodies{"a"});
  EXPECT_EQ(ready() + unacked(), 0u);
}

TEST_F(DelaysTest, AWindowIsUnderWayAndTheRestFollows) {
  std::vector<Message> messages;
  messages.reserve(4'200);
  for (int i = 0; i < 4'200; ++i) messages.push_back({std::to_string(i), true, 0, 10});
  publish(messages);
  run();
  advance(10);
  std::size_t all = 0;
  for (;;) {
    const std::size_t now = sent().size();
    EXPECT_LE(now, Transfers::kKept);
    if (now == 0) break;
    all += now;
  }
  EXPECT_EQ(all, 4'200u);
}

TEST_F(DelaysTest, MessageKeepsItsBodyAfterEarlierMessagesLeave) {
  for (int i = 1; i <= 200; ++i)
    delay(std::to_string(i).c_str(), static_cast<std::uint64_t>(i) * 25);
  run();
  for (int i = 1; i <= 200; ++i) {
    advance(25);
    ASSERT_EQ(sent(), Bodies{std::to_string(i)});
  }
}

TEST_F(DelaysTest, AClockThatWasSetIsNoticed) {
  delay("a", 3'600'000);
  run();
  host_.clock.jump_wall(3'600'000);
  advance(10'000);
  EXPECT_EQ(sent(), Bodies{"a"});
}

TEST_F(DelaysTest, BodiesThatLeftMemoryAreReadWhenTheyAreDue) {
  options_.resident_bytes_min = 1'000;
  const std::string large(500, 'x');
  for (int i = 0; i < 100; ++i)
    delay((large + std::to_string(i)).c_str(), static_cast<std::uint64_t>(1'000 + i % 7));
  run();
  EXPECT_LT(queue_->stats().bytes_ram, 10'000u);
  advance(1'100);
  std::size_t all = 0;
  for (std::size_t now = sent().size(); now != 0; now = sent().size()) all += now;
  EXPECT_EQ(all, 100u);
}

}  // namespace
}  // namespace warren::broker::test
