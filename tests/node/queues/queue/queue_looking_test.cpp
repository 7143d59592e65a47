// Inspecting and removing messages anywhere in the queue.
#include "base/prng.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class QueueLooking : public QueueTest {
 protected:
  /// All that wait, as look() shows them; what is on disc is read on the way.
  std::vector<Got> look() {
    std::vector<Got> out;
    for (Position from = 1;;) {
      const auto looked = queue_->look(from, [&](const Delivery& d) {
        out.push_back(
            {d.holder, d.position, std::string(d.message.body()), d.redelivered, d.delivery_count});
        from = d.position + 1;
      });
      if (looked == Peeked::none) return out;
      if (looked == Peeked::reading) run();
    }
  }
  Bodies looked() {
    Bodies out;
    for (const Got& got : look()) out.push_back(got.body);
    return out;
  }
  /// Takes the message with this body; false when it does not wait.
  bool take(HolderId holder, const std::string& body) {
    for (const Got& got : look()) {
      if (got.body != body) continue;
      for (;;) {
        const auto took = queue_->browser().take(holder, got.position, [&](const Delivery& d) {
          EXPECT_EQ(d.message.body(), body);
          taken_ = d.position;
        });
        if (took != Peeked::reading) return took == Peeked::shown;
        run();
      }
    }
    return false;
  }
  Position taken_{0};
};

TEST_F(QueueLooking, ChangesNothing) {
  make(durable);
  publish({"a", "b", "c", "d"});
  FakeSink& sink = consume(1, prefetch(1));
  run();
  settle(1, {sink.got[0].position}, Settle::requeue);
  run();
  const QueueStats before = queue_->stats();
  EXPECT_EQ(looked(), (Bodies{"b", "c", "d"}));
  const QueueStats after = queue_->stats();
  EXPECT_EQ(after.ready, before.ready);
  EXPECT_EQ(after.counters.get + after.counters.deliver,
            before.counters.get + before.counters.deliver);
  const auto held = queue_->browser().held_from(1, 10);
  ASSERT_EQ(held.size(), 1u);
  ASSERT_NE(held[0].consumer, nullptr);
  EXPECT_EQ(held[0].consumer->tag, "c1");
  std::string body;
  EXPECT_EQ(
      queue_->browser().look_at_held(held[0], [&](const Delivery& d) { body = d.message.body(); }),
      Peeked::shown);
  EXPECT_EQ(body, "a");
  settle(1, {held[0].position});
  EXPECT_EQ(queue_->browser().look_at_held(held[0], [](const Delivery&) {}), Peeked::none);
}

TEST_F(QueueLooking, TakesOutOfTheMiddle) {
  make(durable);
  publish({"a", "b", "c", "d", "e"});
  run();
  ASSERT_TRUE(take(7, "c"));
  EXPECT_EQ(looked(), (Bodies{"a", "b", "d", "e"}));
  settle(7, {taken_});
  ASSERT_TRUE(take(7, "b"));
  settle(7, {taken_}, Settle::unseen);
  EXPECT_FALSE(take(7, "c"));
  run();
  queue_->check_invariants();
  restart();
  EXPECT_EQ(looked(), (Bodies{"a", "b", "d", "e"}));
  FakeSink& sink = consume(1, auto_ack());
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b", "d", "e"}));
}

TEST_F(QueueLooking, WhatWasTakenAndNotSettledComesBack) {
  make(durable);
  publish({"a", "b", "c"});
  run();
  ASSERT_TRUE(take(7, "b"));
  sync();
  crash();
  EXPECT_EQ(looked(), (Bodies{"a", "b", "c"}));
}

using Place = std::pair<int, Position>;  // the higher level first

