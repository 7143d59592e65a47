#include "node/net/background_tasks.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <vector>

#include "node/stats/ranking.h"

namespace warren::server {
namespace {

/// A loop that runs one posted handler at a time.
struct Desk {
  std::deque<std::function<void()>> posted;
  LongTurns turns;
  BackgroundTasks background_tasks{
      [this](std::function<void()> work) { posted.push_back(std::move(work)); }, turns};

  bool run_one() {
    if (posted.empty()) return false;
    auto work = std::move(posted.front());
    posted.pop_front();
    work();
    return true;
  }
};

void spin(std::chrono::microseconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) continue;
}

TEST(BackgroundTasks, LetTheLoopInBetweenSlices) {
  Desk desk;
  int steps = 0, others = 0;
  desk.background_tasks.add("long", [&] {
    spin(BackgroundTasks::kSlice / 4);
    return ++steps < 40;
  });
  EXPECT_EQ(steps, 0);  // never at once
  while (desk.run_one()) {
    ++others;
    ASSERT_LE(desk.posted.size(), 1U);  // one slice at a time, whatever waits
  }
  EXPECT_EQ(steps, 40);
  EXPECT_GE(others, 10);  // a slice has room for four such steps
  EXPECT_EQ(desk.background_tasks.size(), 0U);
  EXPECT_EQ(desk.turns.rows().at("long").turns, static_cast<std::uint64_t>(others));
}

TEST(BackgroundTasks, TakeTurns) {
  Desk desk;
  std::string order;
  for (const char name : {'a', 'b'})
    desk.background_tasks.add(std::string(1, name), [&order, name, left = 3]() mutable {
      order.push_back(name);
      spin(BackgroundTasks::kSlice);
      return --left > 0;
    });
  while (desk.run_one()) continue;
  EXPECT_EQ(order, "ababab");
}

TEST(Background, AnswersOnTheLoopInOrder) {
  std::mutex lock;
  std::vector<int> answers;
  {
    Background background([&](const std::function<void()>& answer) {
      const std::lock_guard guard(lock);
      answer();
    });
    std::atomic<int> done{0};
    for (int i = 0; i < 5; ++i)
      background.run([&answers, &done, i] {
        return [&answers, &done, i] {
          answers.push_back(i);
          ++done;
        };
      });
    while (done < 5) std::this_thread::yield();
  }
  EXPECT_EQ(answers, (std::vector<int>{0, 1, 2, 3, 4}));
}

TEST(Ranking, KeepsOnlyTheFirstOnes) {
  for (const bool reverse : {false, true}) {
    Ranking<int> best(3, reverse);
    for (const int n : {5, 1, 4, 1, 9, 2}) {
      const SortKey key = SortKey::of(static_cast<double>(n));
      if (best.takes(key)) best.add(key, {{}, "place " + std::to_string(n)}, n);
    }
    std::vector<int> got;
    while (!best.empty()) got.push_back(best.take().row);
    EXPECT_EQ(got, reverse ? (std::vector<int>{9, 5, 4}) : (std::vector<int>{1, 1, 2}));
  }
}

TEST(Ranking, NothingThenNumbersThenTexts) {
  Ranking<std::string> all(10, false);
  all.add(SortKey::of(std::string("a")), {}, "text");
  all.add(SortKey::of(7.0), {}, "number");
  all.add({}, {}, "none");
  EXPECT_EQ(all.take().row, "none");
  EXPECT_EQ(all.take().row, "number");
  EXPECT_EQ(all.take().row, "text");
}

}  // namespace
}  // namespace warren::server
