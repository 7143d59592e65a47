// Sockets on real I/O threads. The test's thread is both the event loop and the remote end.

#include "base/net/threads/threaded_socket.h"

#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <thread>

#include "base/net/threads/io_threads.h"
#include "base/net/threads/socket_pump.h"

namespace warren::net {
namespace {

constexpr std::size_t kReadSize = 64 << 10, kWindow = 128 << 10;

std::string pattern(std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 31 + i / 251);
  return bytes;
}

/// Answers every byte itself, as WebSocket answers pings.
class EchoCodec final : public StreamCodec {
 public:
  Result<> decode(std::string_view bytes, std::vector<InputChunk>&) override {
    answers_.append(bytes);
    return {};
  }
  OutputBuffer& encode(OutputBuffer&, bool) override { return answers_; }

 private:
  OutputBuffer answers_;
};

struct Pair {
  Pair(boost::asio::io_context& io, std::unique_ptr<StreamCodec> codec) {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    remote = ends[1];
    Socket own(io);
    EXPECT_TRUE(adopt(own, ends[0]));
    socket = std::make_unique<ThreadedSocket>(*IoThreads::of(io), own, nullptr, std::move(codec));
  }
  ~Pair() { ::close(remote); }

  void keep_reading() {
    socket->when_readable(kReadSize, [this] {
      const auto chunks = socket->read();
      if (!chunks) return void(end = chunks.error());
      for (const InputChunk& chunk : *chunks) input.append(chunk.bytes());
      keep_reading();
    });
  }
  void keep_writing() {
    if (socket->write(output, kWindow) && !output.empty())
      socket->when_sent([this] { keep_writing(); });
  }
  /// Returns true when all of `bytes` has been sent, in this call and the earlier ones.
  bool remote_sends(std::string_view bytes) {
    const ssize_t count = ::send(remote, bytes.data() + remote_sent, bytes.size() - remote_sent, 0);
    if (count > 0) remote_sent += static_cast<std::size_t>(count);
    return remote_sent == bytes.size();
  }
  /// Returns true at the end of the connection.
  bool remote_reads() {
    std::array<char, 50'000> buffer;
    const ssize_t count = ::recv(remote, buffer.data(), buffer.size(), 0);
    if (count > 0) remote_input.append(buffer.data(), static_cast<std::size_t>(count));
    return count == 0;
  }

  std::unique_ptr<ThreadedSocket> socket;
  OutputBuffer output;
  std::string input, remote_input;
  std::optional<Error> end;
  int remote{-1};
  std::size_t remote_sent{0};
};

class ThreadedSocketTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(IoThreads::start(*io, 1)); }

  Pair& connect(std::unique_ptr<StreamCodec> codec = nullptr) {
    return pairs.emplace_back(*io, std::move(codec));
  }
  bool until(const std::function<bool()>& done) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (!done()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      io->restart();
      if (io->poll() == 0) std::this_thread::yield();
    }
    return true;
  }
  /// Repeats `step`, and lets the thread make a round after each one.
  void in_rounds(int count, const std::function<void()>& step) {
    Pair probe(*io, nullptr);
    for (int i = 0; i < count; ++i) {
      step();
      probe.socket->write(Rope("x"));
      ASSERT_TRUE(until([&] { return probe.socket->is_flushed(); }));
      probe.remote_reads();
    }
  }
  std::size_t waiting_input() { return IoThreads::of(*io)->usage()[0].input_bytes; }

  std::unique_ptr<boost::asio::io_context> io = std::make_unique<boost::asio::io_context>(1);
  std::deque<Pair> pairs;
};

TEST(MailboxTest, OnlyTheFirstBatchWakesASleepingConsumer) {
  Mailbox<int> mailbox;
  std::vector<int> first{1}, second{2}, third{3}, taken;
  EXPECT_TRUE(mailbox.put(first));
  EXPECT_FALSE(mailbox.put(second));
  EXPECT_FALSE(mailbox.try_sleep());
  mailbox.take(taken);
  EXPECT_EQ(taken, (std::vector{1, 2}));
  EXPECT_TRUE(mailbox.try_sleep());
  EXPECT_TRUE(mailbox.put(third));
}

TEST(WritePriorityTest, ABulkReaderGetsOneReadForEachWriteThatEnds) {
  WritePriority<char> priority;
  EXPECT_TRUE(priority.admits_bulk_read('r'));
  priority.begin_write('a');
  priority.begin_write('b');
  EXPECT_FALSE(priority.admits_bulk_read('r'));
  EXPECT_TRUE(priority.end_write('c').empty());
  EXPECT_EQ(priority.end_write('a'), std::vector{'r'});
  EXPECT_TRUE(priority.admits_bulk_read('r'));
  EXPECT_FALSE(priority.admits_bulk_read('r'));
  priority.forget_reader('r');
  EXPECT_TRUE(priority.end_write('b').empty());
}

