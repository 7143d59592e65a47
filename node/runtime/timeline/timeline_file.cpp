#include "node/runtime/timeline/timeline_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/plumbing/durable_file.h"
#include "base/regular_file.h"

namespace warren::timeline {

namespace {

constexpr std::string_view kTimelineHeader = "warren-timeline 1 ";

/// Takes the reason of a failure from errno.
Result<void> timeline_outcome(bool is_done) {
  if (is_done) return {};
  return make_error(Errc::io, std::generic_category().message(errno));
}

Result<void> append_timeline_text(const std::string& path, std::string_view text, bool syncs) {
  const int file = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
  auto outcome =
      timeline_outcome(file >= 0 && write_all(file, text) && (!syncs || ::fsync(file) == 0));
  if (file >= 0) ::close(file);
  return outcome;
}

}  // namespace

/// The thread exists only while there is work. It is detached, because it may hang in the disc.
class TimelineFile::Writer : public std::enable_shared_from_this<Writer> {
 public:
  struct Job {
    bool removes{false};
    std::string header{};  ///< if it is not empty, the events replace the file
    std::vector<EventRef> events{};
  };

  explicit Writer(std::string path) : path_(std::move(path)) {}
  const std::string& path() const { return path_; }

  void submit(Job job) {
    const std::lock_guard lock{mutex_};
    if (!job_ || job.removes || !job.header.empty())
      job_ = std::move(job);
    else
      job_->events.insert(job_->events.end(), job.events.begin(), job.events.end());
    changed_.notify_all();
    if (has_thread_) return;
    try {
      std::thread([self = shared_from_this()] { self->run(); }).detach();
      has_thread_ = true;
    } catch (const std::system_error& error) {
      failure_ = error.what();  // The next job tries again.
    }
  }

  /// Whether the file may lack events, so that only a rewrite repairs it.
  bool take_gap() {
    const std::lock_guard lock{mutex_};
    return std::exchange(has_gap_, false);
  }
  std::optional<std::string> take_failure() {
    const std::lock_guard lock{mutex_};
    return std::exchange(failure_, std::nullopt);
  }
  void await_written() {
    constexpr std::chrono::milliseconds kPatience{500};
    std::unique_lock lock{mutex_};
    changed_.wait_for(lock, kPatience, [this] { return is_failing_ || (!job_ && !is_writing_); });
  }

 private:
  using Steady = std::chrono::steady_clock;
  /// Syncs compete with those of messages, so a series of events gets only one in this time.
  static constexpr std::chrono::seconds kSyncInterval{1};

  void run() {
    std::unique_lock lock{mutex_};
    for (bool needs_sync = false; job_ || needs_sync;) {
      if (!job_) changed_.wait_until(lock, sync_at_, [this] { return job_.has_value(); });
      const Job job = std::exchange(job_, std::nullopt).value_or(Job{});
      const bool syncs = Steady::now() >= sync_at_;
      is_writing_ = true;
      lock.unlock();
      const Result<void> outcome = carry_out(job, syncs);
      const bool is_done = static_cast<bool>(outcome);
      lock.lock();
      is_writing_ = false;
      if (syncs || !is_done) sync_at_ = Steady::now() + kSyncInterval;
      needs_sync = is_done && !syncs && !job.removes && job.header.empty();
      if (!is_done && !is_failing_) failure_ = outcome.error().text;
      is_failing_ = !is_done;
      has_gap_ = has_gap_ || !is_done;
      changed_.notify_all();
      if (is_failing_) changed_.wait_until(lock, sync_at_, [] { return false; });
    }
    has_thread_ = false;
  }

  Result<void> carry_out(const Job& job, bool syncs) const {
    if (job.removes) return timeline_outcome(::unlink(path_.c_str()) == 0 || errno == ENOENT);
    std::string text = job.header;
    for (const EventRef& event : job.events) append_event(text, *event);
    return job.header.empty() ? append_timeline_text(path_, text, syncs)
                              : replace_file(path_, text, 0600);
  }

  const std::string path_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Job> job_;
  Steady::time_point sync_at_;
  bool has_thread_{false}, is_writing_{false}, is_failing_{false}, has_gap_{false};
  std::optional<std::string> failure_;
};

TimelineFile::TimelineFile(std::string path) : writer_(std::make_shared<Writer>(std::move(path))) {}

TimelineFile::~TimelineFile() { writer_->await_written(); }

std::string TimelineFile::load(Timeline& timeline) {
  const auto contents = read_regular_file(writer_->path(), 8 * Timeline::kBytesMax);
  if (!contents || !contents->starts_with(kTimelineHeader)) return {};
  std::string_view text = std::string_view(*contents).substr(kTimelineHeader.size());
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return {};
  cluster_ = text.substr(0, end);
  text.remove_prefix(end + 1);
  has_header_ = contents->ends_with('\n');  // The next event would continue an unfinished line.
  bytes_ = text.size();
  for (; !text.empty(); ++events_)
    if (const EventRef event = take_event(text)) timeline.add(event);
  return cluster_;
}

void TimelineFile::append(const EventRef& event, const Timeline& timeline) {
  ++events_;
  bytes_ += event->line.size();
  if (!has_header_ || events_ > 2 * Timeline::kEventsMax || bytes_ > 3 * Timeline::kBytesMax ||
      writer_->take_gap())
    return rewrite(cluster_, timeline);
  writer_->submit({.events = {event}});
}

void TimelineFile::rewrite(std::string cluster, const Timeline& timeline) {
  cluster_ = std::move(cluster);
  has_header_ = true;
  Writer::Job job{false, std::string(kTimelineHeader) + cluster_ + "\n", timeline.by_origin()};
  events_ = job.events.size();
  bytes_ = 0;
  for (const EventRef& event : job.events) bytes_ += event->line.size();
  writer_->submit(std::move(job));
}

void TimelineFile::remove() {
  has_header_ = false;
  writer_->submit({.removes = true});
}

std::optional<std::string> TimelineFile::take_failure() { return writer_->take_failure(); }

}  // namespace warren::timeline
