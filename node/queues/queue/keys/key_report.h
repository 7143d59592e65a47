#pragma once
// The facts about a queue's message groups that operators see. Keys are any bytes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

struct KeyReport {
  enum class State : std::uint8_t {
    free,      ///< the next consumer with room gets it
    held,      ///< a client has not settled a message
    retrying,  ///< a message waits for its delayed retry
    withheld,  ///< a client of a silent node may hold a message
  };

  std::string key;
  State state{State::free};
  std::uint64_t waiting{0};  ///< within the look-ahead
  std::uint64_t unacknowledged{0};
  Position oldest{0};           ///< the first waiting message; 0 if there is none
  Millis oldest_arrived_ms{0};  ///< its wall time
  HolderId holder{0};           ///< if `unacknowledged` is not 0
  /// Empty if the holder has used basic.get, has cancelled, or is on a silent node.
  std::optional<ConsumerSpec> consumer{};
};

/// The messages whose keys the present leader has looked for, each counted once.
struct KeyTally {
  std::uint64_t seen{0};
  std::uint64_t without_key{0};
  std::uint64_t latest_without_key{0};  ///< since the last message that had a key
  Position last{0};

  void count(Position position, bool has_key) {
    if (position <= last) return;
    last = position;
    ++seen;
    without_key += has_key ? 0 : 1;
    latest_without_key = has_key ? 0 : latest_without_key + 1;
  }
  /// Messages without a key are allowed, but a long series of them suggests a wrong name.
  bool suggests_mistake() const {
    constexpr std::uint64_t kLongSeries = 100;
    return seen != 0 && (without_key == seen || latest_without_key >= kLongSeries);
  }
};

struct LookAheadReport {
  std::uint64_t keys{0};
  std::uint64_t messages{0};  ///< whose keys are known, including the unacknowledged ones
  std::uint64_t unread{0};    ///< the messages behind them
  bool is_full{false};        ///< the unread messages wait until others have left
  /// The key that takes most of the look-ahead, as far as that is known without a survey.
  std::optional<KeyReport> largest{};
  bool has_free{false};  ///< a known message could go to any consumer now
  KeyTally tally{};
  std::string group_by{};
};

/// A search for the keys with the most and with the oldest waiting messages. It takes many steps,
/// and the queue goes on between them.
struct KeySurvey {
  std::size_t limit{20};               ///< of each list
  std::vector<KeyReport> largest{};    ///< descending by `waiting`
  std::vector<KeyReport> oldest{};     ///< ascending by `oldest`; only keys with waiting messages
  std::optional<std::string> after{};  ///< the last key that was visited
};

}  // namespace warren::broker
