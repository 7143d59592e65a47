// A turn of a stream costs only as much as the readers that can go on.
#include <deque>

#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

class ManyReadersTest : public StreamTest {
 protected:
  static constexpr std::size_t kReaders = 5'000;

  struct CountingSink final : ConsumerSink {
    explicit CountingSink(std::size_t& counter) : questions(counter) {}
    bool can_take() const override {
      ++questions;
      return has_room;
    }
    void deliver(const Delivery&) override { ++deliveries; }
    void on_notice(std::string_view) override { ++notices; }
    void cancelled() override {}

    std::size_t& questions;
    std::size_t deliveries{0}, notices{0};
    bool has_room{true};
  };

  ~ManyReadersTest() override { queue_.reset(); }

  void add_readers(bool has_room) {
    for (HolderId holder = 1; holder <= kReaders; ++holder) {
      sinks_.emplace_back(questions_).has_room = has_room;
      ASSERT_EQ(queue_->subscribe(spec(holder, FieldValue(std::int64_t{0})), sinks_.back()),
                QueueError::none);
    }
    holder_ = kReaders;
    run();
    questions_ = 0;
  }

  std::deque<CountingSink> sinks_;
  std::size_t questions_{0};
};

TEST_F(ManyReadersTest, ReadersAtTheEndAreNotVisitedWhileAnotherReads) {
  publish({"a"});
  add_readers(true);
  EXPECT_EQ(read(FieldValue(std::int64_t{0})), std::vector<std::string>{"a"});
  EXPECT_EQ(questions_, 0U);
  EXPECT_EQ(queue_->depth().consumers, kReaders);
}

TEST_F(ManyReadersTest, AReaderWithoutRoomIsNotVisitedUntilItResumes) {
  add_readers(false);
  publish({"a"});
  run();
  EXPECT_EQ(questions_, 0U);
  sinks_.back().has_room = true;
  queue_->resume(kReaders);
  run();
  EXPECT_EQ(sinks_.back().deliveries, 1U);
  EXPECT_LT(questions_, 10U);
}

TEST_F(ManyReadersTest, ARequestedPlaceIsLentWhenItsReaderResumes) {
  add_readers(false);
  for (HolderId holder = 1; holder <= kReaders; ++holder)
    queue_->request(holder, PlaceReport{encode_loan_report({LoanReport::Kind::request})}, {});
  run();
  questions_ = 0;
  sinks_.back().has_room = true;
  queue_->resume(kReaders);
  run();
  EXPECT_EQ(sinks_.back().notices, 1U);
  EXPECT_LT(questions_, 10U);
}

TEST_F(ManyReadersTest, ANewMessageReachesAllReadersOverSeveralTurns) {
  add_readers(true);
  publish({"a"});
  commit();
  host_.turn_budget().grant(kSliceOfWork / 8);
  queue_->pump();
  EXPECT_LT(questions_, kReaders / 2);
  host_.turn_budget() = {};
  run();
  for (const CountingSink& sink : sinks_) ASSERT_EQ(sink.deliveries, 1U);
  EXPECT_EQ(budget_.used(), 0U) << "all readers have passed the chunk";
}

TEST_F(ManyReadersTest, ReadersThatWaitForTheBudgetOfOldMessagesAllGoOn) {
  for (int n = 0; n < 3; ++n) publish({std::string(10'000, 'x')});
  commit();
  add_readers(true);
  for (const CountingSink& sink : sinks_) ASSERT_EQ(sink.deliveries, 3U);
  EXPECT_EQ(budget_.loading_bytes(), 0U);
}

}  // namespace
}  // namespace warren::broker::test
