#pragma once
// The latest lines of the audit log, kept in memory for the page and the tools.

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"

namespace warren::config {

/// When it is full, the user and action with the most lines lose their oldest line. A client that
/// deletes temporary queues all day therefore does not displace what an operator has done.
/// Thread safety: all methods may be called on any thread.
class RecentAudit {
 public:
  static constexpr std::size_t kLinesMax = 1'000, kBytesMax = 512 << 10;
  struct Event {
    std::uint64_t number{0};  ///< ascending
    Millis wall_ms{0};
    std::string line;
  };
  using Events = std::vector<std::shared_ptr<const Event>>;

  /// Shape: `line` is an AuditLine::text.
  void add(Millis wall_ms, std::string_view line);
  /// Order: the oldest first.
  Events events() const;
  std::size_t memory_bytes() const;

 private:
  void drop_one();

  mutable std::mutex mutex_;
  std::map<std::string, std::list<std::shared_ptr<const Event>>> sources_;  ///< by action and user
  std::uint64_t added_{0};
  std::size_t lines_{0}, bytes_{0};
};

}  // namespace warren::config
