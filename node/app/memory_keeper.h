#pragma once
// Keeps the node's budget in line with its memory limit, its watermark and its measured memory. It
// resizes the buffers when the limits change, fills the accounts of the uses that are measured as a
// whole, and returns free pages before they raise an alarm.

#include <cstdint>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/log.h"
#include "node/config/memory_sizes.h"

namespace warren::broker {
class Broker;
}

namespace warren::server {

class AppStore;
class Loop;
class MetadataGroup;
class ResourceMonitor;
struct AppIdentity;

/// Owner: the app, on the loop's thread.
class MemoryKeeper {
 public:
  /// All of them outlive this object.
  struct Links {
    Loop& loop;
    Logger& log;
    const config::Settings& settings;
    const AppIdentity& identity;
    ResourceMonitor& monitor;
  };
  /// The parts whose memory is kept.
  struct Parts {
    broker::Broker& broker;
    AppStore& store;
    MetadataGroup& group;
    std::uint64_t balancing_bytes{0};
  };

  explicit MemoryKeeper(Links links);

  config::MemoryLimits limits() const { return limits_; }
  const config::MemorySizes& sizes() const { return sizes_; }
  /// The heap and the stacks of the process when its first app was made.
  std::uint64_t runtime_bytes() const;

  /// Call when the broker has been made, and when the settings have changed.
  void resize(const Parts& parts);
  /// Call after each check of the monitor.
  void follow_monitor(const Parts& parts);
  /// Fills the accounts, and has the limit read again now and then. Call it twice a second.
  void tick(const Parts& parts);
  /// Fills the accounts of the uses that are measured as a whole.
  void measure(const Parts& parts) const;

 private:
  config::MemoryLimits current_limits() const;
  void read_limit_in_background();
  void relieve(const Parts& parts);

  const Links links_;
  config::MemoryLimits limits_;
  config::MemorySizes sizes_;
  const std::uint64_t write_buffer_;  // as the store was opened
  bool in_alarm_{false};
  bool is_reading_limit_{false};
  Millis limit_due_{0}, return_due_{0};
  const std::shared_ptr<char> life_{std::make_shared<char>()};
};

}  // namespace warren::server
