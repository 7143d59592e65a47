#pragma once
// The settings that remove messages from a queue of the target cluster, and whether a restore would
// make them remove live messages. Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/backup/forwarding.h"
#include "node/backup/saved_queue.h"

namespace warren::backup {

struct Volume {
  std::uint64_t messages{0}, bytes{0};

  Volume& operator+=(const Volume& more) {
    messages += more.messages;
    bytes += more.bytes;
    return *this;
  }
};

/// The limits of an inert queue are those that it gets when it is activated.
struct TargetLimits {
  std::optional<std::uint64_t> ttl_ms{}, expires_ms{}, max_age_ms{};
  std::optional<std::uint64_t> max_length{}, max_bytes{};  ///< only if they drop messages
  std::uint64_t segment_bytes{0};                          ///< of a stream
  bool dead_letters{false};
  bool inert{false};
  /// The keys of the limits that the definitions of the backup would add or lower.
  std::vector<std::string> tightened{};

  bool limits_length() const { return max_length || max_bytes; }
  bool is_exceeded_by(const Volume& volume) const {
    return (max_length && volume.messages > *max_length) ||
           (max_bytes && volume.bytes > *max_bytes);
  }
};
using LimitsByQueue = std::map<QueueName, TargetLimits>;

/// Reads the `limits` in the result of a dry run of import_definitions.
LimitsByQueue read_limits(const boost::json::array& rows);

/// Adds the messages that leave `source` to every queue that they may reach, also by way of other
/// queues that pass them on.
void add_forwarded(const QueueName& source, const Volume& volume, const LimitsByQueue& limits,
                   Forwarding& forwarding, std::map<QueueName, Volume>& arrivals);

/// Says why a queue would lose some of its `live` messages if `arriving` were added. The text
/// follows the queue's name, and is empty if the queue would lose none.
std::string removal_reason(const TargetLimits& limits, const Volume& live, const Volume& arriving);

}  // namespace warren::backup
