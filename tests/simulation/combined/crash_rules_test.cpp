// The checker's rules for messages that crash their workers.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

class CrashRulesTest : public HistoryCheckerTest {
 protected:
  /// The message 0 is good. It and the first poisonous one are published.
  CrashRulesTest() {
    queue().limit = Queue::Limit::delivery_count;
    queue().has_crashing_workers = true;
    queue().dead_letter_queue = 1;
    publish(1);
    while (!is_poisonous(history.messages.size())) publish(1).queues = {};
    poison_ = history.messages.size();
    publish(1);
  }
  /// A new worker gets the messages, and vanishes a second later.
  void crash(int at, const std::vector<MessageId>& messages) {
    history.connections.push_back(
        {1, {at * kSecond, (at + 1) * kSecond}, 0, at * kSecond, messages.size()});
    for (const MessageId message : messages) {
      Delivery& delivery = deliver(message, at, Answer::none);
      delivery.connection = history.connections.size() - 1;
      delivery.is_redelivered = true;
    }
  }
  std::string broken_crash_rules() const {
    Verdict verdict;
    check_crashes(Evidence(history), verdict);
    return verdict.violations.empty() ? "" : verdict.violations.begin()->first;
  }

  MessageId poison_{0};
};

TEST_F(CrashRulesTest, AGoodMessageIsGivenUpOnlyIfItHasFailedAlone) {
  crash(2, {0, poison_});
  crash(4, {0, poison_});
  deliver(poison_, 20).queue = 1;
  EXPECT_EQ(broken_crash_rules(), "");
  deliver(0, 20).queue = 1;
  crash(6, {0});
  EXPECT_EQ(broken_crash_rules(), "good-message-is-kept");
  crash(8, {0});
  EXPECT_EQ(broken_crash_rules(), "");
}

TEST_F(CrashRulesTest, AMessageThatHasFailedAloneTooOftenDoesNotComeAgain) {
  crash(2, {poison_});
  crash(4, {poison_});
  EXPECT_EQ(broken_crash_rules(), "");
  crash(6, {poison_});
  EXPECT_EQ(broken_crash_rules(), "guilty-message-is-given-up");
}

}  // namespace
}  // namespace warren::simulation::combined
