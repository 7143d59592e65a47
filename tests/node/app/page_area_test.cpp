// Transient messages between a queue and the scratch space: out to real files and back over the loop, what
// becomes of them when the queue is gone, and what operators are told.

#include "node/app/page_area.h"
#include "tests/node/queues/queue/queue_fixture.h"
#include "tests/storage/store_support.h"

#include <chrono>
#include <filesystem>
#include <thread>

namespace warren::server::test {
namespace {

class LineLogger final : public Logger {
 public:
  bool enabled(LogLevel, LogArea) const override { return true; }
  void write(LogLevel, LogArea, std::string_view line) override { lines.emplace_back(line); }
  std::size_t with(std::string_view text) const {
    return static_cast<std::size_t>(std::count_if(
        lines.begin(), lines.end(), [&](const std::string& line) { return line.find(text) != std::string::npos; }));
  }
  std::vector<std::string> lines;
};

class PageAreaTest : public testing::Test {
 protected:
  PageAreaTest() {
    options.directory = dir.path() + "/scratch";
    queue_options.resident_bytes_max = 16 << 10;
    queue_options.resident_bytes_min = 8 << 10;
  }
  ~PageAreaTest() override { queue.reset(); }

  void open() {
    auto opened = PageArea::open(options, {loop, log, [this](metadata::QueueUid uid) {
                                             return queue && queue->def().uid == uid ? queue : nullptr;
                                           },
                                           [this] { return disc_short; }});
    ASSERT_TRUE(opened) << opened.error().text;
    area = std::move(*opened);
    host.scratch = area.get();
    metadata::QueueDef def;
    def.name = "q";
    def.uid = 7;
    queue = std::make_shared<broker::Queue>(def, broker::QueueSettings{}, host, nullptr, budget, queue_options);
  }
  void publish(int n) {
    for (int i = 0; i < n; ++i, ++published) {
      std::vector<broker::RecordRef> refs;
      const auto batch = broker::test::make_batch(publisher, {{std::to_string(published) + std::string(1'000, '.')}}, 1, 1, refs);
      batch->expect();
      queue->publish(*batch, refs);
      batch->answered();
      queue->pump();
    }
  }
  std::uint64_t in_memory() const { return queue->stats().ready_ram; }
  /// Handles what the inner thread posts until `done`.
  template <class Done>
  void until(Done&& done) {
    const auto work = boost::asio::make_work_guard(loop.io());
    while (!done()) loop.io().run_one();
  }
  std::string get() {
    std::optional<std::string> got;
    queue->get(1, true, [&](const broker::GetResult& r) {
      got = r.delivery ? r.delivery->message.body() : "";
      if (r.delivery) queue->settle(1, {&r.delivery->position, 1}, broker::Settle::ack);
    });
    until([&] {
      queue->pump();
      return got.has_value();
    });
    return *got;
  }

  storage::TempDir dir;
  storage::ScratchOptions options;
  Loop loop;
  LineLogger log;
  bool disc_short{false};
  broker::test::FakeHost host;
  broker::test::FakePublisher publisher;
  broker::MemoryBudget budget{32 << 10};
  broker::QueueOptions queue_options;
  std::shared_ptr<PageArea> area;
  std::shared_ptr<broker::Queue> queue;
  int published{0};
};

TEST_F(PageAreaTest, MessagesGoOutAndComeBackInOrder) {
  open();
  publish(200);
  until([&] { return in_memory() < 50; });
  EXPECT_EQ(log.with("paged out to disc"), 1U) << "once, not for each page";
  for (int i = 0; i < 200; ++i) ASSERT_EQ(get(), std::to_string(i) + std::string(1'000, '.'));
}

TEST_F(PageAreaTest, PagesOfAQueueThatIsGoneAreGivenBack) {
  options.file_bytes = 10'000;
  open();
  publish(200);
  queue->on_deleted();
  queue.reset();  // before its writes are answered
  const auto files = [&] {
    std::size_t n = 0;
    for (const auto& file : std::filesystem::directory_iterator(options.directory)) n += file.is_regular_file();
    return n;
  };
  // A file goes on the inner thread once its pages' answers were handled, and nobody is told.
  const auto work = boost::asio::make_work_guard(loop.io());
  while (files() > 1) {
    loop.io().poll();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

TEST_F(PageAreaTest, AFullDiscTakesNothing) {
  disc_short = true;
  open();
  publish(100);
  EXPECT_EQ(in_memory(), 100U);
  EXPECT_TRUE(log.lines.empty());
}

TEST_F(PageAreaTest, AFailedWriteLosesNothingAndIsTold) {
  open();
  std::filesystem::remove_all(options.directory);
  publish(100);
  until([&] { return log.with("paging out fails") != 0; });
  EXPECT_FALSE(area->has_room()) << "not again at once";
  EXPECT_EQ(in_memory(), 100U);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(get(), std::to_string(i) + std::string(1'000, '.'));
}

TEST_F(PageAreaTest, TheEndOfTheNumbersIsToldOnce) {
  options.file_bytes = 10'000;
  options.files_max = 3;
  open();
  publish(100);
  until([&] { return log.with("numbers are used up") != 0; });
  publish(100);
  EXPECT_EQ(log.with("numbers are used up"), 1U);
  EXPECT_GT(in_memory(), 100U);
  for (int i = 0; i < 200; ++i) ASSERT_EQ(get(), std::to_string(i) + std::string(1'000, '.'));
}

}  // namespace
}  // namespace warren::server::test