TEST_F(ThreadedSocketTest, AFullSocketDoesNotHoldTheInputOfOthers) {
  Pair &stuck = connect(), &active = connect();
  const std::string bytes = pattern(1 << 20);
  while (::send(stuck.socket->descriptor(), bytes.data(), bytes.size(), 0) > 0) continue;
  stuck.output.append(bytes);
  stuck.keep_writing();
  active.keep_reading();
  EXPECT_TRUE(until([&] { return active.remote_sends(bytes) && active.input == bytes; }));
}

TEST_F(ThreadedSocketTest, ManyConnectionsKeepTheirOrderInBothDirections) {
  ASSERT_TRUE(IoThreads::start(*io, 2));
  const BlockRef body = Block::copy_of(pattern(600'000));
  const std::string_view bytes = body->bytes();
  for (int i = 0; i < 30; ++i) {
    Pair& pair = connect();
    for (std::size_t at = 0; at < bytes.size(); at += 6'000) {
      pair.output.append(bytes.substr(at, 100));
      pair.output.append_shared(body, bytes.substr(at + 100, 5'900));
    }
    pair.keep_reading();
    pair.keep_writing();
  }
  for (const auto& thread : IoThreads::of(*io)->usage()) EXPECT_EQ(thread.connections, 10U);
  EXPECT_TRUE(until([&] {
    bool done = true;
    for (Pair& pair : pairs) {
      pair.remote_sends(bytes);
      pair.remote_reads();
      done = done && pair.input == bytes && pair.remote_input == bytes;
    }
    return done;
  }));
  EXPECT_TRUE(until([&] { return !body->shared(); }));
}

TEST_F(ThreadedSocketTest, TheEndOfTheInputFollowsItsLastByte) {
  Pair& pair = connect();
  pair.remote_sends("last words");
  ::shutdown(pair.remote, SHUT_WR);
  in_rounds(3, [] {});
  EXPECT_EQ(waiting_input(), 0U) << "nothing is read before the loop asks";
  pair.keep_reading();
  ASSERT_TRUE(until([&] { return pair.end.has_value(); }));
  EXPECT_EQ(pair.input, "last words");
  EXPECT_EQ(pair.end->code, Errc::unavailable);
}

TEST_F(ThreadedSocketTest, InputCountsAsUnreadUntilTheLoopTakesIt) {
  Pair& pair = connect();
  pair.socket->when_readable(kReadSize, [] {});
  pair.remote_sends("x");
  in_rounds(5, [&] { EXPECT_GT(pair.socket->unread_bytes(), 0U); });
  EXPECT_EQ(pair.socket->read()->size(), 1U);
  EXPECT_EQ(pair.socket->unread_bytes(), 0U);
}

TEST_F(ThreadedSocketTest, ALoopThatTakesNoInputStopsTheSender) {
  Pair& pair = connect();
  const std::string bytes = pattern(4 << 20);
  pair.socket->when_readable(kReadSize, [] {});
  in_rounds(50, [&] { EXPECT_FALSE(pair.remote_sends(bytes)); });
  EXPECT_LT(waiting_input(), 3 * kReadSize);
  pair.keep_reading();
  EXPECT_TRUE(until([&] { return pair.remote_sends(bytes) && pair.input == bytes; }));
}

TEST_F(ThreadedSocketTest, PausedConnectionsShareABudgetAndDoNotStopOthers) {
  const std::string bytes = pattern(1 << 20);
  constexpr std::size_t kPaused = 150;
  for (std::size_t i = 0; i < kPaused; ++i) connect().socket->when_readable(kReadSize, [] {});
  in_rounds(10, [&] {
    for (Pair& pair : pairs) pair.remote_sends(bytes);
  });
  EXPECT_GT(waiting_input(), ReadBuffers::kWaitingMax);
  EXPECT_LT(waiting_input(), ReadBuffers::kWaitingMax + kPaused * kReadSize / 4);
  Pair& active = connect();
  active.keep_reading();
  EXPECT_TRUE(until([&] { return active.remote_sends(bytes) && active.input == bytes; }));
  pairs.clear();
  EXPECT_TRUE(until([&] { return waiting_input() == 0; }));
}

TEST_F(ThreadedSocketTest, OutputStaysWithTheLoopWhileThePeerDoesNotRead) {
  Pair& pair = connect();
  const BlockRef body = Block::copy_of(pattern(8 << 20));
  pair.output.append_shared(body, body->bytes());
  pair.keep_writing();
  in_rounds(80, [] {});
  EXPECT_GT(pair.output.size(), body->size() / 2);
  EXPECT_FALSE(pair.socket->is_flushed());
  pairs.clear();
  EXPECT_TRUE(until([&] { return !body->shared(); }));
}

TEST_F(ThreadedSocketTest, APeerThatTakesNoAnswersIsNotRead) {
  Pair& pair = connect(std::make_unique<EchoCodec>());
  const std::string bytes = pattern(6 << 20);
  pair.keep_reading();
  in_rounds(150, [&] { EXPECT_FALSE(pair.remote_sends(bytes)); });
  EXPECT_EQ(pair.socket->unread_bytes(), 0U);
  EXPECT_TRUE(until([&] {
    pair.remote_reads();
    return pair.remote_sends(bytes) && pair.remote_input == bytes;
  }));
}

TEST_F(ThreadedSocketTest, OutputAndTrailerAreSentBeforeTheClose) {
  Pair& pair = connect();
  pair.output.append("good");
  pair.keep_writing();
  pair.socket->write_trailer("bye");
  pair.socket->close();
  ASSERT_TRUE(until([&] { return pair.remote_reads(); }));
  EXPECT_EQ(pair.remote_input, "goodbye");
}

TEST_F(ThreadedSocketTest, AMessageIsReportedOnceTheSocketHasTakenIt) {
  Pair& pair = connect();
  const auto body = std::make_shared<const std::string>(pattern(4 << 20));
  Rope message("head");
  message.share(*body, body);
  pair.socket->write(std::move(message));
  in_rounds(3, [&] { EXPECT_TRUE(pair.socket->take_reports().empty()); });
  EXPECT_FALSE(pair.socket->has_room(8 << 20));
  const std::string all = "head" + *body;
  ASSERT_TRUE(until([&] {
    pair.remote_reads();
    return pair.remote_input == all && pair.socket->is_flushed();
  }));
  EXPECT_EQ(pair.socket->take_reports().at(0).bytes, all.size());
  EXPECT_EQ(body.use_count(), 1);
}

TEST_F(ThreadedSocketTest, AFailedWriteEndsBothDirections) {
  Pair& pair = connect();
  pair.keep_reading();
  ::shutdown(pair.remote, SHUT_RD);
  pair.socket->write(Rope("lost"));
  bool told = false;
  pair.socket->when_sent([&] { told = true; });
  ASSERT_TRUE(until([&] { return told && pair.end; }));
  EXPECT_EQ(pair.end->code, Errc::io);
  EXPECT_FALSE(pair.socket->check_output());
}

TEST_F(ThreadedSocketTest, TheEndOfTheLoopClosesItsSocketsAndDropsTheirCallbacks) {
  Pair& pair = connect();
  const auto captured = std::make_shared<int>();
  pair.socket->when_readable(kReadSize, [captured] {});
  io.reset();
  EXPECT_TRUE(pair.remote_reads());
  EXPECT_EQ(captured.use_count(), 1);
}

/// Makes one read on a thread whose budget is used up.
SocketExchange::Input read_over_budget(std::unique_ptr<StreamCodec> codec) {
  std::array<int, 2> ends{};
  EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  EXPECT_GT(::send(ends[1], pattern(kReadSize).data(), kReadSize, 0), 0);
  ReadBuffers buffers;
  buffers.waiting_bytes = ReadBuffers::kWaitingMax + 1;
  SocketPump pump(ends[0], nullptr, std::move(codec), buffers);
  pump.exchange.input.read_size = kReadSize;
  pump.exchange.input.is_awaited = true;
  pump.note_events(EPOLLIN);
  pump.step();
  for (const int end : ends) ::close(end);
  return std::move(pump.exchange.input);
}

TEST(ReadBudgetTest, AReducedReadThatFillsItsBufferCountsAsBulkAndAsFull) {
  const auto input = read_over_budget(nullptr);
  EXPECT_TRUE(input.is_bulk());
  EXPECT_EQ(reads_per_full_read(input.chunks.at(0).bytes().size(), kReadSize), 4U);
  EXPECT_EQ(reads_per_full_read(kReadSize - 100, kReadSize), 1U);
  EXPECT_EQ(reads_per_full_read(100, kReadSize), 0U);
}

TEST(ReadBudgetTest, AnExemptConnectionIsReadAtItsFullSize) {
  struct Exempt final : BudgetExemptCodec {
    Result<> decode(std::string_view bytes, std::vector<InputChunk>& chunks) override {
      chunks.push_back({Block::copy_of(bytes)});
      return {};
    }
  };
  EXPECT_EQ(read_over_budget(std::make_unique<Exempt>()).chunks.at(0).bytes().size(), kReadSize);
}

}  // namespace
}  // namespace warren::net
