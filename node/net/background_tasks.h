#pragma once
// Background work such as listings, exports and sampling, divided into steps. The event loop runs
// it in slices of less than a millisecond, and serves sockets and queues in between. Longer turns
// are counted by cause.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "base/durations.h"

namespace warren::server {

/// Counts, by cause, the turns of the event loop that used more than a millisecond of CPU.
/// Owner: the loop's thread.
class LongTurns {
 public:
  static constexpr std::int64_t kLimitUs = 1000;
  struct Row {
    std::uint64_t turns{0};     ///< all that were watched
    std::uint64_t too_long{0};  ///< of them, those above the limit
    std::int64_t worst_us{0};
    std::int64_t total_us{0};
  };

  /// Measures the time until it is destroyed. A nested watch also counts towards the outer one.
  class Watch {
   public:
    Watch(LongTurns& turns, std::string_view cause);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

   private:
    LongTurns& turns_;
    const std::string_view cause_;
    const std::int64_t begin_us_;
  };

  void add(std::string_view cause, std::int64_t took_us);
  const std::map<std::string, Row, std::less<>>& rows() const { return rows_; }
  /// The turns above 10 ms, which clients may notice.
  const Durations& stalls() const { return stalls_; }

 private:
  static constexpr std::size_t kCausesMax = 256;  // further causes share one row
  static constexpr std::int64_t kStallUs = 10'000;
  std::map<std::string, Row, std::less<>> rows_;
  Durations stalls_;
};

/// Owner: the loop's thread. Order: tasks take turns; each goes on until it has nothing left to
/// do.
class BackgroundTasks {
 public:
  /// Does a part of the work that is much shorter than a slice. Returns false after the last part.
  using Step = std::function<bool()>;
  static constexpr std::chrono::microseconds kSlice{400};

  /// `post` runs work on the loop after the handlers that are ready. `turns` outlives this object.
  BackgroundTasks(std::function<void(std::function<void()>)> post, LongTurns& turns)
      : post_(std::move(post)), turns_(turns) {}

  /// Begins with the next slice, never inside this call. `cause` names the work in LongTurns.
  void add(std::string cause, Step step);
  std::size_t size() const { return tasks_.size(); }

 private:
  struct Task {
    std::string cause;
    Step step;
  };
  void slice();
  void want_slice();

  std::function<void(std::function<void()>)> post_;
  LongTurns& turns_;
  std::deque<Task> tasks_;
  bool wanted_{false};
};

/// A thread for work that cannot be divided into steps. Owner: the loop. The destructor waits for
/// the work.
class Background {
 public:
  /// Work items run on the thread one at a time. The function that an item returns runs on the
  /// loop.
  using Work = std::function<std::function<void()>()>;
  explicit Background(std::function<void(std::function<void()>)> post) : post_(std::move(post)) {}
  ~Background();
  Background(const Background&) = delete;
  Background& operator=(const Background&) = delete;

  void run(Work work);

 private:
  void serve();

  std::function<void(std::function<void()>)> post_;
  std::mutex lock_;
  std::condition_variable wake_;
  std::deque<Work> waiting_;
  bool ends_{false};
  std::thread thread_;  ///< started on first use
};

}  // namespace warren::server
