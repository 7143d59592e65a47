#pragma once
// Background work such as listings, exports and sampling, divided into steps. The event loop runs
// it in slices of less than a millisecond, and serves sockets and queues in between.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "node/net/long_turns.h"

namespace warren::server {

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