/// Order, counts and lookups of an index against a sorted set of what waits.
void check_against(const ReadyIndex& index, const std::set<Place>& waiting, Prng& rng,
                   bool in_order) {
  index.check_invariants();
  ASSERT_EQ(index.count(), waiting.size());
  std::set<Place> listed;
  index.each([&](unsigned level, const Range& r, bool) {
    for (Position p = r.first; p < r.end; ++p) listed.insert({-static_cast<int>(level), p});
  });
  ASSERT_EQ(listed, waiting);
  const Position from = rng.below(60);
  Position next = 0;
  for (const auto& [level, p] : waiting)
    if (p >= from && (next == 0 || p < next)) next = p;
  const auto found = index.next_from(from);
  ASSERT_EQ(found ? found->first : 0, next);
  std::set<Position> between;
  index.each_in(from, from + 20, [&](const Range& r) {
    for (Position p = r.first; p < r.end; ++p) between.insert(p);
  });
  for (const auto& [level, p] : waiting)
    ASSERT_EQ(between.contains(p), p >= from && p < from + 20) << p;
  if (waiting.empty() || !in_order) return;
  ASSERT_EQ(index.head().first, waiting.begin()->second);
  const std::uint64_t n = 1 + rng.below(waiting.size());
  ASSERT_EQ(index.nth(n).first, std::next(waiting.begin(), static_cast<long>(n) - 1)->second);
}

TEST(ReadyIndexTest, WhatCameBackGoesBeforeWhatAnotherLeaderHad) {
  ReadyIndex index(1, true);
  index.recover(0, {1, 4});
  index.push(0, 4, 7);
  index.consume(index.head(), 2);  // 1 and 2
  index.put_back(0, 2);
  index.put_back(0, 1);
  std::vector<Position> order;
  for (std::uint64_t n = 1; n <= index.count(); ++n) order.push_back(index.nth(n).first);
  EXPECT_EQ(order, (std::vector<Position>{2, 1, 3, 4, 5, 6}));
  while (!index.empty()) {
    EXPECT_EQ(index.head().first, order.front());
    EXPECT_EQ(index.head().returned, order.front() < 4);
    order.erase(order.begin());
    index.consume(index.head(), 1);
    index.check_invariants();
  }
}

TEST(ReadyIndexTest, AgreesWithASetOfPlaces) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Prng rng(seed);
    const unsigned levels = seed % 3 == 0 ? 3 : 1;
    const bool returns_first = seed % 4 == 1;
    ReadyIndex index(levels, returns_first);
    std::set<Place> waiting, away;
    Position next = 1;
    for (int i = 0; i < 300 && !testing::Test::HasFatalFailure(); ++i) {
      const auto dice = rng.below(10);
      if (dice < 3) {
        const auto level = static_cast<unsigned>(rng.below(levels));
        const Position end = next + 1 + rng.below(4);
        index.push(level, next, end);
        for (; next < end; ++next) waiting.insert({-static_cast<int>(level), next});
      } else if (dice < 5 && !waiting.empty()) {
        const auto head = index.head();
        const std::uint64_t n = 1 + rng.below(head.end - head.first);
        index.consume(head, n);
        for (Position p = head.first; p < head.first + n; ++p) {
          const Place place{-static_cast<int>(head.level), p};
          ASSERT_EQ(waiting.erase(place), 1u) << p;
          away.insert(place);
        }
      } else if (dice < 8 && !waiting.empty()) {
        const auto at = index.next_from(rng.below(next));
        if (!at) continue;
        index.take(*at);
        const Place place{-static_cast<int>(at->level), at->first};
        ASSERT_EQ(waiting.erase(place), 1u) << at->first;
        away.insert(place);
      } else if (!away.empty()) {
        const auto back = std::next(away.begin(), static_cast<long>(rng.below(away.size())));
        index.put_back(static_cast<unsigned>(-back->first), back->second);
        waiting.insert(*back);
        away.erase(back);
      }
      check_against(index, waiting, rng, !returns_first);
    }
  }
}

}  // namespace
}  // namespace warren::broker::test
