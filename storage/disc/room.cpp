#include "storage/disc/room.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace warren::storage {
namespace {

constexpr std::uint64_t kMebibyte = 1u << 20;
/// Space left for the rest of the node: its log, its state file and the files written at startup.
constexpr std::uint64_t kAlwaysFree = 8 * kMebibyte;
/// The reserve is released in steps of this size: enough for thousands of acknowledgements, but
/// little for other programs to take.
constexpr std::uint64_t kPiece = 16 * kMebibyte;
constexpr std::chrono::milliseconds kLook{100};

std::uint64_t free_on(const std::string& directory) {
  struct statvfs disc {};
  if (::statvfs(directory.c_str(), &disc) != 0) return ~std::uint64_t{0};  // the write will fail
  return std::uint64_t{disc.f_bavail} * disc.f_frsize;
}

/// Bytes that the file holds on disc.
std::uint64_t held_by(const std::string& file) {
  struct stat info {};
  return ::stat(file.c_str(), &info) == 0 ? static_cast<std::uint64_t>(info.st_blocks) * 512 : 0;
}

std::string reserve_of(const std::string& directory) { return directory + "/RESERVE"; }

/// Shrinks the file by about `bytes`, and returns the number of bytes freed.
std::uint64_t give_up(const std::string& file, std::uint64_t bytes) {
  const std::uint64_t before = held_by(file);
  if (before == 0) return 0;
  if (before > bytes + kMebibyte) {
    if (::truncate(file.c_str(), static_cast<off_t>(before - bytes)) != 0) return 0;
  } else if (::unlink(file.c_str()) != 0) {
    return 0;
  }
  return before - held_by(file);
}

void say_full(Logger& log, const std::string& directory, std::uint64_t reserve) {
  log.error(LogArea::storage,
            "the disc that holds {} is full: {} MiB kept for that case are given up piece by piece",
            directory, reserve / kMebibyte);
}

}  // namespace

std::uint64_t default_reserve(const std::string& directory) {
  constexpr std::uint64_t kMost = 256 * kMebibyte;
  constexpr std::uint64_t kMostInMemory = 64 * kMebibyte;  // a reserve on tmpfs takes memory
  constexpr std::uint64_t kShare = 20;
  struct statfs disc {};
  if (::statfs(directory.c_str(), &disc) != 0) return 0;
  return std::min(
      disc.f_type == TMPFS_MAGIC ? kMostInMemory : kMost,
      std::uint64_t{disc.f_blocks} * static_cast<std::uint64_t>(disc.f_frsize) / kShare);
}

void make_room_to_start(const std::string& directory) {
  constexpr std::uint64_t kEnough = 2 * kAlwaysFree;
  const std::uint64_t free = free_on(directory);
  if (free < kEnough) give_up(reserve_of(directory), kEnough - free);
}

Room::Room(std::string directory, std::uint64_t reserve_max, Logger& log)
    : directory_(std::move(directory)),
      file_(reserve_of(directory_)),
      reserve_max_(reserve_max),
      log_(log),
      keep_free_(4 * kAlwaysFree) {}

std::uint64_t Room::free_bytes() const { return free_on(directory_); }

std::uint64_t Room::reserve() const { return held_by(file_); }

bool Room::await(std::uint64_t bytes) {
  const auto wanted = static_cast<std::int64_t>(bytes);
  if (allowed_.fetch_sub(wanted, std::memory_order_relaxed) >= wanted) return true;
  while (true) {
    const std::uint64_t free = free_on(directory_);
    if (free >= bytes + kAlwaysFree) {
      // Other programs write to this disc too, so only part of the free space is used before it is
      // checked again.
      const std::uint64_t part = std::min((free - bytes - kAlwaysFree) / 8, 8 * kMebibyte);
      allowed_.store(static_cast<std::int64_t>(part), std::memory_order_relaxed);
      return true;
    }
    if (!make(bytes + kAlwaysFree - free)) return false;
  }
}

std::uint64_t Room::shrink(std::uint64_t bytes) { return give_up(file_, std::max(bytes, kPiece)); }

bool Room::make(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  tight_.store(true, std::memory_order_relaxed);
  if (!short_.exchange(true, std::memory_order_relaxed)) say_full(log_, directory_, held_by(file_));
  if (shrink(bytes) > 0) return true;
  if (!waits_) return false;
  if (!std::exchange(told_, true))
    log_.error(LogArea::storage,
               "the disc that holds {} is full, and the reserve is used up: nothing can be "
               "written until somebody frees space",
               directory_);
  changed_.wait_for(lock, kLook, [&] { return !waits_; });
  return waits_;
}

bool Room::can_spare(std::uint64_t bytes) const {
  return free_on(directory_) >= bytes + std::max(reserve_max_ / 2, 2 * kAlwaysFree);
}

void Room::refill() {
  std::uint64_t keep = std::max(keep_free_.load(std::memory_order_relaxed), 4 * kAlwaysFree);
  const std::uint64_t free = free_on(directory_);
  tight_.store(free < keep, std::memory_order_relaxed);
  // The shortage is flagged early, so that leaderships can move to other nodes before this node
  // needs the space.
  if (free < kAlwaysFree && !short_.exchange(true, std::memory_order_relaxed))
    say_full(log_, directory_, held_by(file_));
  keep += keep / 8;  // so that changes of the reserve never set the alarm
  if (free < keep) return;
  std::lock_guard lock(mutex_);
  if (!waits_) return;
  const std::uint64_t held = held_by(file_);
  const std::uint64_t missing = reserve_max_ - std::min(reserve_max_, held);
  std::uint64_t grow = 0;
  if (free - keep >= 2 * missing)
    grow = missing;
  else if (held == 0)
    grow = (free - keep) / 4;
  if (grow >= kMebibyte) {
    const int fd = ::open(file_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
    // A file system without fallocate has no reserve. Writes to a full disc still wait.
    if (fd >= 0) {
      (void)::fallocate(fd, 0, 0, static_cast<off_t>(held + grow));
      ::close(fd);
    }
  }
  told_ = false;
  if (short_.exchange(false, std::memory_order_relaxed))
    log_.warning(LogArea::storage,
                 "the disc that holds {} has room again: {} MiB free, {} MiB kept in reserve",
                 directory_, free_on(directory_) / kMebibyte, held_by(file_) / kMebibyte);
}

void Room::wait(bool whether) {
  {
    std::lock_guard lock(mutex_);
    waits_ = whether;
  }
  changed_.notify_all();
}

}  // namespace warren::storage
