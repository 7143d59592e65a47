// Answers that go on until the caller has gone or its time is over: the log and the broker's events.

#include "node/access/patterns.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/host/log_follower.h"

#include <boost/asio/steady_timer.hpp>

#include <chrono>

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::chrono::milliseconds kLookEvery{250};

/// Calls `step` every kLookEvery. Bound: the call's own backlog; a caller that reads too slowly is refused.
/// Owner: its timer, on the loop's thread.
class Stream : public std::enable_shared_from_this<Stream> {
 public:
  /// False ends the answer.
  using Step = std::function<bool(transport::CallSink& sink)>;

  Stream(AdminCall& call, Step step)
      : loop_(call.node.loop()), sink_(call.sink), step_(std::move(step)), timer_(loop_.io()) {
    const std::int64_t seconds = call.number("duration_s", -1);
    if (seconds >= 0) end_at_ = loop_.steady_ms() + std::min<std::int64_t>(seconds, kLongest_s) * 1000;
  }

  void go() {
    if (sink_->closed()) return;
    if (!step_(*sink_) || (end_at_ && loop_.steady_ms() >= *end_at_)) return sink_->done(json::object{});
    timer_.expires_after(kLookEvery);
    timer_.async_wait([self = shared_from_this()](boost::system::error_code failed) {
      if (failed) return;
      self->loop_.refresh();
      self->go();
    });
  }

 private:
  static constexpr std::int64_t kLongest_s = 1'000'000'000;

  Loop& loop_;
  std::shared_ptr<transport::CallSink> sink_;
  Step step_;
  boost::asio::steady_timer timer_;
  std::optional<Millis> end_at_;
};

/// Reads the log file beside the loop, because its disc may hang. Owner: the stream and the read under way.
class LogReader : public std::enable_shared_from_this<LogReader> {
 public:
  explicit LogReader(Loop& loop) : loop_(loop) {}

  /// Blocks.
  Result<void> open(const std::string& path) {
    auto opened = LogFollower::open(path);
    if (!opened) return opened.error();
    follower_.emplace(std::move(*opened));
    return {};
  }

  /// Sends the lines of the last read, and begins the next one.
  void step(transport::CallSink& sink) {
    if (std::exchange(is_reading_, true)) return;
    for (const std::string& line : std::exchange(lines_, {})) sink.row({{"line", line}});
    loop_.background().run([self = shared_from_this()] {
      self->follower_->read([&self](std::string_view line) { self->lines_.emplace_back(line); });
      return [self] { self->is_reading_ = false; };
    });
  }

 private:
  Loop& loop_;
  std::optional<LogFollower> follower_;
  std::vector<std::string> lines_;
  bool is_reading_{false};
};

void log_tail_stream(AdminCall& call) {
  const auto& logs = call.node.settings().logs;
  if (!logs.file.on) return call.sink->fail(Errc::unavailable, "this node writes no log file");
  auto reader = std::make_shared<LogReader>(call.node.loop());
  auto stream = std::make_shared<Stream>(call, [reader](transport::CallSink& sink) { return reader->step(sink), true; });
  call.node.loop().background().run([reader, stream = std::move(stream), path = logs.path, sink = call.sink]() mutable {
    return [stream = std::move(stream), sink, opened = reader->open(path)] {
      opened ? stream->go() : sink->fail(opened.error());
    };
  });
}

void consume_event_stream(AdminCall& call) {
  const std::string pattern = call.text("pattern", ".*");
  if (auto checked = access::check_pattern(pattern); !checked)
    return call.sink->fail(checked.error());
  auto patterns = std::make_shared<access::Patterns>(1);
  auto listener = std::make_shared<const broker::Events::Listener>(
      [sink = call.sink, pattern, patterns](std::string_view key, const FieldTable& data) {
        if (patterns->matches(pattern, key)) sink->row({{"event", event_json(key, data)}});
      });
  call.broker().events().listen(listener);
  // The broker that it listens to ends with its app; each start of one has another number.
  const std::uint64_t incarnation = call.node.local_state().incarnation;
  std::make_shared<Stream>(call, [&node = call.node, incarnation, listener](transport::CallSink&) {
    return node.app() != nullptr && node.local_state().incarnation == incarnation;
  })->go();
}

}  // namespace

void add_stream_methods(AdminTable& table) {
  table["log_tail_stream"] = reading(Needs::nothing, log_tail_stream);
  table["consume_event_stream"] = reading(Needs::app, consume_event_stream, Awaits::catalogue);
}

}  // namespace warren::server
