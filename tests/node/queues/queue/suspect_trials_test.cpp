// The delivery limit hits only the messages that make their workers vanish.

#include <set>

#include "node/queues/queue/returns/blame.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class SuspectTrialsTest : public QueueTest {
 protected:
  /// A process that starts again after each crash, and works on one job at a time.
  struct Worker {
    std::uint32_t prefetch{250};
    int consumers{1};            ///< on one connection
    std::size_t batch{1};        ///< It acknowledges so many jobs together.
    Millis period_ms{0};         ///< It also acknowledges at this interval, unless that is 0.
    Millis crash_after_ms{0};    ///< the time that a poisonous job takes
    bool works_late{false};      ///< It does its jobs only when it acknowledges them.
    bool changes_leader{false};  ///< The queue is taken over after each crash.
  };
  struct Outcome {
    int crashes{0};
    Millis lasted_ms{0};
    std::vector<int> acknowledged;
  };
  static constexpr int kJobs = 300;
  static constexpr Millis kStepMs = 10;

  void begin(QueueSettings settings, Kind kind = durable) {
    settings.dead_letter_exchange = "dlx";
    host_.dead.clear();
    make(kind, std::move(settings));
    std::vector<Message> jobs;
    jobs.reserve(kJobs);
    for (int n = 0; n < kJobs; ++n)
      jobs.push_back({.body = std::to_string(n),
                      .priority = static_cast<std::uint8_t>(settings_.max_priority ? n % 3 : 0),
                      .routing_key = std::to_string(n % 100)});
    publish(jobs);
    run();
  }

  /// Returns false if the worker has crashed.
  bool live(const Worker& worker, const std::set<int>& poison, Outcome& outcome) {
    const HolderId first = next_holder_;
    std::vector<std::pair<FakeSink*, std::size_t>> inputs;
    for (int n = 0; n < worker.consumers; ++n) {
      ConsumerSpec spec = prefetch(worker.prefetch);
      spec.connection = first;
      inputs.emplace_back(&consume(next_holder_++, spec), 0);
    }
    const auto is_poison = [&poison](const Got& job) { return poison.contains(stoi(job.body)); };
    const auto crash = [&] {
      for (Millis spent = 0; spent < worker.crash_after_ms; spent += 10 * kStepMs)
        advance(10 * kStepMs);
      for (HolderId id = first; id < next_holder_; ++id) queue_->release(id);
      run();
      return false;
    };
    std::vector<Got> finished;
    const auto acknowledge = [&] {
      if (std::ranges::any_of(finished, is_poison)) return false;
      for (const Got& job : std::exchange(finished, {})) {
        settle(job.holder, {job.position});
        outcome.acknowledged.push_back(stoi(job.body));
      }
      return true;
    };
    for (Millis age = kStepMs; ready() + unacked() != 0 && age < 600'000; age += kStepMs) {
      advance(kStepMs);
      outcome.lasted_ms += kStepMs;
      for (auto& [sink, next] : inputs)
        while (next < sink->got.size()) {
          finished.push_back(sink->got[next++]);
          if (!worker.works_late && is_poison(finished.back())) return crash();
          if (finished.size() == worker.batch && !acknowledge()) return crash();
        }
      const bool is_due = worker.period_ms != 0 && age % worker.period_ms == 0;
      if ((is_due || ready() == 0) && !acknowledge()) return crash();
    }
    return true;
  }

  /// Expects that exactly the poisonous jobs are given up, and that all others are acknowledged.
  Outcome work_off(const Worker& worker, const std::set<int>& poison) {
    Outcome outcome;
    while (outcome.crashes < 200 && !live(worker, poison, outcome)) {
      ++outcome.crashes;
      if (worker.changes_leader) restart();
    }
    std::set<int> dead;
    for (const Dead& letter : host_.dead) dead.insert(stoi(letter.body));
    EXPECT_EQ(dead, poison);
    EXPECT_EQ(outcome.acknowledged.size(), kJobs - poison.size());
    return outcome;
  }

  HolderId next_holder_{1};
};

