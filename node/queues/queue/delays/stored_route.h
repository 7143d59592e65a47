#pragma once
// The queues that a kept message waits for, as the log stores them in the place of the message's
// added headers (codec::Returns). Pure. README.md describes the bytes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/queue/delays/target_lines.h"

namespace warren::broker {

struct StoredRoute {
  /// No encoded headers begin like this. The mark alone revokes an earlier route.
  static constexpr std::string_view kMark{"\0\0", 2};

  bool has_arrived{false};               ///< some other queue has accepted the message
  std::vector<TargetLines::Stop> stops;  ///< by ascending target

  std::string encode() const;
  /// Returns nothing unless the bytes are a whole route with at least one queue.
  static std::optional<StoredRoute> decode(std::string_view bytes);
};

/// The route of a dead letter stands before the headers that its consumers have added.
struct LetterRoute {
  std::vector<std::uint64_t> awaited;  ///< the uids of queues
  std::string_view added_headers;

  std::string encode() const;
  /// Takes any headers of a dead letter's mark. The result refers to them.
  static LetterRoute decode(std::string_view bytes);
};

}  // namespace warren::broker
