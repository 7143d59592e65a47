// How often a delayed exchange reads its log entries when their messages leave far apart.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class DueBodiesTest : public QueueTest {
 protected:
  static constexpr int kEntries = 100, kPerEntry = 12, kMessages = kEntries * kPerEntry;
  static constexpr std::size_t kBodyBytes = 1'000, kBacklogBytes = kMessages * kBodyBytes;
  static constexpr Millis kFirstDelay = 1'000;

  DueBodiesTest() { options_.resident_bytes_min = 20'000; }

  static std::string body_of(int turn) {
    std::string body = std::to_string(turn);
    body.resize(kBodyBytes, static_cast<char>('a' + turn % 26));
    return body;
  }
  /// Messages that leave one after the other are in different entries.
  void publish_scattered(int entries = kEntries) {
    def_.type = metadata::QueueType::quorum;
    def_.delays = true;
    QueueSettings settings;
    settings.delays = true;
    make(durable, settings);
    for (int entry = 0; entry < entries; ++entry) {
      std::vector<Message> messages;
      for (int turn = entry; turn < kMessages; turn += entries)
        messages.push_back(
            {body_of(turn), true, 0, static_cast<std::uint64_t>(kFirstDelay + turn)});
      publish(messages);
      run();
    }
    advance(kFirstDelay - 1);
    index_bytes_ = host_.delayed_messages.used();
  }
  /// Lets the messages up to `end` become due, and expects each of them once and in its turn.
  /// The messages leave in steps of 25, which end with the turns 0, 25, 50 and so on.
  void drain(int end = kMessages, Millis step = 20) {
    for (Millis left = end - next_; left > 0; left -= step) {
      advance(std::min(step, left));
      for (; !host_.kept.empty(); run()) {
        most_bytes_ = std::max(most_bytes_, host_.delayed_messages.used());
        for (const auto& kept : std::exchange(host_.kept, {})) {
          ASSERT_EQ(kept.body, body_of(next_++));
          answer_delayed(kept.position, true);
        }
      }
    }
    EXPECT_EQ(next_, end);
  }

  int next_{0};
  std::uint64_t index_bytes_{0}, most_bytes_{0};
};

TEST_F(DueBodiesTest, AnEntryIsReadOnceForAllItsMessages) {
  publish_scattered();
  drain();
  EXPECT_LE(log_->read_count, kEntries);
  EXPECT_EQ(ready() + unacked(), 0U);
  EXPECT_GT(most_bytes_, kBacklogBytes / 2);
  EXPECT_LE(host_.delayed_messages.used(), index_bytes_);
}

TEST_F(DueBodiesTest, ABacklogThatDoesNotFitIsReadOnceForEachPortion) {
  options_.resident_bytes_max = kBacklogBytes / 2;
  publish_scattered();
  drain();
  EXPECT_LE(log_->read_count, 4 * kEntries);
  EXPECT_LE(most_bytes_, index_bytes_ + options_.resident_bytes_max + 20'000);
}

TEST_F(DueBodiesTest, MessagesThatAreDueTogetherLeaveInOrderIfFewOfThemFit) {
  options_.resident_bytes_max = 30 * kBodyBytes;
  publish_scattered();
  drain(kMessages, 300);
  EXPECT_EQ(ready() + unacked(), 0U);
}

TEST_F(DueBodiesTest, ANodeThatIsShortOfMemoryMakesNoCopies) {
  host_.delayed_messages.set_share(8'000);
  publish_scattered();
  drain(2 * kEntries + 1);
  EXPECT_LE(most_bytes_, index_bytes_ + 20'000);
}

TEST_F(DueBodiesTest, ALongEntryIsCopiedInParts) {
  options_.resident_bytes_min = 0;
  publish_scattered(2);
  drain(1);
  EXPECT_LT(most_bytes_, index_bytes_ + kMessages / 2 * (kBodyBytes + 100));
  drain();
  EXPECT_LE(log_->read_count, 4);
}

TEST_F(DueBodiesTest, CopiedMessagesSurviveARestart) {
  publish_scattered();
  drain(kMessages / 2 + 1);
  restart();
  drain();
  EXPECT_EQ(ready() + unacked(), 0U);
}

TEST_F(DueBodiesTest, ABacklogThatFitsIntoMemoryIsNeverRead) {
  options_.resident_bytes_min = 2 * kBacklogBytes;
  publish_scattered();
  drain();
  EXPECT_EQ(log_->read_count, 0);
  EXPECT_LE(most_bytes_, index_bytes_ + 20'000);
}

}  // namespace
}  // namespace warren::broker::test