TEST_F(SuspectTrialsTest, APromptWorkerLosesOnlyThePoisonAndKeepsTheOrder) {
  for (const auto level : {metadata::CompatLevel::v4_2, metadata::CompatLevel::v4_3})
    for (const auto type : {metadata::QueueType::quorum, metadata::QueueType::classic})
      for (const auto& [limit, crashes] : {std::pair(0, 2), {1, 3}, {20, 23}}) {
        def_.level = level;
        def_.type = type;
        begin({.delivery_limit = limit});
        const Outcome outcome = work_off({}, {7});
        EXPECT_EQ(outcome.crashes, crashes);
        EXPECT_TRUE(std::ranges::is_sorted(outcome.acknowledged));
        EXPECT_LT(outcome.lasted_ms, 6'000);
      }
}

TEST_F(SuspectTrialsTest, SeveralPoisonousMessagesAreFoundWithPriorities) {
  begin({.max_priority = 2, .delivery_limit = 1});
  EXPECT_LE(work_off({.prefetch = 40}, {0, 1, 2, 150, 299}).crashes, 15);
}

TEST_F(SuspectTrialsTest, TheNextLeaderKnowsTheSuspectsAndTheirFailures) {
  for (const Kind kind : {durable, journal}) {
    begin({.delivery_limit = 2}, kind);
    EXPECT_EQ(work_off({.changes_leader = true}, {100}).crashes, 4);
  }
}

TEST_F(SuspectTrialsTest, WorkersThatDeferTheirAcknowledgementsNeitherStallNorCrawl) {
  for (const bool has_groups : {false, true})
    for (const Worker& worker : {Worker{.batch = 50}, Worker{.batch = 1'000, .period_ms = 1'000},
                                 Worker{.batch = 100, .period_ms = 3'000},
                                 Worker{.batch = 100, .period_ms = 1'000, .works_late = true}}) {
      SCOPED_TRACE(testing::Message()
                   << has_groups << " " << worker.batch << " " << worker.period_ms);
      QueueSettings settings{.delivery_limit = 2};
      if (has_groups) settings.grouping = Grouping{};
      def_.type = metadata::QueueType::quorum;
      begin(settings);
      const Outcome outcome = work_off(worker, {80});
      EXPECT_LE(outcome.crashes, 9);
      EXPECT_LT(outcome.lasted_ms, 30'000);
    }
}

TEST_F(SuspectTrialsTest, AMessageThatCrashesItsWorkerSlowlyIsFound) {
  begin({.delivery_limit = 1});
  const Outcome outcome = work_off({.crash_after_ms = 60'000}, {5});
  EXPECT_LE(outcome.crashes, 7);
  EXPECT_TRUE(std::ranges::is_sorted(outcome.acknowledged));
}

TEST_F(SuspectTrialsTest, TheConsumersOfOneConnectionAreTriedAsOne) {
  for (const auto& [each, consumers] : {std::pair(1U, 4), {50U, 4}, {1U, 200}}) {
    begin({.delivery_limit = 0});
    EXPECT_EQ(work_off({.prefetch = each, .consumers = consumers}, {0}).crashes, 2);
  }
}

TEST_F(SuspectTrialsTest, ASingleActiveConsumerWithATimerKeepsItsOrder) {
  def_.type = metadata::QueueType::quorum;
  begin({.single_active = true, .delivery_limit = 1});
  const Outcome outcome = work_off({.batch = 1'000, .period_ms = 3'000}, {80});
  EXPECT_TRUE(std::ranges::is_sorted(outcome.acknowledged));
}

TEST_F(SuspectTrialsTest, AGetFindsNothingBesideASuspectUntilThePatienceEnds) {
  begin({.delivery_limit = 0});
  for (int n = 0; n < 3; ++n) ASSERT_TRUE(get(1, false));
  queue_->release(1);
  EXPECT_EQ(get(2, false), "0");
  EXPECT_EQ(get(2, false), std::nullopt);
  queue_->release(2);
  EXPECT_EQ(get(3, false), "1");
  advance(1'200);
  EXPECT_EQ(get(3, false), "2");
  EXPECT_EQ(host_.dead, (std::vector<Dead>{{"0", DeathReason::delivery_limit}}));
}

TEST_F(SuspectTrialsTest, ReturnsThatTheBrokerCausesRaiseTheHeaderAndLeaveAllAttempts) {
  begin({.delivery_limit = 1});
  for (HolderId id = 1; id <= 6; ++id) {
    ASSERT_EQ(get(id, false), "0");
    if (id % 2 == 0) queue_->note_interruption(id);
    queue_->release_range(id, id % 2 == 0 ? id + 1 : 100);
  }
  run();
  checkpoint();
  restart();
  const FakeSink& sink = consume(7, prefetch(1));
  run();
  EXPECT_EQ(sink.got.at(0).delivery_count, 6U);
  for (const std::size_t dead : {0U, 1U}) {
    settle(7, {sink.got.back().position}, Settle::requeue);
    run();
    EXPECT_EQ(host_.dead.size(), dead);
  }
}

TEST(BlameTest, AFormatWithoutBlameGetsOnlyTheFailuresThatCount) {
  const std::uint32_t count = ReturnCounts{30, 25}.encode();
  EXPECT_EQ(blamed_count(count, 0), count);
  EXPECT_EQ(ReturnCounts::decode(blamed_count(count, Blame{2, 9}.encode())), (ReturnCounts{2, 2}));
}

}  // namespace
}  // namespace warren::broker::test
