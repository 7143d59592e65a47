#pragma once
// What a log file gains from now on, line by line, also beyond a rotation.

#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::server {

/// The last lines of a log file, within its last 4 MiB. It waits for the disc.
std::deque<std::string> last_log_lines(const std::string& path, std::size_t wanted);

/// Owner: one thread. Bound: reads kReadMax bytes at a time; a longer line comes in pieces.
class LogFollower {
 public:
  static constexpr std::size_t kReadMax = 64 * 1024;

  /// Begins at the file's end. Errors: io when it cannot be opened.
  static Result<LogFollower> open(std::string path);
  LogFollower(LogFollower&& other) noexcept;
  LogFollower& operator=(LogFollower&&) = delete;
  ~LogFollower();

  /// Gives the next whole lines without their ends; none when there is nothing new.
  void read(const std::function<void(std::string_view)>& line);

 private:
  LogFollower(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
  /// Goes over to the file that now has the name. False when it is still the same.
  bool follow_rotation();

  std::string path_;
  int fd_;
  std::string begun_;  ///< a line whose end is not written yet
};

}  // namespace warren::server
