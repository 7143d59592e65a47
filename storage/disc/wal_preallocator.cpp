#include "storage/disc/wal_preallocator.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace warren::storage {
namespace {

constexpr std::uint64_t kLeast = 512u << 10;
/// A store that writes more than this per second soon reuses old log files, whose blocks are
/// already allocated.
constexpr std::uint64_t kMost = 8u << 20;
/// An append waits for at most one step of this size.
constexpr std::size_t kZerosStep = 16u << 10;
/// The sync of a batch also writes all zeros of its file that are not yet on disc.
constexpr std::uint64_t kUnsyncedZerosMax = 512u << 10;

}  // namespace

WalPreallocator::WalPreallocator(const std::string& path, std::uint64_t ready)
    : ready_(ready), fd_(::open(path.c_str(), O_WRONLY | O_CLOEXEC)), ended_(fd_ < 0) {}

WalPreallocator::~WalPreallocator() {
  if (fd_ >= 0) ::close(fd_);
}

void WalPreallocator::append(std::uint64_t bytes) {
  const std::uint64_t end = written_.load(std::memory_order_relaxed) + bytes;
  if (end > ready_.load(std::memory_order_acquire)) {
    const std::lock_guard lock(mutex_);
    ready_.store(std::max(end, ready_.load()), std::memory_order_release);
  }
  written_.store(end, std::memory_order_relaxed);
}

void WalPreallocator::prepare(std::uint64_t recent_bytes) {
  const std::uint64_t written = written_.load(std::memory_order_relaxed);
  const std::uint64_t wanted = std::clamp(2 * recent_bytes, kLeast, kMost);
  if (recent_bytes > kMost || ready_.load() >= written + wanted / 2) return;
  const std::uint64_t goal = written + wanted;
  while (ready_.load() < goal)
    if (!write_zeros(std::min(goal, ready_.load() + kUnsyncedZerosMax))) return end();
}

bool WalPreallocator::write_zeros(std::uint64_t upto) {
  static constexpr std::array<char, kZerosStep> kZeros{};
  while (ready_.load() < upto) {
    const std::lock_guard lock(mutex_);
    if (ended_) return false;
    const std::uint64_t from = ready_.load();
    const auto wrote = ::pwrite(fd_, kZeros.data(), kZerosStep, static_cast<off_t>(from));
    if (wrote != static_cast<ssize_t>(kZerosStep)) return false;
    ready_.store(from + kZerosStep, std::memory_order_release);
  }
  return ::fdatasync(fd_) == 0;
}

bool WalPreallocator::sync() const { return fd_ < 0 || ::fdatasync(fd_) == 0; }

void WalPreallocator::end() {
  const std::lock_guard lock(mutex_);
  ended_ = true;
}

}  // namespace warren::storage
