// The bound of the timeline, its exchange between nodes, and its file.

#include "node/runtime/timeline/timeline.h"

#include <gmock/gmock.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <fstream>

#include "base/prng.h"
#include "node/runtime/timeline/timeline_exchange.h"
#include "node/runtime/timeline/timeline_file.h"

namespace warren::timeline {
namespace {

EventRef sample_event(Origin origin, std::uint64_t sequence, std::string line) {
  const bool is_audited = line.find(" user=") != std::string::npos;
  return std::make_shared<const Event>(Event{origin, sequence, static_cast<Millis>(sequence),
                                             is_audited, "rabbit@a", std::move(line)});
}

std::vector<std::string> lines_of_timeline(const Timeline& timeline) {
  std::vector<std::string> lines;
  for (const auto& [key, event] : timeline.by_time()) lines.push_back(event->line);
  return lines;
}

TEST(TimelineTest, ABusyClientDisplacesOnlyItsOwnEvents) {
  Timeline timeline;
  timeline.add(sample_event(1, 1, "delete_queue user=alice via=cli name=orders"));
  timeline.add(sample_event(1, 2, "node_lost node=b"));
  for (std::uint64_t n = 3; n < 3 * Timeline::kEventsMax; ++n)
    timeline.add(sample_event(1, n, "delete_queue user=rpc via=amqp name=" + std::to_string(n)));
  const auto lines = lines_of_timeline(timeline);
  ASSERT_EQ(lines.size(), Timeline::kEventsMax);
  EXPECT_THAT(lines[0], testing::HasSubstr("alice"));
  EXPECT_EQ(lines[1], "node_lost node=b");
  EXPECT_THAT(lines.back(), testing::EndsWith(std::to_string(3 * Timeline::kEventsMax - 1)));
  EXPECT_FALSE(timeline.add(sample_event(1, 3, "delete_queue user=rpc via=amqp name=3")));
}

TEST(TimelineTest, LongLinesOfManyUsersStayWithinTheBoundAndTheOldestGo) {
  Timeline timeline;
  for (std::uint64_t n = 1; n <= 1'000; ++n)
    timeline.add(sample_event(
        1, n, "bind user=" + std::to_string(n) + " via=amqp key=" + std::string(4'096, 'k')));
  EXPECT_LE(timeline.by_time().size() * 4'096, Timeline::kBytesMax);
  EXPECT_EQ(timeline.by_time().begin()->second->sequence, 1'001 - timeline.by_time().size());
}

/// Nodes whose calls are delayed and lost, and which restart without their events.
class TimelineExchangeTest : public testing::TestWithParam<std::uint64_t> {
 protected:
  struct Copy {
    Timeline timeline;
    Origin origin{0};
    std::uint64_t sequence{0};
    std::shared_ptr<Exchange> exchange;
  };

  void start(const std::string& name) {
    Copy& copy = copies_[name];
    copy = {{}, ++origins_, 0, nullptr};
    const auto call = [this](const std::string& to, const boost::json::object& request,
                             const Exchange::Reply& reply) {
      in_flight_.emplace_back([this, to, request, reply] {
        if (is_lossy_ && prng_.below(4) == 0) return reply(make_error(Errc::timeout, "lost"));
        const boost::json::value answer = copies_[to].exchange->answer(request);
        in_flight_.emplace_back([answer, reply] { reply(answer); });
      });
    };
    copy.exchange = std::make_shared<Exchange>(
        Exchange::Links{copy.timeline, copy.origin,
                        [&copy](const EventRef& one) { copy.timeline.add(one); }, call});
  }
  void tick() {
    now_ms_ += 500;
    for (auto& [name, copy] : copies_) {
      std::set<std::string> others{"a", "b", "c", "d", "e", "f"};
      others.erase(name);
      copy.exchange->set_members(others, now_ms_);
    }
  }
  void deliver_one() {
    std::swap(in_flight_.front(), in_flight_[prng_.below(in_flight_.size())]);
    const auto work = std::move(in_flight_.front());
    in_flight_.pop_front();
    work();
  }

  Prng prng_{GetParam()};
  std::map<std::string, Copy> copies_;
  std::deque<std::function<void()>> in_flight_;
  Origin origins_{0};
  Millis now_ms_{0};
  bool is_lossy_{true};
};

TEST_P(TimelineExchangeTest, AllCopiesBecomeEqualAndTheCallsEnd) {
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) start(name);
  std::size_t recorded = 0;
  for (int round = 0; round < 60; ++round) {
    tick();
    Copy& copy = copies_[prng_.below(2) == 0 ? "a" : "b"];
    for (auto n = prng_.below(4); n > 0; --n, ++recorded)
      copy.timeline.add(sample_event(copy.origin, ++copy.sequence, std::string(3'000, 'x')));
    copy.exchange->exchange_with_all(nullptr);
    if (prng_.below(10) == 0) start("c");
    for (auto n = prng_.below(30); n > 0 && !in_flight_.empty(); --n) deliver_one();
  }
  is_lossy_ = false;
  for (int round = 0; round < 4; ++round, tick())
    while (!in_flight_.empty()) deliver_one();
  EXPECT_TRUE(in_flight_.empty());
  for (const auto& [name, copy] : copies_)
    EXPECT_EQ(copy.timeline.by_time().size(), recorded) << name;

  Copy& reporter = copies_["d"];
  reporter.timeline.add(sample_event(reporter.origin, 1, "node_lost node=x"));
  std::size_t seen = 0;
  copies_["e"].exchange->exchange_with_all([&] { seen = copies_["e"].timeline.by_time().size(); });
  while (!in_flight_.empty()) deliver_one();
  EXPECT_EQ(seen, recorded + 1);
}

TEST_P(TimelineExchangeTest, AnEventThatIsRecordedDuringACallWaitsForTheNextExchange) {
  is_lossy_ = false;
  for (const char* name : {"a", "b"}) start(name);
  Copy& copy = copies_["a"];
  const auto count_after_calls = [this] {
    while (!in_flight_.empty()) deliver_one();
    return copies_["b"].timeline.by_time().size();
  };
  copy.timeline.add(sample_event(copy.origin, 1, "first"));
  copy.exchange->set_members({"b"}, 0);
  EXPECT_EQ(count_after_calls(), 1U);
  copy.exchange->exchange_with_all(nullptr);
  copy.timeline.add(sample_event(copy.origin, 2, "second"));
  EXPECT_EQ(count_after_calls(), 1U);
  copy.exchange->exchange_with_all(nullptr);
  EXPECT_EQ(count_after_calls(), 2U);
}
INSTANTIATE_TEST_SUITE_P(Seeds, TimelineExchangeTest, testing::Range<std::uint64_t>(1, 6));

TEST(TimelineFileTest, ADamagedOrUnfinishedLineCostsOnlyItsEvent) {
  const std::string path = testing::TempDir() + "timeline." + std::to_string(::getpid());
  const auto reopen = [&path](const EventRef& added) {
    Timeline timeline;
    TimelineFile file(path);
    if (file.load(timeline) != "c1") file.rewrite("c1", timeline);
    if (added && timeline.add(added)) file.append(added, timeline);
    return lines_of_timeline(timeline);
  };
  for (const std::uint64_t n : {1, 2, 3}) reopen(sample_event(1, n, "event" + std::to_string(n)));
  std::string text;
  std::getline(std::ifstream(path), text, '\0');
  text[text.find("event2") + 1] = 'X';
  std::ofstream(path) << text << "0123abcd 1 4 4 ev";
  reopen(sample_event(2, 5, "event5"));
  EXPECT_THAT(reopen(nullptr), testing::ElementsAre("event1", "event3", "event5"));
  std::filesystem::remove(path);
}

}  // namespace
}  // namespace warren::timeline
