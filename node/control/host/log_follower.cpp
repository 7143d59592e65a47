#include "node/control/host/log_follower.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "base/regular_file.h"

namespace warren::server {

Result<LogFollower> LogFollower::open(std::string path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return make_error(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  ::lseek(fd, 0, SEEK_END);
  return LogFollower(std::move(path), fd);
}

LogFollower::LogFollower(LogFollower&& other) noexcept
    : path_(std::move(other.path_)), fd_(std::exchange(other.fd_, -1)), begun_(std::move(other.begun_)) {}

LogFollower::~LogFollower() {
  if (fd_ >= 0) ::close(fd_);
}

void LogFollower::read(const std::function<void(std::string_view)>& line) {
  std::array<char, kReadMax> chunk;
  ssize_t size = ::read(fd_, chunk.data(), chunk.size());
  if (size <= 0 && follow_rotation()) size = ::read(fd_, chunk.data(), chunk.size());
  if (size <= 0) return;
  begun_.append(chunk.data(), static_cast<std::size_t>(size));
  std::size_t from = 0;
  for (std::size_t end = 0; (end = begun_.find('\n', from)) != std::string::npos; from = end + 1)
    line(std::string_view(begun_).substr(from, end - from));
  begun_.erase(0, from);
  if (begun_.size() >= kReadMax) line(std::exchange(begun_, {}));
}

bool LogFollower::follow_rotation() {
  struct stat now {}, ours {};
  if (::stat(path_.c_str(), &now) != 0 || ::fstat(fd_, &ours) != 0) return false;
  if (now.st_ino == ours.st_ino && now.st_dev == ours.st_dev) {
    // Somebody may have emptied it, as logrotate's copytruncate does.
    if (now.st_size >= ::lseek(fd_, 0, SEEK_CUR)) return false;
    return ::lseek(fd_, 0, SEEK_SET) == 0;
  }
  const int next = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (next < 0) return false;
  ::close(std::exchange(fd_, next));
  return true;
}

std::deque<std::string> last_log_lines(const std::string& path, std::size_t wanted) {
  constexpr std::streamoff kMost = 4 << 20;
  if (!check_regular_file(path, SIZE_MAX)) return {};
  std::ifstream in(path, std::ios::ate);
  const std::streamoff size = in.tellg();
  in.seekg(std::max<std::streamoff>(0, size - kMost));
  std::string line;
  if (size > kMost) std::getline(in, line);  // its beginning is missing
  std::deque<std::string> lines;
  while (std::getline(in, line)) {
    lines.push_back(line);
    if (lines.size() > wanted) lines.pop_front();
  }
  return lines;
}

}  // namespace warren::server
