#pragma once
// Memory and disc against their limits. Reads the system's figures; the owner
// raises the alarms.

#include "base/clock.h"
#include "node/broker/runaway_detector.h"
#include "node/config/memory_sizes.h"
#include "node/config/settings.h"
#include "storage/api/reader.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace warren::server {

/// Free space that is left alone unless somebody sets a limit, on a disc of so many bytes: 2 GiB or 2 % of it, a quarter
/// on small discs, and what the store needs to write its buffers and to begin a log file.
std::uint64_t default_disk_limit(std::uint64_t disc_bytes);

/// Reads the memory limit of this process, unless the settings override it. It may block.
config::MemoryLimits read_memory_limits(const config::AlarmSettings& settings);

/// Owner: the loop's thread.
class ResourceMonitor {
 public:
  ResourceMonitor(const config::AlarmSettings& settings, std::string data_dir);

  /// Reads the figures that are due: memory each second, the disc every 10 s, and down to 20 ms as one of them
  /// nears its limit.
  void check(Millis now);
  /// From now on, `reader` measures the free space, and `check_again` is called with each new figure.
  void use_reader(storage::Reader* reader, std::function<void()> check_again) {
    reader_ = reader;
    check_again_ = std::move(check_again);
  }
  /// Memory or disc could have reached its limit since the last check.
  bool is_due(Millis now) const { return (now >= disk_due_ && !free_space_.is_started()) || now >= memory_due_; }

  /// The next check reads the memory, whenever it did last.
  void doubt_memory() { memory_due_ = 0; }

  /// Takes the memory that clients hold within their shares. Call it before check().
  void set_client_memory(std::uint64_t bytes, Millis now);
  /// The counted memory above which the alarm is set. Blocking publishers frees nothing that slow clients hold, so their
  /// memory raises the default watermark, by up to a fifth of the limit.
  std::uint64_t memory_alarm_level() const;
  bool memory_alarm() const { return memory_counted() > memory_alarm_level(); }
  bool disk_alarm() const { return disk_full_ || (disk_free_ < disk_limit() && disk_known_); }
  std::uint64_t memory_used() const { return memory_used_; }
  /// The memory that is compared with the watermark. The default watermark leaves out the mapped program files, which
  /// the kernel can drop, and which would take half of it on a small node.
  std::uint64_t memory_counted() const;
  std::uint64_t memory_total() const { return memory_total_; }
  /// The limit of the machine or the control group has changed.
  void set_memory_total(std::uint64_t bytes) { memory_total_ = bytes, memory_due_ = 0; }
  std::uint64_t memory_limit() const;
  std::uint64_t disk_free() const { return disk_free_; }
  std::uint64_t disk_total() const { return disk_total_; }
  std::uint64_t disk_limit() const;
  /// The free space beyond the limit of the alarm; unlimited while it is unknown.
  std::uint64_t disk_room() const { return disk_alarm() ? 0 : disk_known_ ? disk_free_ - disk_limit() : UINT64_MAX; }
  broker::Headroom disk_headroom() const;
  broker::Headroom memory_headroom() const;
  /// The store found the disc full and lives on its reserve: an alarm, whatever the limit.
  void set_disk_full(bool full) { disk_full_ = full; }
  /// "relative" share of memory, or absolute bytes.
  void set_memory_limit(std::optional<double> relative, std::optional<std::int64_t> absolute);
  void set_disk_limit(std::optional<double> memory_relative, std::optional<std::int64_t> absolute);
  const config::AlarmSettings& settings() const { return settings_; }

 private:
  struct DiscBytes {
    std::uint64_t free{0}, total{0};
  };

  static std::optional<DiscBytes> measure_disc(const std::string& directory);
  bool has_default_watermark() const;

  config::AlarmSettings settings_;
  std::string data_dir_;
  std::uint64_t memory_total_{0};
  std::uint64_t memory_used_{0}, memory_of_files_{0};
  std::uint64_t client_memory_{0};
  Millis client_memory_until_{0};
  std::uint64_t disk_free_{0};
  std::uint64_t disk_total_{0};
  bool disk_full_{false};
  bool disk_known_{false};
  Millis memory_due_{0};
  Millis disk_due_{0};
  storage::Reader* reader_{nullptr};
  std::function<void()> check_again_;
  storage::PendingRead<std::optional<DiscBytes>> free_space_;
};

}  // namespace warren::server
