#include "node/app/resource_monitor.h"

#include "node/net/control_groups.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

namespace warren::server {

config::MemoryLimits read_memory_limits(const config::AlarmSettings& settings) {
  const std::uint64_t limit = settings.memory_total ? static_cast<std::uint64_t>(*settings.memory_total) : usable_memory();
  return {limit, config::memory_watermark(settings, limit)};
}

std::uint64_t default_disk_limit(std::uint64_t disc_bytes) {
  constexpr std::uint64_t kMiB = 1u << 20;
  const std::uint64_t large = std::max(2048 * kMiB, disc_bytes / 50);
  const std::uint64_t needed = 256 * kMiB;
  return std::min(disc_bytes / 2, std::max(needed, std::min(large, disc_bytes / 4)));
}

ResourceMonitor::ResourceMonitor(const config::AlarmSettings& settings, std::string data_dir)
    : settings_(settings),
      data_dir_(std::move(data_dir)),
      memory_total_(read_memory_limits(settings).limit) {
  if (const auto bytes = measure_disc(data_dir_)) disk_total_ = bytes->total;
}

std::uint64_t ResourceMonitor::memory_limit() const { return config::memory_watermark(settings_, memory_total_); }

bool ResourceMonitor::has_default_watermark() const {
  return !settings_.memory_absolute && settings_.memory_relative == config::AlarmSettings().memory_relative;
}

std::uint64_t ResourceMonitor::memory_counted() const {
  return has_default_watermark() ? memory_used_ - std::min(memory_used_, memory_of_files_) : memory_used_;
}

/// A lower figure counts with a delay, because the allocator returns the freed pages later.
void ResourceMonitor::set_client_memory(std::uint64_t bytes, Millis now) {
  constexpr Millis kPagesReturnMs = 2'000;
  if (bytes < client_memory_ && now < client_memory_until_) return;
  client_memory_ = bytes;
  client_memory_until_ = now + kPagesReturnMs;
}

std::uint64_t ResourceMonitor::memory_alarm_level() const {
  return memory_limit() + (has_default_watermark() ? std::min(client_memory_, memory_total_ / 5) : 0);
}

std::uint64_t ResourceMonitor::disk_limit() const {
  if (settings_.disk_relative)
    return static_cast<std::uint64_t>(*settings_.disk_relative * static_cast<double>(memory_total_));
  if (settings_.disk_absolute) return static_cast<std::uint64_t>(*settings_.disk_absolute);
  return default_disk_limit(disk_total_);
}

broker::Headroom ResourceMonitor::disk_headroom() const {
  return {disk_room(), disk_known_ ? disk_limit() - std::min(disk_limit(), disk_free_) : 0};
}

/// No queue is the cause of an alarm at a watermark of 0.
broker::Headroom ResourceMonitor::memory_headroom() const {
  const std::uint64_t limit = memory_limit();
  const std::uint64_t used = memory_counted();
  if (used <= limit) return {limit - used, 0};
  return {0, limit == 0 ? UINT64_MAX : used - limit};
}

void ResourceMonitor::set_memory_limit(std::optional<double> relative,
                                       std::optional<std::int64_t> absolute) {
  settings_.memory_absolute = absolute;
  if (relative) settings_.memory_relative = *relative;
  memory_due_ = 0;
}

void ResourceMonitor::set_disk_limit(std::optional<double> memory_relative,
                                     std::optional<std::int64_t> absolute) {
  settings_.disk_relative = memory_relative;
  settings_.disk_absolute = absolute;
  disk_due_ = 0;
}

/// The size is read each time, because a volume can grow while it is mounted.
std::optional<ResourceMonitor::DiscBytes> ResourceMonitor::measure_disc(const std::string& directory) {
  struct statvfs fs {};
  if (statvfs(directory.c_str(), &fs) != 0) return std::nullopt;
  return DiscBytes{std::uint64_t{fs.f_bavail} * fs.f_frsize, std::uint64_t{fs.f_blocks} * fs.f_frsize};
}

namespace {

/// Again before the fastest client, or disc, could have used up what is left. In an alarm there is no hurry, and what
/// comes and goes every moment helps nobody.
Millis next_look(std::uint64_t from, std::uint64_t to, Millis at_most) {
  constexpr std::uint64_t kBytesPerMs = 2'000'000;
  constexpr Millis kAlarm = 1'000;
  if (from >= to) return std::min(at_most, kAlarm);
  return std::min(std::max<Millis>(static_cast<Millis>((to - from) / kBytesPerMs), 20), at_most);
}

}  // namespace

void ResourceMonitor::check(Millis now) {
  if (now >= memory_due_) {
    std::ifstream in("/proc/self/statm");
    const auto page = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
    if (std::uint64_t pages = 0, resident = 0, of_files = 0; in >> pages >> resident >> of_files) {
      memory_used_ = resident * page;
      memory_of_files_ = of_files * page;
    }
    const std::uint64_t next_level = memory_counted() < memory_limit() ? memory_limit() : memory_alarm_level();
    memory_due_ = now + next_look(memory_counted(), next_level, settings_.memory_interval_ms);
  }
  // A node that starts on a full disc must know it before its first client comes.
  if (now >= disk_due_ && !free_space_.is_started())
    free_space_.start(disk_known_ ? reader_ : nullptr, std::bind_front(measure_disc, data_dir_), check_again_);
  if (free_space_.is_ready()) {
    const auto bytes = free_space_.take();
    disk_known_ = bytes.has_value();
    if (bytes) {
      disk_free_ = bytes->free;
      disk_total_ = bytes->total;
    }
    disk_due_ = now + next_look(disk_limit(), disk_free_, 10'000);
  }
}

}  // namespace warren::server
